# Prints the running daemon's answer to a `shoal` command that only reads: the daemon has the command's code loaded, while Node.js takes a tenth of a second
# to start. Without an answer it starts PROGRAM, which does the same by itself.
#
#   perl -C0 ask-daemon.pl FOLDER COUNT PROGRAM [ARGUMENT...]
#
# FOLDER has the installation, and the last COUNT arguments are those of the command. Perl without modules: it starts in 2 ms and is part of every Debian.
use strict;

my ($folder, $count, @program) = @ARGV;
my $answer = ask_daemon(@program[@program - $count .. $#program]);
if (defined $answer) {
  $SIG{PIPE} = 'IGNORE';
  my $is_written = print(STDOUT $answer) && close(STDOUT);
  my $epipe = 32;
  exit($is_written || $! == $epipe ? 0 : 1); # a closed pipe is not an error, as in src/cli/main.ts
}
exec { $program[0] } @program or print STDERR "shoal: cannot start $program[0]: $!\n";
exit 127;

# Undefined if there is no daemon of this build at a local socket, or it does not answer this command.
sub ask_daemon {
  return if length($ENV{DOCKER_TLS_VERIFY} // '') || !defined fileno(STDOUT);
  my ($host) = grep { length($_ // '') } @ENV{'SHOAL_HOST', 'DOCKER_HOST'};
  $host //= host_of_context() // return;
  my ($path) = $host =~ m{\Aunix://(.+)\z}s or return;
  open(my $file, '<', "$folder/dist/bundle/build.txt") or return;
  chomp(my $build = <$file> // '');

  local $SIG{PIPE} = 'IGNORE';
  my ($af_unix, $sock_stream) = (1, 1); # of Linux; the module Socket takes longer to load than everything else
  socket(my $daemon, $af_unix, $sock_stream, 0) or return;
  my ($sol_socket, $so_rcvtimeo, $so_sndtimeo) = (1, 20, 21);
  # Completion must not wait for a daemon that is stopped or overloaded.
  if ($_[0] eq '__names') { setsockopt($daemon, $sol_socket, $_, pack('l!l!', 1, 0)) for $so_rcvtimeo, $so_sndtimeo }
  connect($daemon, pack('Sa*x', $af_unix, $path)) or return;
  my $body = join("\0", @_);
  my $head = "POST /shoal/command HTTP/1.0\r\nShoal-Build: $build\r\nContent-Length: " . length($body);
  select((select($daemon), $| = 1)[0]);
  print($daemon "$head\r\n\r\n$body") or return;
  local $/;
  my ($size, $text) = (<$daemon> // '') =~ /\AHTTP\/1\.\d 200 .*?\r\nContent-Length: (\d+)\r\n(?:.*?\r\n)?\r\n(.*)\z/s;
  return defined $text && length($text) == $size ? $text : undef;
}

# The default socket, unless a context of Docker's client may lead elsewhere: src/cli/base/client/choose-endpoint.ts decides that.
sub host_of_context {
  my $default = 'unix:///var/run/shoal.sock';
  my $folder = $ENV{DOCKER_CONFIG} || ($ENV{HOME} || (getpwuid($<))[7]) . '/.docker';
  my $name = $ENV{DOCKER_CONTEXT} || (content("$folder/config.json") =~ /"currentContext"\s*:\s*"([^"]*)"/i)[0] || 'default';
  return $default if $name eq 'default';
  opendir(my $contexts, "$folder/contexts/meta") or return;
  my @same = grep { /\A\{"Name":"\Q$name\E",.*"Host":"\Q$default\E"/s } map { content("$folder/contexts/meta/$_/meta.json") } readdir($contexts);
  return @same ? $default : undef;
}

sub content {
  open(my $file, '<', $_[0]) or return '';
  local $/;
  return <$file> // '';
}

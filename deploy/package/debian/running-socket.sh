# The socket of the running daemon, when SHOAL_FLAGS moves it.
running_socket() {
  pid=$(systemctl show --property=MainPID --value "$unit")
  tr '\0' '\n' <"/proc/$pid/cmdline" | sed -n \
    -e '/^\(-H\|--host\)$/{n;/^unix:/p;}' -e 's/^--host=\(unix:.*\)/\1/p' -e 's/^-H=\{0,1\}\(unix:.*\)/\1/p' | head -n 1
}

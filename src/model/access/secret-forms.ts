// Secrets that have no name beside them, and are recognized by their form or their place.

export const cover = '********';

/** The first group of each stays, and the rest of the match is covered. */
const forms = [
  // scheme://user:password@. The user may be an email address, and the password may have slashes unless it begins like a port.
  /((?<![a-z\d+.-])[a-z][a-z\d+.-]*:\/\/[^\s/:[]*:)(?:[^\s/]+|(?!\d+[/,])[^\s@]{1,256})(?=@)/gi,
  // scheme://token@
  /(:\/\/)[\w.%~-]{16,}(?=@)/g,
  // user:password@tcp(db), of Go's MySQL driver
  /((?<![\w.-])[\w.-]+:)\S{1,256}(?=@(?:(?:tcp[46]?|unix|cloudsql)\(|[(/]))/g,
  // user/password@db, of Oracle
  /((?:jdbc:oracle:\w+:|\b(?:sqlplus|expdp|impdp) (?:-\w+ )*)\w+\/)[^\s@]+/gi,
  // user:password@host, but neither image:tag@digest nor sftp:user@host
  /((?<![^\s"'=,(])(?!sftp:|mailto:|sips?:|npm:|jdbc:)[\w.-]+:)[^\s/]{1,256}(?=@(?!sha\d+:)[\w[])/g,
  // URLs of webhooks and monitors
  /(:\/\/(?:hooks?\.[\w.-]+|[\w.-]*webhook[\w.-]*|hc-ping\.com|ntfy\.sh|api\.telegram\.org)\/)[^\s"']+/gi,
  /(:\/\/[^\s"']{1,200}?\/(?:(?:web)?hooks?|api\/push|ping|heartbeat)\/)[^\s"']{8,}/gi,
  /(\b(?:Bearer|Basic) )(?![a-z]+\b(?![.=+/-]))[\w.~+/=-]{8,}/g,
  /(\b(?:identified (?:with \w+ )?by|password) ')[^']+/gi,
  // Tokens of well-known services and of Shoal, and JSON web tokens
  /()(?<![\w-])(?:gh[pousr]_|github_pat_|gl(?:pat|rt|dt)-|xox[a-z]-|[sr]k[-_](?:live|test|proj|ant)|whsec_|dckr_pat_|tskey-|hvs\.|SG\.|AKIA|AIza|AGE-SECRET-KEY-|SWMTKN-|SWMKEY-|SHLTKN-|eyJ)[\w.-]{10,}/g,
];

/** Flags that take a password only in some programs: in the same word, or in the next. */
const passwordFlags: readonly { program: RegExp; attached?: string[]; separate?: string[] }[] = [
  // The program may be the image's entrypoint: then a user, or a value that is neither a word nor a port, gives it away.
  {
    program: /\b(?:mysql|maria|xtrabackup|7z)|(?:^|\s)-(?:uroot\b|p(?![\d:.]+(?:\/\w+)?(?:\s|$))[a-z]*[A-Z\d])/,
    attached: ['-p'],
  },
  {
    program: /\b(?:sshpass|mongo(?:sh|dump|restore|export|import)?|cqlsh|cypher-shell|rabbitmqadmin|login)\s/,
    attached: ['-p'],
    separate: ['-p'],
  },
  { program: /\b(?:redis|valkey|keydb)-(?:cli|benchmark)\s/, separate: ['-a'] },
  { program: /\b(?:sqlcmd|bcp|mosquitto_[ps]ub|ipmitool)\s/, attached: ['-P'], separate: ['-P'] },
  { program: /\bldap[a-z]+\s/, attached: ['-w'], separate: ['-w'] },
  { program: /\bcurl\s/, attached: ['-u', '--user='], separate: ['-u', '--user', '--proxy-user'] },
];

export function passwordFlagsOf(commandLine: string): { attached: string[]; separate: string[] } {
  const found = passwordFlags.filter(({ program }) => program.test(commandLine));
  return { attached: found.flatMap((one) => one.attached ?? []), separate: found.flatMap((one) => one.separate ?? []) };
}

export function concealForms(text: string): string {
  const { attached, separate } = passwordFlagsOf(text);
  const flags = [...separate.map((flag) => `${flag} +(?!-)`), ...attached].join('|');
  const afterFlags = flags ? [new RegExp(`((?<![^\\s"'])(?:${flags}))(?:"[^"]*"|'[^']*'|[^\\s"']+)`, 'g')] : [];
  return [...forms, ...afterFlags].reduce((rest, form) => rest.replace(form, `$1${cover}`), text);
}

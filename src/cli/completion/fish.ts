import type { CompletedCommand, CompletedOption, CompletedValue } from './completed-command.js';

/** A line for each command, option and operand, on condition that the command line is at its command. */
export function fishScript(commands: readonly CompletedCommand[]): string {
  return `# fish completion for shoal

# Describes the command of these words: its words without aliases, whether it is a group of commands, and its options that take a value.
function __shoal_command
    switch "$argv"
${commands.map(commandCase).join('\n')}
    end
end

${functions}

complete -c shoal -f
${commands.flatMap(completions).join('\n')}
`;
}

const quoted = (word: string) => `'${word.replace(/[\\']/g, '\\$&')}'`;

function commandCase({ paths, commands, options }: CompletedCommand): string {
  const valued = options.flatMap(({ names, value }) => (value === undefined ? [] : names));
  const description = [quoted(paths[0] ?? ''), commands.length > 0 ? 'group' : 'command', ...valued];
  return `        case ${paths.map(quoted).join(' ')}\n            printf '%s\\n' ${description.join(' ')}`;
}

function completions(command: CompletedCommand): string[] {
  const [path = ''] = command.paths;
  const at = (position = '') => `complete -c shoal -n ${quoted(`__shoal_at ${quoted(path)}${position}`)}`;
  const lastOperand = command.operands.length - 1;
  return [
    ...command.commands.map(({ names: [name = ''], description }) => `${at()} -a ${name} -d ${quoted(description)}`),
    ...command.options.map((option) => `${at(command.optionsFirst ? ' 0' : '')} ${optionArguments(option)}`),
    ...command.operands.flatMap((operand, index) => {
      const value = valueArguments(operand);
      const position = ` ${index}${command.isLastRepeated && index === lastOperand ? ' repeated' : ''}`;
      return value === '' ? [] : [`${at(position)} ${value}`];
    }),
  ];
}

function optionArguments({ names, description, value }: CompletedOption): string {
  const forms = names.map((name) => (name.startsWith('--') ? `-l ${name.slice(2)}` : `-s ${name.slice(1)}`));
  if (value !== undefined) forms.push(value.source === 'file' ? '-r' : '-x', valueArguments(value));
  return [...forms, `-d ${quoted(description)}`].filter((part) => part !== '').join(' ');
}

function valueArguments({ words, source, suffix }: CompletedValue): string {
  if (source === 'file') return '-F';
  const names = source === 'directory' ? '(__fish_complete_directories)' : `(__shoal_names ${source} ${suffix})`;
  const candidates = [...words, ...(source === undefined ? [] : [names])];
  return candidates.length === 0 ? '' : `${suffix === ':' ? '-F ' : ''}-a ${quoted(candidates.join(' '))}`;
}

const functions = `# Finds the command before the cursor, the number of its operands, and the program with its own options.
function __shoal_parse
    set -l words (commandline -opc)
    test "$words" = "$__shoal_words"; and return
    set -g __shoal_words $words
    set -g __shoal_program (string replace -r '^~/' "$HOME/" -- $words[1])
    set -g __shoal_operands 0
    set -l command (__shoal_command)
    set -l is_value 0
    set -l is_ended 0
    for word in $words[2..-1]
        if test $is_value = 1
            set is_value 0
        else if test $is_ended = 1; or not string match -qr '^-.' -- $word
            if test "$command[2]" = group
                set command (__shoal_command (string split -n ' ' -- $command[1]) $word)
            else
                set __shoal_operands (math $__shoal_operands + 1)
            end
        else if test "$word" = --
            set is_ended 1
        else if string match -q -- '--*' $word
            contains -- $word $command[3..-1]; and set is_value 1
        else
            # -dq, -e NAME, -eNAME
            set -l letters (string split '' -- (string sub -s 2 -- $word))
            for at in (seq (count $letters))
                if contains -- -$letters[$at] $command[3..-1]
                    test $at = (count $letters); and set is_value 1
                    break
                end
            end
        end
        test "$command[1]" = ''; and set -a __shoal_program $word
    end
    set -g __shoal_path "$command[1]"
end

# Whether the command line is at a command, and at its operand of that number, or a later one.
function __shoal_at --argument-names path operand repeated
    __shoal_parse
    test "$__shoal_path" = "$path"; or return
    test -z "$operand"; or test $__shoal_operands = $operand; or test -n "$repeated" -a $__shoal_operands -gt "$operand"
end

# Prints the names of objects: KIND, and what follows each.
function __shoal_names
    $__shoal_program __names $argv[1] 2>/dev/null | string replace -r '$' -- "$argv[2]"
end`;

import { quoteShellWord } from '../../model/shell-words.js';
import type { CompletedCommand, CompletedValue } from './completed-command.js';

/** Also for bash without the package bash-completion. */
export function bashScript(commands: readonly CompletedCommand[]): string {
  return `# bash completion for shoal

# Sets what can follow a command. An option that takes a value ends in "=" and what that can be: words, and @ with a kind of path or name.
_shoal_command() {
  commands=() options=() operands=() repeats_last= options_first=
  case $1 in
${commands.map(branch).join('\n')}
  esac
}

${functions}

complete -F _shoal shoal
`;
}

function branch(command: CompletedCommand): string {
  const options = command.options.flatMap(({ names, value }) =>
    names.map((name) => (value === undefined ? name : `${name}=${encoded(value)}`)),
  );
  const settings = [
    ...array(
      'commands',
      command.commands.map(({ names: [name = ''] }) => name),
    ),
    ...array('options', options),
    ...array('operands', command.operands.map(encoded)),
    ...(command.isLastRepeated ? ['repeats_last=1'] : []),
    ...(command.optionsFirst && command.commands.length === 0 ? ['options_first=1'] : []),
  ];
  return [
    `    ${command.paths.map(quoteShellWord).join(' | ')})`,
    ...settings.map((line) => `      ${line}`),
    '      ;;',
  ].join('\n');
}

const array = (name: string, words: readonly string[]) =>
  words.length === 0 ? [] : [`${name}=(${words.map(quoteShellWord).join(' ')})`];

const encoded = ({ words, source, suffix }: CompletedValue) =>
  [...words, ...(source === undefined ? [] : [`@${source}${suffix}`])].join(',');

const functions = `# Sets "option" to the option of that name, with what its value can be. Fails for an unknown one.
_shoal_option() {
  for option in "\${options[@]}"; do
    [[ \${option%%=*} == "$1" ]] && return
  done
  option=
  return 1
}

# Adds what a value can be to "candidates".
_shoal_values() {
  local source name IFS=,
  for source in $1; do
    case $source in
      @file) compopt -o default ;;
      @directory) compopt -o dirnames ;;
      @*)
        [[ $source == *: ]] && compopt -o default
        while IFS= read -r name; do
          candidates+=("$name\${source//[!=:]/}")
        done < <("\${words[0]/#\\~\\//$HOME/}" "\${globals[@]}" __names "\${source//[@=:]/}" 2>/dev/null)
        ;;
      *) candidates+=("$source") ;;
    esac
  done
}

_shoal() {
  local line=\${COMP_LINE:0:COMP_POINT} rest part word letter candidate option path= is_value= is_ended= count=0 lead=
  local repeats_last options_first
  local -a words=() globals=() commands options operands candidates=()
  # Bash divides the line at "=" and ":" too. "part" is what a reply replaces, "current" the whole word.
  for part in "\${COMP_WORDS[@]:0:COMP_CWORD+1}"; do
    rest=\${line#"\${line%%[![:blank:]]*}"}
    [[ $rest == "$part"* ]] || part=$rest # the cursor is within the word
    if [[ $rest == "$line" && \${#words[@]} -gt 0 ]]; then
      words[\${#words[@]}-1]+=$part
    else
      words+=("$part")
    fi
    line=\${rest#"$part"}
  done
  [[ $part == [=:] ]] && part=
  local current=\${words[\${#words[@]}-1]}

  _shoal_command ''
  for word in "\${words[@]:1:\${#words[@]}-2}"; do
    if [[ $is_value ]]; then
      is_value=
    elif [[ $is_ended || $word != -?* ]]; then
      if ((\${#commands[@]} > 0)); then
        path+=\${path:+ }$word
        _shoal_command "$path"
      else
        ((count += 1))
        is_ended=\${is_ended:-$options_first}
      fi
    elif [[ $word == -- ]]; then
      is_ended=1
    elif [[ $word == --* ]]; then
      [[ $word != *=* ]] && _shoal_option "$word" && [[ $option == *=* ]] && is_value=1
    else
      # -dq, -e NAME, -eNAME
      for ((letter = 1; letter < \${#word}; letter++)); do
        _shoal_option "-\${word:letter:1}" && [[ $option == *=* ]] || continue
        ((letter == \${#word} - 1)) && is_value=1
        break
      done
    fi
    [[ $path ]] || globals+=("\${word//[\\'\\"\\\\]/}")
  done

  if [[ $is_value ]]; then
    _shoal_values "\${option#*=}"
  elif [[ -z $is_ended && $current == --*=* ]]; then
    lead=\${current%%=*}=
    _shoal_option "\${lead%=}" && [[ $option == *=* ]] && _shoal_values "\${option#*=}"
  elif [[ -z $is_ended && $current == -* ]]; then
    candidates=("\${options[@]%%=*}")
  elif ((\${#commands[@]} > 0)); then
    candidates=("\${commands[@]}")
  elif ((count < \${#operands[@]})); then
    _shoal_values "\${operands[count]}"
  elif [[ $repeats_last ]]; then
    _shoal_values "\${operands[\${#operands[@]}-1]}"
  elif [[ -z $is_ended ]]; then
    candidates=("\${options[@]%%=*}")
  fi

  COMPREPLY=()
  for candidate in "\${candidates[@]}"; do
    [[ $lead$candidate == "$current"* ]] || continue
    [[ $candidate == *[=.:] ]] && compopt -o nospace # the word goes on
    printf -v word %q "$candidate"
    word=$lead$word
    COMPREPLY+=("\${word#"\${current%"$part"}"}")
  done
  # Bash offers files by itself only where nothing else fits.
  if [[ \${COMPREPLY[0]-} == *: ]]; then
    while IFS= read -r word; do COMPREPLY+=("$word"); done < <(compgen -f -- "$current")
  fi
}`;

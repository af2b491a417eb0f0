import { quoteShellWord } from '../../model/shell-words.js';
import type { CompletedCommand, CompletedOption, CompletedValue } from './completed-command.js';

/** A function for each command, which describes it to zsh's `_arguments`. */
export function zshScript(commands: readonly CompletedCommand[]): string {
  return `#compdef shoal
# zsh completion for shoal

${commands.map((command) => (command.commands.length > 0 ? groupFunction(command) : commandFunction(command))).join('\n\n')}

${names}

if [[ $funcstack[1] == _shoal ]]; then
  _shoal "$@"
else
  compdef _shoal shoal
fi
`;
}

const functionName = (path: string) => ['_shoal', ...path.split(' ').filter((word) => word !== '')].join('_');

function groupFunction({ paths, commands, options }: CompletedCommand): string {
  const [path = ''] = paths;
  const items = commands.map(
    ({ names: [name = ''], description }) => `    ${quoteShellWord(`${name}:${description}`)}`,
  );
  const next = `${functionName(path)}_$words[1]`;
  return `${paths.map(functionName).join(' ')}() {
  local curcontext=$curcontext context state state_descr line result=1
  local -A opt_args
  local -a shoal_line=("\${(@)words}")
  local -a shoal_commands=(
${items.join('\n')}
  )
  _arguments -C -s -S -A '-*' \\
${options.map((option) => `    ${optionSpec(option)} \\\n`).join('')}    '1: :->command' \\
    '*:: :->arguments' && result=0
  case $state in
    command) _describe -t commands command shoal_commands && result=0 ;;
    arguments)
${path === '' ? programWords : ''}      curcontext=\${curcontext%:*:*}:shoal-$words[1]:
      (( $+functions[${next}] )) && ${next} && result=0
      ;;
  esac
  return result
}`;
}

/** What is before the first command, the program's own options, concerns requests for names too. */
const programWords = `      local -a shoal_program=("\${(@Q)shoal_line[1,$#shoal_line-$#words]}")
`;

function commandFunction({ paths, options, operands, isLastRepeated, optionsFirst }: CompletedCommand): string {
  const operandSpecs = operands.map((operand, at) => {
    const position = isLastRepeated && at === operands.length - 1 ? '*' : String(at + 1);
    // After a bare message, a word that begins with "-" is not completed as an option.
    return quoteShellWord(`${position}:${valueSpec(operand)}`.replace(/: $/, ':_guard "^-*" text'));
  });
  const specs = [...options.map(optionSpec), ...operandSpecs];
  return `${paths.map(functionName).join(' ')}() {
  _arguments -s -S${optionsFirst ? " -A '-*'" : ''} \\
${specs.map((spec) => `    ${spec}`).join(' \\\n')}
}`;
}

function optionSpec({ names, description, value, isList }: CompletedOption): string {
  // Of an option that is not repeated, neither name is offered again.
  const exclusion = isList ? '*' : names.length > 1 ? `(${names.join(' ')})` : '';
  const rest = `[${description.replace(/[\\[\]]/g, '\\$&')}]${value === undefined ? '' : `:${valueSpec(value)}`}`;
  if (names.includes('--help')) return `'(- *)'{${names.join(',')}}${quoteShellWord(rest)}`;
  // The value follows directly, or is the next word.
  const forms = names.map((name) => (value === undefined ? name : `${name}${name.startsWith('--') ? '=' : '+'}`));
  return forms.length === 1
    ? quoteShellWord(exclusion + forms[0] + rest)
    : `${quoteShellWord(exclusion)}{${forms.join(',')}}${quoteShellWord(rest)}`;
}

/** A message and an action, with colons before them. */
function valueSpec({ title, words, source, suffix }: CompletedValue): string {
  const message = title.replace(/[\\:]/g, '\\$&');
  if (source === 'file') return `${message}:_files`;
  if (source === 'directory') return `${message}:_files -/`;
  if (words.some((word) => /[=.]$/.test(word))) return `${message}: _shoal_beginnings ${words.join(' ')}`;
  if (source === undefined) return words.length === 0 ? `${message}: ` : `${message}:(${words.join(' ')})`;
  if (suffix === ':') return `${message}: _shoal_names_or_files ${source}`;
  // With a space before it, the function gets no other arguments.
  return `${message}: _shoal_names ${[source, `"${suffix}"`, ...words].join(' ')}`;
}

const names = `# Offers the names of objects: KIND, what follows a name, and further words.
_shoal_names() {
  local -a expl found=(
    \${(f)"$("\${shoal_program[1]/#\\~\\//$HOME/}" "\${(@)shoal_program[2,-1]}" __names $1 2>/dev/null)"}
    $@[3,-1]
  )
  _wanted $1s expl $1 compadd -q -S "\${2:- }" -a found
}

# Offers local files, and the names of KIND with a colon.
_shoal_names_or_files() {
  local result=1
  _shoal_names $1 : && result=0
  _files && result=0
  return result
}

# Offers words, of which those that end in "=" or "." go on.
_shoal_beginnings() {
  local -a expl whole=(\${@:#*[=.]}) begun=(\${(M)@:#*[=.]})
  local result=1
  _wanted values expl value compadd -a whole && result=0
  _wanted values expl value compadd -S '' -a begun && result=0
  return result
}`;

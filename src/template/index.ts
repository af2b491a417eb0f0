// Go's text/template, as Docker uses it: for `--format`, and for templates in the specs, secrets and configs of tasks.
//
// template.ts runs what parser.ts makes of the tokens of lexer.ts; functions.ts and printf.ts are Go's and Docker's functions, values.ts is how
// templates see values. task-templates.ts expands the templates of a task on its node.

export { withForeignTemplates } from './foreign-templates.js';
export { dockerFunctions, type Functions, type TemplateFunction } from './functions.js';
export {
  expandContainer,
  expandHostname,
  expandTemplatedFile,
  type TemplatedFiles,
  type TemplateNode,
} from './task-templates.js';
export { Template } from './template.js';
export { TemplateError } from './template-error.js';
export { isValidTemplate, validateTemplates } from './validate-templates.js';

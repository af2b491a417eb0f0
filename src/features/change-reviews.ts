// What features say and store about a user's change of services, nodes or settings: a function each, which returns the `ReviewedChange`.

export { guardData } from './data-guard/review.js';

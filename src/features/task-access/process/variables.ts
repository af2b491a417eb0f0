/** Of several `NAME=value` with the same name, keeps the last value. */
export const mergeVariables = (variables: readonly string[]): string[] => [
  ...new Map(variables.map((variable) => [variable.split('=', 1)[0], variable])).values(),
];

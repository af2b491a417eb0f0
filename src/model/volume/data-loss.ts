/** `refuse` or `accept`. Docker's clients send neither, and are only warned. */
export const dataLossHeader = 'Shoal-Data-Loss';
/** `stack`: the removal of a service is also refused for the data of the other services of its stack. */
export const lossScopeHeader = 'Shoal-Data-Loss-Scope';
export const acceptLossFlagName = 'accept-data-loss';

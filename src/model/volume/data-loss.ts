/** `refuse` or `accept`. Docker's clients send neither, and are only warned. */
export const dataLossHeader = 'Shoal-Data-Loss';
export const acceptLossFlagName = 'accept-data-loss';

// What only one service may have, and what services keep from being removed: the store checks it as it applies an entry.
export { httpAddressesOf, literalHttpAddressesOf, takenAddressText, takenHttpAddress } from './https/routes/claims.js';
export { acmeSecretNameOf, httpSecretsOf } from './https/routes/route-secrets.js';

/** Label of an engine's network: the id of its overlay network. */
export const networkLabel = 'shoal.network.id';
/** Label of an engine's network: the segment's number, from 0. A network without it is segment 0. */
export const segmentLabel = 'shoal.network.segment';
/** Label of a container on overlay networks: the addresses that its user chose. */
export const addressesLabel = 'shoal.network.addresses';
/** Label of a container on an overlay network: the name servers that its user chose. */
export const nameserversLabel = 'shoal.network.nameservers';
/** Label of a container on overlay networks: the name servers, its user's or the engine's, that come after the node's (resolver-config.ts). */
export const resolversLabel = 'shoal.network.resolvers';

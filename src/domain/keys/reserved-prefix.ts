/**
 * The prefix of topic metadata keys. Once a cluster has had a broker or a topic, only
 * metastore.v1.Topics changes keys there. Until then, they are ordinary keys.
 */
export const reservedPrefix: string = '__metastore/'

/** Nested, and inside the range that clients read, watch and roll back. */
export const schemaPrefixes = ['ks/', 'ks/in/'] as const

/** `k` also covers the keys of the ordinary clients. */
export const quotaPrefixes = ['k', 'kq/', ...schemaPrefixes] as const

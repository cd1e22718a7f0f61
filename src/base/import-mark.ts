/** Request metadata that gives a write the revision kind IMPORT. Other values are ignored. */
export const importMark = { header: 'metastore-kind', value: 'import' } as const

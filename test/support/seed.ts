/** The seed of the random tests. It is fixed so that they never fail by chance, except in `.ci/extended`. */
export const seed: number = Number(process.env.METASTORE_TEST_SEED ?? 1)

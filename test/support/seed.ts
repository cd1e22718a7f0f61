import { effort } from './effort.js'

const { METASTORE_TEST_SEED, METASTORE_TEST_COMMIT_SEED } = process.env
// Short runs use a fixed seed, so that they never fail by chance.
const text = METASTORE_TEST_SEED ?? (effort < 1 ? '1' : METASTORE_TEST_COMMIT_SEED)

/** The seed of the random suites. Outside the CI scripts, it is unset and each test draws its own. */
export const seed: number | undefined = text === undefined ? undefined : Number(text)

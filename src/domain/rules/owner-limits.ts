/**
 * What the owners of a prefix can create. Apply enforces the counts and sizes, so changing one
 * changes how a log replays. A team is the outermost owned prefix.
 */
export const ownerLimits = {
  usersPerTeam: 100,
  permissionsPerTeam: 1000,
  rulesPerTeam: 50,
  schemaBytesPerTeam: 512 * 1024,
  /** Of all rules in the cluster. The rest is left to root. */
  allRules: 900,
  allSchemaBytes: 3 * 1024 * 1024,
  nameBytes: 256,
  /** A key, range end or prefix. */
  keyBytes: 1024,
  claims: 16,
  bindingBytes: 4096,
  /** Grants, revocations and ownerships in one request. */
  requestItems: 100,
  /** User and rule changes, per team and member. */
  changesPerSecond: 1,
  changeBurst: 30,
} as const

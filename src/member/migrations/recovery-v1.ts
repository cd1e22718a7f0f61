// Converts `recovery.json` as it is read, because `recover` reads the directory of a stopped member too.

import * as v from 'valibot'

const firstFormat = v.looseObject({ formatVersion: v.literal(1), isReady: v.boolean() })

/** 0.9.0 and 0.10.0 rewrote such a record as format 2, still without an ancestry. */
const seedWithoutAncestry = v.looseObject({
  kind: v.literal('seed'),
  position: v.looseObject({ revision: v.number() }),
  ancestry: v.optional(v.never()),
})

/** Returns the parsed JSON in the newest shape. The caller validates it. */
export function migrateRecoveryRecord(json: unknown): unknown {
  return withAncestry(withMove(json))
}

/** 0.8.0 set the data aside at once, unless it was the source, and did not record where. */
function withMove(json: unknown): unknown {
  if (!v.is(firstFormat, json)) return json
  return { ...json, isMoved: json.isReady && json.source !== 'local' }
}

/**
 * 0.8.0 recorded only where the source ends. The fork gives up nothing, so the operator is asked
 * again about any copy with later writes. The seed's start dates it and raises its revision.
 */
function withAncestry(json: unknown): unknown {
  if (!v.is(seedWithoutAncestry, json)) return json
  const { id, clusterId, position } = json
  const parent = { clusterId, origins: [], memberIds: [], end: position }
  const fork = { id, dateMs: 0, revision: position.revision, parent, givenUp: [], replaces: [] }
  return { ...json, ancestry: [fork] }
}

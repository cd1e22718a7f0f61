// The facts about an error that code acts on, so that none has to parse a message. They travel beside the
// error code: in a gRPC trailer, in a JSON error body and in `PeerError`.

/** The revisions on either side of those that a recovery skipped. The keys are the same at both. */
export interface SkippedRevisions {
  readonly last: number
  readonly next: number
}

/**
 * 0.11.0 neither sends fields nor passes them on, so an absent field means "unknown" and its reader needs a
 * safe default. A field's name and meaning never change.
 */
export interface ErrorFields {
  /** `sequence-out-of-order`: the producer's next sequence number. */
  readonly expectedSequence?: number
  /** `compacted`: the revision was skipped, so earlier ones may be left. */
  readonly skipped?: SkippedRevisions
  /** `schema-violation` by stored settings: the items that the message lists. */
  readonly violations?: readonly string[]
  /** `permission-denied` for a web page: the flag and value that allow its origin. */
  readonly missingSetting?: string
  /** `permission-denied` for a join: whether the caller is a member at a new peer URL, rather than no member. */
  readonly hasMoved?: boolean
  /** `member-mismatch`: the caller was also removed from the cluster. */
  readonly isCallerRemoved?: boolean
  /** `no-space`: only this member's disk is known to be full, and the write was not proposed. */
  readonly isOwnDisk?: boolean
}

const isString = (value: unknown): boolean => typeof value === 'string'
const isBoolean = (value: unknown): boolean => typeof value === 'boolean'

const validators: Readonly<Record<keyof ErrorFields, (value: unknown) => boolean>> = {
  expectedSequence: Number.isSafeInteger,
  skipped: (value) => isObject(value) && [value.last, value.next].every(Number.isSafeInteger),
  violations: (value) => Array.isArray(value) && value.every(isString),
  missingSetting: isString,
  hasMoved: isBoolean,
  isCallerRemoved: isBoolean,
  isOwnDisk: isBoolean,
}

/** Returns JSON in printable ASCII, which is valid as gRPC metadata. */
export function encodeFields(fields: ErrorFields): string {
  const escaped = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`
  return JSON.stringify(fields).replace(/[^ -~]/g, escaped)
}

/** Never throws: an error must still be reported if its fields are malformed. */
export function decodeFields(text: string | undefined): ErrorFields | undefined {
  try {
    return text ? knownFields(JSON.parse(text)) : undefined
  } catch {
    return undefined
  }
}

/** Drops malformed fields, and those of a later release. */
export function knownFields(json: unknown): ErrorFields | undefined {
  if (!isObject(json)) return undefined
  const valid = Object.entries(validators).filter(([name, isValid]) => isValid(json[name]))
  return Object.fromEntries(valid.map(([name]) => [name, json[name]]))
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null
}

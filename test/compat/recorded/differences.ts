import type { Scenario } from './scenario.js'

/** A response that deliberately differs from etcd's. */
export interface DeliberateDifference {
  /** The affected steps, as line numbers per scenario. */
  readonly steps: Readonly<Record<string, readonly number[]>>
  /** The expected differences, as a failing test prints them. */
  readonly differences: readonly string[]
  readonly reason: string
}

/**
 * Steps that need an unimplemented feature. All are run, but only the first is compared, and it
 * must differ.
 */
export interface NotBuiltYet {
  readonly scenario: string
  /** The line number of the first step. 1 means that the member rejects the scenario's flags. */
  readonly from: number
  /** The line number of the last step. By default, the scenario stops after the first. */
  readonly to?: number
  readonly lacks: string
}

const noQuota = "The storage quota is unlimited by default; etcd's is 2 GiB."
const randomIds =
  'New member IDs are random. etcd derives them from the URL and time, so they collide within one second.'
const lostMajority = 'The leader has stepped down by then, which the error reports.'
const noLeader = 'A write fails with this error after 5 s without a leader. It was not applied.'
const endedWatches =
  'A watch is cancelled when its user loses read permission; etcd keeps it running.'
const sorts = 'RangeStream supports every sort order; etcd rejects custom ones.'
const keysOnly = 'A keys-only range includes leases, as in etcd 3.4 to 3.6. etcd 3.7.1 omits them.'
const ownWords = 'JSON decoding errors are worded differently.'
const brokenStreams = 'A streaming request with invalid JSON is rejected; etcd does not respond.'
const snapshotSize = 'The snapshot file is larger, so it is sent in several messages.'
const noVersion = 'A snapshot declares no storage version, so that older etcd releases accept it.'
const otherSites = 'Cross-origin requests are allowed only from origins listed in --cors.'

export const deliberateDifferences: readonly DeliberateDifference[] = [
  {
    steps: {
      'auth-10-admin-calls': [21, 54, 87],
      'cluster-02-learner': [10],
      'cluster-04-no-leader': [8],
      'maintenance-01-status': [2, 4, 6],
      'maintenance-02-alarms': [8, 31],
    },
    differences: ['ok.dbSizeQuota: expected "2147483648", got nothing'],
    reason: noQuota,
  },
  {
    steps: { 'cluster-02-learner': [4] },
    differences: [
      'error.message: expected "etcdserver: member ID already exist", got "etcdserver: Peer URLs already exists"',
    ],
    reason: randomIds,
  },
  {
    steps: { 'cluster-03-voter': [5] },
    differences: [
      'error.message: expected "etcdserver: request timed out", got "etcdserver: request timed out, possibly due to previous leader failure"',
    ],
    reason: lostMajority,
  },
  {
    steps: { 'cluster-04-no-leader': [16] },
    differences: [
      'error.code: expected "DEADLINE_EXCEEDED", got "UNAVAILABLE"',
      'error.message: expected "context deadline exceeded", got "etcdserver: no leader"',
    ],
    reason: noLeader,
  },
  {
    steps: { 'http-05-maintenance': [14] },
    differences: [
      'lines[0].result.remaining_bytes: expected nothing, got "<size>"',
      'lines[1]: expected nothing, got {"result":{"blob":"<any>","version":"3.7.0"}}',
    ],
    reason: snapshotSize,
  },
  {
    steps: { 'ctl-06-snapshot-and-etcdutl': [12] },
    differences: [
      'stdout[0]: expected "<hash>, 7, 3, <size>, 3.7.0", got "<hash>, 7, 3, <size>, "',
    ],
    reason: noVersion,
  },
  {
    steps: { 'ctl-06-snapshot-and-etcdutl': [13] },
    differences: [
      String.raw`stdout[0]: expected "{\"hash\":<hash>,\"revision\":7,\"totalKey\":3,\"totalSize\":\"<totalSize>\",\"version\":\"3.7.0\"}", got "{\"hash\":<hash>,\"revision\":7,\"totalKey\":3,\"totalSize\":\"<totalSize>\",\"version\":\"\"}"`,
    ],
    reason: noVersion,
  },
  {
    steps: { 'ctl-06-snapshot-and-etcdutl': [14] },
    differences: [String.raw`stdout[4]: expected "\"Version\" : 3.7.0", got "\"Version\" : "`],
    reason: noVersion,
  },
  {
    steps: { 'ctl-06-snapshot-and-etcdutl': [15] },
    differences: [
      'stdout[3]: expected "│ <hash> │ 7 │ 3 │ <size> │ 3.7.0 │", got "│ <hash> │ 7 │ 3 │ <size> │ │"',
    ],
    reason: noVersion,
  },
  {
    steps: { 'http-05-maintenance': [2, 7] },
    differences: ['json.dbSizeQuota: expected "2147483648", got nothing'],
    reason: noQuota,
  },
  {
    steps: { 'ctl-04-members-and-endpoints': [24] },
    differences: [
      String.raw`stdout[0]: expected "…sion\":\"3.7.0\",\"dbSizeQuota\":2147483648,\"downgradeInfo\":{}…", got "…sion\":\"3.7.0\",\"downgradeInfo\":{}…"`,
    ],
    reason: noQuota,
  },
  {
    steps: { 'ctl-04-members-and-endpoints': [25] },
    differences: [
      String.raw`stdout[8]: expected "\"DBSizeQuota\" : 2147483648", got "\"DBSizeQuota\" : 0"`,
    ],
    reason: noQuota,
  },
  {
    steps: { 'kv-01-range': [85] },
    differences: ['ok.kvs[0].lease: expected nothing, got "7"'],
    reason: keysOnly,
  },
  {
    steps: { 'random-lease-3': [89] },
    differences: ['ok.kvs[0].lease: expected nothing, got "44661"'],
    reason: keysOnly,
  },
  {
    steps: { 'kv-08-range-stream': [25] },
    differences: [
      'streams.s12[0].error: expected {"code":"UNIMPLEMENTED","message":"RangeStream does not support custom sort orders"}, got nothing',
      'streams.s12[0].range_response: expected nothing, got {"header":{"cluster_id":"<cluster>","member_id":"<member>","revision":"12","raft_term":"<term>"},"kvs":[{"key":"ÿÿ","create_revision":"11","mod_revision":"11","version":"1","value":"end"},{"key":"empty","create_revision":"12","mod_revision":"12","version":"1"},{"key":"c","create_revision":"10","mod_revision":"10","version":"1","value":"again"},{"key":"b/2","create_revision":"7","mod_revision":"7","version":"1","value":"w"},{"key":"b/1","create_revision":"6","mod_revision":"6","version":"1","value":"x"},{"key":"b","create_revision":"3","mod_revision":"3","version":"1","value":"2"},{"key":"a","create_revision":"2","mod_revision":"8","version":"3","value":"111"}],"count":"7"}',
      'streams.s12[1]: expected nothing, got {"end":"OK"}',
    ],
    reason: sorts,
  },
  {
    steps: { 'kv-08-range-stream': [27] },
    differences: [
      'streams.s14[0].error: expected {"code":"UNIMPLEMENTED","message":"RangeStream does not support custom sort orders"}, got nothing',
      'streams.s14[0].range_response: expected nothing, got {"header":{"cluster_id":"<cluster>","member_id":"<member>","revision":"12","raft_term":"<term>"},"kvs":[{"key":"b","create_revision":"3","mod_revision":"3","version":"1","value":"2"},{"key":"b/1","create_revision":"6","mod_revision":"6","version":"1","value":"x"},{"key":"b/2","create_revision":"7","mod_revision":"7","version":"1","value":"w"},{"key":"a","create_revision":"2","mod_revision":"8","version":"3","value":"111"},{"key":"c","create_revision":"10","mod_revision":"10","version":"1","value":"again"},{"key":"ÿÿ","create_revision":"11","mod_revision":"11","version":"1","value":"end"},{"key":"empty","create_revision":"12","mod_revision":"12","version":"1"}],"count":"7"}',
      'streams.s14[1]: expected nothing, got {"end":"OK"}',
    ],
    reason: sorts,
  },
  {
    steps: { 'auth-09-watches': [35] },
    differences: [
      'streams: expected nothing, got {"w":[{"header":{"cluster_id":"<cluster>","member_id":"<member>","revision":"5","raft_term":"<term>"},"canceled":true,"cancel_reason":"rpc error: code = PermissionDenied desc = etcdserver: permission denied"},{"header":{"cluster_id":"<cluster>","member_id":"<member>","revision":"5","raft_term":"<term>"},"watch_id":"7","canceled":true,"cancel_reason":"rpc error: code = PermissionDenied desc = etcdserver: permission denied"}]}',
    ],
    reason: endedWatches,
  },
  {
    steps: { 'auth-09-watches': [36] },
    differences: [
      'streams.w: expected [{"header":{"cluster_id":"<cluster>","member_id":"<member>","revision":"6","raft_term":"<term>"},"events":[{"kv":{"key":"a/1","create_revision":"2","mod_revision":"6","version":"3","value":"3"}}]},{"header":{"cluster_id":"<cluster>","member_id":"<member>","revision":"6","raft_term":"<term>"},"watch_id":"7","events":[{"kv":{"key":"a/1","create_revision":"2","mod_revision":"6","version":"3","value":"3"}}]}], got nothing',
    ],
    reason: endedWatches,
  },
  {
    steps: { 'http-01-kv': [15] },
    differences: [
      String.raw`json.message: expected "proto: (line 1:8): invalid value for bytes field key: \"%%%\"", got "cannot decode field etcdserverpb.RangeRequest.key from JSON: invalid base64 string"`,
    ],
    reason: ownWords,
  },
  {
    steps: { 'http-01-kv': [16] },
    differences: [
      'json.message: expected "proto: (line 1:8): invalid value for bytes field key: 5", got "cannot decode field etcdserverpb.RangeRequest.key from JSON: expected Uint8Array, got 5"',
    ],
    reason: ownWords,
  },
  {
    steps: { 'http-01-kv': [17] },
    differences: [
      String.raw`json.message: expected "proto: (line 1:23): invalid value for int64 field limit: \"many\"", got "cannot decode field etcdserverpb.RangeRequest.limit from JSON: expected bigint (int64): many out of range"`,
    ],
    reason: ownWords,
  },
  {
    steps: { 'http-01-kv': [20] },
    differences: [
      `json.message: expected "proto: syntax error (line 1:1): unexpected token [", got "invalid character '[' looking for beginning of value"`,
    ],
    reason: ownWords,
  },
  {
    steps: { 'http-01-kv': [21] },
    differences: [
      `json.message: expected "proto: syntax error (line 1:1): unexpected token null", got "invalid character 'n' looking for beginning of value"`,
    ],
    reason: ownWords,
  },
  {
    steps: { 'http-02-lease': [14] },
    differences: [
      'status: expected 200, got 400',
      'headers.content-type: expected nothing, got "application/json"',
      'text: expected "", got nothing',
      'json: expected nothing, got {"error":{"code":3,"message":"unexpected EOF"}}',
    ],
    reason: brokenStreams,
  },
  {
    steps: { 'http-03-watch': [12] },
    differences: [
      'failed: expected "no answer", got nothing',
      'status: expected nothing, got 400',
      'headers: expected nothing, got {"content-type":"application/json"}',
      'json: expected nothing, got {"error":{"code":3,"message":"unexpected EOF"}}',
    ],
    reason: brokenStreams,
  },
  {
    steps: { 'http-08-odd-requests': [22, 23, 24] },
    differences: [
      'headers.access-control-allow-headers: expected "accept, content-type, authorization", got nothing',
      'headers.access-control-allow-methods: expected "POST, GET, OPTIONS, PUT, DELETE", got nothing',
      'headers.access-control-allow-origin: expected "*", got nothing',
    ],
    reason: otherSites,
  },
  {
    steps: { 'http-08-odd-requests': [24] },
    differences: [
      'status: expected 200, got 403',
      'headers.grpc-metadata-content-type: expected "application/grpc", got nothing',
      'json.header: expected {"cluster_id":"<cluster>","member_id":"<member>","revision":"1","raft_term":"<term>"}, got nothing',
      'json.code: expected nothing, got 7',
      'json.message: expected nothing, got "requests from origin http://example.org are not allowed; use --cors http://example.org to allow them"',
    ],
    reason: otherSites,
  },
]

export const notBuiltYet: readonly NotBuiltYet[] = []

/** A step whose response differs from the recording. */
export interface DifferentStep {
  readonly line: number
  /** A human-readable description of the request. */
  readonly asked: string
  readonly differences: readonly string[]
}

/** The expected differences of one scenario. */
export class Exceptions {
  readonly #scenario: string
  readonly #deliberate: readonly { readonly line: number; readonly difference: string }[]
  readonly #notBuilt: readonly NotBuiltYet[]

  constructor(
    { name }: Pick<Scenario, 'name'>,
    deliberate: readonly DeliberateDifference[],
    notBuilt: readonly NotBuiltYet[],
  ) {
    this.#scenario = name
    this.#notBuilt = notBuilt.filter(({ scenario }) => scenario === name)
    this.#deliberate = deliberate.flatMap(({ steps, differences }) =>
      (steps[name] ?? []).flatMap((line) =>
        differences.map((difference) => ({ line, difference })),
      ),
    )
  }

  /** Whether the step's response is compared. */
  compares(line: number): boolean {
    return !this.#notBuilt.some(
      ({ from, to = Number.POSITIVE_INFINITY }) => from < line && line <= to,
    )
  }

  /** Returns a description of all unexpected results, or an empty string if there are none. */
  judge(steps: readonly DifferentStep[]): string {
    const place = (line: number) => `${this.#scenario}.jsonl:${line}`
    const isFirst = (line: number) => this.#notBuilt.some(({ from }) => from === line)
    const surprises = steps.flatMap(({ line, asked, differences }) => {
      if (isFirst(line) || !this.compares(line)) return []
      const known = this.#deliberate.filter((each) => each.line === line)
      const unknown = differences.filter(
        (text) => !known.some(({ difference }) => difference === text),
      )
      if (unknown.length === 0) return []
      return [`${place(line)} ${asked}`, ...unknown.map((text) => `  ${text}`)]
    })
    const gone = this.#deliberate
      .filter(({ line, difference }) => !steps.some((step) => isAt(step, line, difference)))
      .map(({ line, difference }) => `${place(line)} no longer differs as listed: ${difference}`)
    const built = this.#notBuilt
      .filter(({ from }) => !steps.some(({ line }) => line === from))
      .map(
        ({ from, lacks }) =>
          `${place(from)} matches etcd, but is listed as unimplemented: ${lacks}`,
      )
    return [...surprises, ...gone, ...built].join('\n')
  }
}

function isAt(step: DifferentStep, line: number, difference: string): boolean {
  return step.line === line && step.differences.includes(difference)
}

import type { HostKind } from './hosts.js'

/** The behaviour that clients observe on each host. */
interface HostDifference<Met> extends Readonly<Record<HostKind, Met>> {
  /** The reason for the difference. */
  readonly why: string
}

/** The outcome of a request: the gRPC status, message and responses, or just the HTTP status. */
type End = Readonly<Record<string, unknown>>

const lenient = 'grpc-js does not check this'

function difference<Met>(why: string, own: Met, grpcJs: Met): HostDifference<Met> {
  return { why, own, 'grpc-js': grpcJs }
}

/**
 * Every known difference between the two gRPC hosts. Tests that run on both take their expectations
 * from here. The docs list the differences that an etcd client can notice.
 */
export const hostDifferences = {
  urlAsAuthority: difference<string | undefined>(
    'nghttp2 rejects "/" and "#" in :authority, and Node has no option to allow them',
    undefined,
    'stream terminated by RST_STREAM with error code: PROTOCOL_ERROR',
  ),
  manyFields: difference<'served' | 'reset'>(
    'Node accepts 128 request headers by default, and grpc-js does not expose the option',
    'served',
    'reset',
  ),
  freesStreamAtOnce: difference<'cancel' | 'end'>(
    'Node 26 counts a canceled stream against the stream limit for a moment, and rejects its successor',
    'cancel',
    'end',
  ),
  unreadAnswersMiB: difference(
    "Node's limit is unreliable, so grpc-js disables it",
    64,
    Number.POSITIVE_INFINITY,
  ),
  noCallAtAll: difference('only the built-in server serves plain HTTP alongside gRPC', 404, 415),
  webOverHttp2: difference('grpc-js handles these requests itself', 200, 415),
  methodButPost: difference<End>(lenient, { httpStatus: '405' }, { httpStatus: '200', code: 0 }),
  almostGrpc: difference<End>(
    'grpc-js accepts any content type that starts with "application/grpc"',
    { httpStatus: '415' },
    { httpStatus: '200', code: 0 },
  ),
  malformedTimeout: difference<End>(
    'grpc-js accepts digits followed by a unit anywhere in the value',
    { code: 13 },
    { code: 0 },
  ),
  unknownFlag: difference<readonly [End, End]>(
    lenient,
    [
      { code: 13, message: 'grpc: received unexpected payload format 2', messages: [] },
      { code: 13, messages: ['heard whole'] },
    ],
    [
      { code: 0, messages: ['you said x'] },
      { code: 0, messages: ['heard whole', 'heard x'] },
    ],
  ),
  messageCutShort: difference<readonly [End, End]>(
    'grpc-js discards trailing bytes at the end of the request stream',
    [
      { code: 13, message: 'unexpected EOF', messages: [] },
      { code: 13, messages: ['heard whole'] },
    ],
    [
      { code: 13, message: 'the call ended without a request message', messages: [] },
      { code: 0, messages: ['heard whole'] },
    ],
  ),
  damagedGzip: difference<End>(
    'grpc-js uses a different message',
    { code: 13, message: 'grpc: failed to decompress the message: incorrect header check' },
    { code: 13, message: 'Failed to decompress message' },
  ),
  compressedByNothing: difference<End>(
    'grpc-js passes the bytes through, and they are rejected if they do not parse',
    { code: 13 },
    { code: 0 },
  ),
  largeSecondMessage: difference<End>(
    'grpc-js reads ahead',
    { code: 0, messages: ['you said first'] },
    { code: 8, messages: [] },
  ),
  encodingsRead: difference<Readonly<Record<'answered' | 'refused', string | undefined>>>(
    'grpc-js sends this header with every response, except when rejecting an unsupported encoding',
    { answered: undefined, refused: 'identity,gzip,deflate' },
    { answered: 'identity,deflate,gzip', refused: undefined },
  ),
  statusText: difference(
    'grpc-js uses encodeURI and leaves some spaces unencoded',
    /^(?! )[ -~]*(?<! )$/,
    /^[ -~]*$/,
  ),
  afterEarlyAnswer: difference<'told' | 'not told'>(
    'Node silently waits for the request stream to end',
    'told',
    'not told',
  ),
} as const

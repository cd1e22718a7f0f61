import { FrameClient, type Response } from '../../support/frame-client.js'
import { data, type Field, headers } from '../../support/frames.js'
import { framed } from '../../support/test-service.js'

/** Returns the headers of a gRPC call. `changes` adds or overrides headers. */
export function callFields(path: string, changes: Readonly<Record<string, string>> = {}): Field[] {
  const usual = {
    ':method': 'POST',
    ':scheme': 'http',
    ':path': path,
    ':authority': 'localhost',
    'content-type': 'application/grpc',
    te: 'trailers',
  }
  return Object.entries({ ...usual, ...changes })
}

/** The outcome of a call, from its headers or trailers. */
export interface Ending {
  readonly httpStatus: string | undefined
  readonly code: number
  readonly message: string | undefined
  /** The status message, still percent-encoded. */
  readonly encodedMessage: string | undefined
  /** The response messages, in order. */
  readonly messages: readonly string[]
}

/** Makes gRPC calls frame by frame, so that tests control every byte. */
export class FrameCaller {
  readonly client: FrameClient
  #nextId = 1

  private constructor(client: FrameClient) {
    this.client = client
  }

  static async connect(port: number): Promise<FrameCaller> {
    return new FrameCaller(await FrameClient.open(port))
  }

  /** Starts a call and returns its stream ID. */
  begin(path: string, changes?: Readonly<Record<string, string>>): number {
    const id = this.#nextId
    this.#nextId += 2
    this.client.send(headers(id, { fields: callFields(path, changes) }))
    return id
  }

  /** Makes a call whose body is a single DATA frame. */
  async call(
    path: string,
    body: Buffer | string,
    changes?: Readonly<Record<string, string>>,
  ): Promise<Ending> {
    const id = this.begin(path, changes)
    this.client.send(data(id, typeof body === 'string' ? framed(body) : body, true))
    return this.ending(id)
  }

  async ending(id: number): Promise<Ending> {
    return endingOf(await this.client.response(id))
  }
}

function endingOf({ fields, trailers, body }: Response): Ending {
  const last = { ...fields, ...trailers }
  const encodedMessage = last['grpc-message']
  const messages: string[] = []
  for (let at = 0; at < body.length;) {
    const end = at + 5 + body.readUInt32BE(at + 1)
    messages.push(body.subarray(at + 5, end).toString())
    at = end
  }
  return {
    httpStatus: fields[':status'],
    code: Number(last['grpc-status'] ?? Number.NaN),
    message: encodedMessage === undefined ? undefined : decodeURIComponent(encodedMessage),
    encodedMessage,
    messages,
  }
}

/** A message with the given compression flag. */
export function flagged(flag: number, bytes: Buffer): Buffer {
  const head = Buffer.alloc(5)
  head[0] = flag
  head.writeUInt32BE(bytes.length, 1)
  return Buffer.concat([head, bytes])
}

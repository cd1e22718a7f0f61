import { type Client, connect, type Metastore, type MetastoreOptions } from '../../src/index.js'
import { createMetastore } from '../support/embedded-server.js'

export const ways = ['embedded', 'network'] as const
export type Way = (typeof ways)[number]

/** A dedicated server and its client. */
export class ServedClient implements AsyncDisposable {
  private constructor(
    readonly server: Metastore,
    readonly client: Client,
  ) {}

  static async create(way: Way, options?: MetastoreOptions): Promise<ServedClient> {
    const server = await createMetastore(options)
    return new ServedClient(server, way === 'embedded' ? server.client : connect(server.endpoints))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.client.close()
    await this.server.close()
  }
}

/** Collects the first `count` items. */
export async function take<T>(items: AsyncIterable<T>, count: number): Promise<T[]> {
  const taken: T[] = []
  if (count > 0) for await (const item of items) if (taken.push(item) === count) break
  return taken
}

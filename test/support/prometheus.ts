import { join } from 'node:path'
import { freePort } from '../../src/embed/testing/free-ports.js'
import { StartedProcess } from './started-process.js'

export interface Series {
  readonly metric: Readonly<Record<string, string>>
  readonly value: readonly [seconds: number, value: string]
}

/** A real Prometheus server on the loopback interface. `prometheus` must be installed. */
export class Prometheus implements AsyncDisposable {
  readonly #address: string
  readonly #process: StartedProcess

  private constructor(address: string, process: StartedProcess) {
    this.#address = address
    this.#process = process
  }

  /** Reads `prometheus.yml` in `folder`, and keeps its data there. */
  static async start(folder: string): Promise<Prometheus> {
    const address = `127.0.0.1:${await freePort()}`
    const process = await StartedProcess.start({
      command: 'prometheus',
      args: [
        `--config.file=${join(folder, 'prometheus.yml')}`,
        `--storage.tsdb.path=${join(folder, 'tsdb')}`,
        `--web.listen-address=${address}`,
      ],
      readyText: 'Server is ready to receive web requests',
    })
    return new Prometheus(address, process)
  }

  /** @throws Error if Prometheus rejects the request */
  async get<Data>(path: string, parameters: Record<string, string> = {}): Promise<Data> {
    const search = new URLSearchParams(parameters)
    const response = await fetch(`http://${this.#address}/api/v1/${path}?${search}`)
    const { data, error } = (await response.json()) as { data: Data; error?: string }
    if (!response.ok) throw new Error(`${path} ${JSON.stringify(parameters)}: ${error}`)
    return data
  }

  async query(query: string): Promise<readonly Series[]> {
    return (await this.get<{ result: Series[] }>('query', { query })).result
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process.kill()
  }
}

import type { Client } from '../../../src/client.js'
import type { BenchSubject } from '../bench-subjects.js'
import type { Entry } from './inputs.js'
import type { Rpc } from './rpc.js'

/** One attempt at a job, with a prefix and a folder of its own. */
export interface Task {
  readonly size: number
  readonly prefix: string
  /** `size` entries under `prefix`. */
  readonly entries: readonly Entry[]
  readonly folder: string
  readonly endpoint: string
  readonly subject: BenchSubject
  /** A gRPC connection for preparing and verifying. */
  readonly admin: Rpc
  /** Disposed of after the measurement. */
  readonly resources: AsyncDisposableStack
  /** What `prepare` returned, if that is a number. */
  readonly revision: number
}

/** The texts that a job has read, in any order. */
export type Result = Iterable<string | Uint8Array>

export interface CommandOptions {
  readonly input?: string
  /** Interrupts a command that follows changes, once it has printed this many lines. */
  readonly lines?: number
}

/** Runs `metastore`, or `etcdctl` against etcd, and returns the lines of its output. */
export type Command = (words: readonly string[], options?: CommandOptions) => Promise<string[]>

/** A feature at work. It has up to three forms, of which each serves several interfaces. */
export type Job = {
  readonly name: string
  /** The usual number of entries. */
  readonly size: number
  /** The number of operations at a size. Default: one per entry. */
  operations?(size: number): number
  /** `etcd`, or the job to compare with, per operation, if etcd lacks this one. */
  readonly baseline?: string
  /** Not measured. */
  prepare?(task: Task): Promise<unknown>
  /** It changes nothing, so one preparation serves all interfaces and repetitions. */
  readonly readOnly?: true
  /** It reads more than its prefix, so the two sizes cannot be prepared side by side. */
  readonly coversStore?: true
  /** The CPU time of this process counts with a command too, because it runs our clients. */
  readonly hasClients?: true
  rpc?(rpc: Rpc, task: Task): Promise<unknown>
  client?(client: Client, task: Task): Promise<unknown>
  command?(run: Command, task: Task): Promise<unknown>
  /** Starts an embedded server of its own. */
  embed?(library: typeof import('../../../src/index.js'), task: Task): Promise<unknown>
} & (
  | { /** The {@link Result} that each form must return. */ returns(task: Task): Result }
  | { /** All that the prefix must hold afterwards. */ stores(task: Task): readonly Entry[] }
)

/** Jobs that share a server. */
export interface JobGroup {
  readonly jobs: readonly Job[]
  /** Flags of a metastore member. A group that has them does not run on an embedded server. */
  flags?(folder: string): string[]
  /** Runs on three members with TLS and a login, and not on an embedded server. */
  readonly isCluster?: true
}

import { deserialize, serialize } from 'node:v8'
import { type Channel, records } from './channel.js'

type Method = (...parameters: never[]) => unknown
type ParametersOf<T> = Parameters<Extract<T, Method>>
type ResultOf<T> = Awaited<ReturnType<Extract<T, Method>>>

type Message =
  | { readonly name: string; readonly parameters: never[] }
  | { readonly result: unknown }
  | { readonly error: unknown }

/** The ID of a request that needs no response. */
const oneWay = 0

/**
 * Calls the functions of another thread, in order with the channel's other records. Values are
 * cloned, which is too slow for anything that happens on every request.
 */
export class Remote<Theirs> {
  readonly #channel: Channel
  readonly #ours: object
  readonly #pending = new Map<number, (response: Message) => void>()
  #lastId = oneWay

  /** `ours` has the functions that the other thread may call. */
  constructor(channel: Channel, ours: object) {
    this.#channel = channel
    this.#ours = ours
  }

  tell<Name extends keyof Theirs>(name: Name, ...parameters: ParametersOf<Theirs[Name]>): void {
    this.#write(oneWay, { name, parameters })
  }

  ask<Name extends keyof Theirs>(
    name: Name,
    ...parameters: ParametersOf<Theirs[Name]>
  ): Promise<ResultOf<Theirs[Name]>> {
    return new Promise((resolve, reject) => {
      this.#write(++this.#lastId, { name, parameters })
      this.#pending.set(this.#lastId, (response) => {
        if ('error' in response) reject(response.error)
        else if ('result' in response) resolve(response.result as ResultOf<Theirs[Name]>)
      })
    })
  }

  /** Handles a `control` record. */
  onRecord(id: number, bytes: Buffer): void {
    // Deserialized buffers are views of the input, and would keep its whole batch in memory.
    const message: Message = deserialize(new Uint8Array(bytes))
    if ('name' in message) {
      const method: Method = Reflect.get(this.#ours, message.name)
      if (id === oneWay) method(...message.parameters)
      else void this.#respond(id, method, message.parameters)
    } else {
      this.#pending.get(id)?.(message)
      this.#pending.delete(id)
    }
  }

  async #respond(id: number, method: Method, parameters: never[]): Promise<void> {
    try {
      this.#write(id, { result: await method(...parameters) })
    } catch (error) {
      this.#write(id, { error })
    }
  }

  #write(id: number, message: object): void {
    this.#channel.write(records.control, id, 0, 0, serialize(message))
  }
}

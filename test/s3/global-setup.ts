import { s3Variables } from '../support/s3-variables.js'
import { startSeaweed } from './seaweed.js'

/** Starts one server for all test files. They and their child processes inherit its `AWS_*` variables. */
export async function setup(): Promise<() => PromiseLike<void>> {
  const seaweed = await startSeaweed()
  Object.assign(process.env, s3Variables(seaweed.endpoint))
  return () => seaweed[Symbol.asyncDispose]()
}

import { expect } from 'vitest'
import { type Invocation, readInvocation } from '../../../src/cli/parsing/command-line.js'

/** The external sources of configuration. */
export interface Given {
  readonly words?: readonly string[]
  readonly environment?: Readonly<Record<string, string>>
  /** The text of the file `etcd.yaml`. */
  readonly file?: string
}

/** Flags that select {@link Given.file}. */
export const fromFile = ['--config-file', 'etcd.yaml']

export function invoke({ words = [], environment = {}, file }: Given): Invocation {
  const readFile = (path: string) => {
    if (path === 'etcd.yaml' && file !== undefined) return file
    throw new Error('no such file')
  }
  return readInvocation({ words, environment, readFile })
}

/** Returns the error message for a member without data. */
export function rejection(given: Given): string {
  try {
    const invocation = invoke(given)
    const problem = invocation.kind === 'serve' && invocation.configuration.initialClusterProblem
    if (problem) return problem.message
  } catch (error) {
    expect(error).toMatchObject({ name: 'MetastoreError', code: 'configuration-invalid' })
    return (error as Error).message
  }
  throw new Error('was not refused')
}

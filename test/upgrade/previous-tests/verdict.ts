import type { Exception } from './exceptions.js'

export interface Failure {
  readonly file: string
  /** Absent if the file failed outside its tests. */
  readonly test?: string
  readonly message: string
}

function explains(exception: Exception, { file, test, message }: Failure): boolean {
  if (exception.file !== file || !message.includes(exception.mayFailWith ?? '')) return false
  return exception.test === undefined ? test === undefined : test?.includes(exception.test) === true
}

/** An unused exception is a problem too, because it would hide a later break. */
export function problemsOf(
  failures: readonly Failure[],
  exceptions: readonly Exception[],
): string[] {
  const nameOf = ({ file, test }: Failure | Exception) => (test ? `${file} > ${test}` : file)
  return [
    ...failures
      .filter((failure) => !exceptions.some((exception) => explains(exception, failure)))
      .map((failure) => `${nameOf(failure)} failed: ${failure.message}`),
    ...exceptions
      .filter(({ mayFailWith, hangs }) => mayFailWith === undefined && !hangs)
      .filter((exception) => !failures.some((failure) => explains(exception, failure)))
      .map((exception) => `${nameOf(exception)} did not fail: remove its exception`),
  ]
}

import { messageOf } from '../../../base/errors/errors.js'
import { setImmediate } from '../../../base/time/timers.js'
import type { ResponseSink } from '../../../net/rpc/method.js'
import type { AppendManyResponse, AppendResponse, AppendResult } from '../../../wire/index.js'
import { codeOf } from '../audit/audit-log.js'
import { isServerFault } from '../error-mapping.js'

/**
 * Sends the outcome of each append once it is known. Those of one event loop turn share a response.
 * There is no backpressure, because the limit on batches bounds the responses.
 * @throws a server fault, after all results, so that it is logged
 */
export async function sendResults(
  appends: readonly Promise<AppendResponse>[],
  sink: ResponseSink<AppendManyResponse>,
): Promise<void> {
  const unsent: AppendResult[] = []
  let fault: unknown
  const flush = (): void => {
    if (unsent.length > 0) sink.send({ results: unsent.splice(0) })
  }
  const add = (result: AppendResult): void => {
    if (unsent.push(result) === 1) setImmediate(flush)
  }
  await Promise.all(
    appends.map((append, batch) =>
      append.then(
        ({ baseOffset }) => add({ batch, baseOffset, errorCode: '', errorMessage: '' }),
        (error: unknown) => {
          if (isServerFault(error)) fault ??= error
          add({ batch, baseOffset: 0, errorCode: codeOf(error), errorMessage: messageOf(error) })
        },
      ),
    ),
  )
  flush()
  if (fault !== undefined) throw fault
}

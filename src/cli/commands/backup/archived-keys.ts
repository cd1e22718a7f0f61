import { endNotice, replayKeys, withTemporaryWorkspace } from '../../../archive/replay/index.js'
import type { PointInTime } from '../../../base/time/point-in-time.js'
import type { RangeStore } from '../../../client/stored-entries.js'
import { RangeRequest, RangeResponse, ResponseHeader } from '../../../wire/index.js'
import { printProblem } from '../../output/printing.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { archivePointOf, withArchive, withTemporaryDirectory } from './open-archive.js'

/** Replays the archive that `--from` names up to a point, and lets `work` read its keys. */
export function withArchivedKeys<T>(
  { flags }: Subcommand<'export'>,
  point: PointInTime | undefined,
  process: CommandProcess,
  work: (source: { store: RangeStore; at: number; signal: AbortSignal }) => Promise<T>,
): Promise<T> {
  return withArchive(flags.from ?? '', flags, process, ({ progress, ...archive }) =>
    withTemporaryDirectory(process, (directory) =>
      withTemporaryWorkspace(directory, async (workspace) => {
        const { signal } = archive
        const { state, revision, plan } = await replayKeys({
          ...archive,
          workspace,
          point: archivePointOf(point),
          nowMs: Date.now(),
          timeline: flags.timeline,
          onProgress: (done, total) => progress.showBar('replaying', done, total),
          onRead: (step, done, total) => progress.showBar(step, done, total),
        })
        progress.clear()
        const notice = endNotice(plan)
        if (notice !== undefined) printProblem(process.stderr, notice)
        const header = ResponseHeader.create({ revision })
        const range = async (request: Partial<RangeRequest>) => {
          signal.throwIfAborted()
          const { keyValues, more, count } = await state.range(RangeRequest.create(request))
          return RangeResponse.create({ header, kvs: [...keyValues], more, count })
        }
        return work({ store: { range }, at: revision, signal })
      }),
    ),
  )
}

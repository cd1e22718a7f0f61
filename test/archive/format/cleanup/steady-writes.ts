import {
  compressInline,
  defaultMergeTuning,
  Merger,
  maxRunSegments,
} from '../../../../src/archive/format/index.js'
import type { HashRecorder } from '../../../../src/archive/writer/hash-recorder.js'
import { RunWriter } from '../../../../src/archive/writer/run-writer.js'
import { hourMs, id, SampleArchive } from '../sample-archive.js'

const daySeconds = 86_400

/** Entry N is written in second N. */
class SteadyArchive extends SampleArchive {
  override position(index: number) {
    return { index, term: 1, revision: index, timeMs: index * 1000 }
  }
}

/**
 * Archives one write per second with the default settings, in simulated time. Returns the most files
 * and folders that there ever were, and the S3 requests of a restore that replays the last day.
 */
export async function archiveSteadyWrites(seconds: number) {
  const archive = new SteadyArchive()
  const origin = { timeline: id('1'), writer: id('a') }
  const writer = await RunWriter.open(
    { ...origin, clusterId: 'c', member: 'm', after: archive.position(0) },
    {
      put: ({ key, bytes }) => archive.put(key, bytes),
      compress: compressInline,
      log: { membership: { index: 0, members: [] } },
      runSegments: maxRunSegments,
      hashes: { between: () => [], remove: () => {} } as unknown as HashRecorder,
    },
  )
  let nowMs = 0
  const merger = new Merger({
    target: archive,
    compress: compressInline,
    tuning: defaultMergeTuning,
    nowMs: () => nowMs,
    onProblem: (problem) => {
      throw new Error(problem)
    },
  })
  let [mostFiles, nextStepMs] = [0, 0]
  for (let index = 1; index <= seconds; index++) {
    nowMs = index * 1000
    const entries = [{ index, term: 1, data: Buffer.from(`${index}`) }]
    await writer.append({ entries, last: archive.position(index) })
    if (index % daySeconds === 1) archive.base('a', index, { hour: nowMs / hourMs })
    mostFiles = Math.max(mostFiles, archive.files.size + Math.ceil(index / maxRunSegments))
    if (nowMs < nextStepMs) continue
    if (!(await merger.step(origin))) nextStepMs = nowMs + defaultMergeTuning.intervalMs
  }
  let requests = 0
  const [get, list] = [archive.get.bind(archive), archive.list.bind(archive)]
  archive.get = (...args) => get(...args).finally(() => requests++)
  archive.list = async (folder) => {
    const names = await list(folder)
    requests += Math.max(1, Math.ceil(names.length / 1000))
    return names
  }
  const restored = (await archive.restore()).split(' ').length
  return { archive, mostFiles, requests, restored }
}

// Finds the instances that follow a key or a folder. A setting does not say where its instances
// report, so the reports are looked for among the leased keys that the user can read.

import { type Followed, type InstanceSurvey, reportFolderOf } from '../../settings/fleet/index.js'
import { type Bytes, bytesOf, fromBase64 } from '../base/bytes.js'
import { formatCount } from '../base/format.js'
import { useLoaded, useRedraw, useRepeated, useSurroundings } from '../base/hooks.js'
import type { Server } from '../base/server.js'
import type { Selection } from '../keys/key-tree.js'
import type { LeasedResponse } from '../leases/lease-store.js'
import { inBatches, LiveSurvey } from './live-survey.js'

const maxLeases = 1000
const maxFolders = 50
/** The server visits every lease for a search, so it is not repeated at each revision. */
const searchIntervalMs = 15_000
/** A report is named `HOST-PID-RANDOM`. */
const reportKey = /\/[^/]*-\d+-[0-9a-f]{8}$/

export interface Followers {
  /** An instance is repeated if report folders are nested. */
  readonly surveys: readonly InstanceSurvey[]
  /** Why there may be more. */
  readonly gap?: string | undefined
}

export function useFollowers(selection: Selection): Followers {
  const { server, revision } = useSurroundings()
  const finder = finders.get(server) ?? new FollowerFinder(server)
  finders.set(server, finder)
  const redraw = useRedraw()
  useRepeated(() => finder.searchFolders().then(redraw), searchIntervalMs)
  const { value } = useLoaded(
    () => finder.read(selection),
    [finder, selection.name, selection.isFolder],
    `${revision} ${finder.searches}`,
  )
  return value ?? { surveys: [] }
}

/** Outlives a panel, so that opening another key does not read every report again. */
const finders = new WeakMap<Server, FollowerFinder>()

class FollowerFinder {
  /** The number of finished searches. */
  searches = 0
  readonly #server: Server
  #surveys = new Map<Bytes, LiveSurvey>()
  #gap: string | undefined
  #lastRead: Promise<unknown> = Promise.resolve()

  constructor(server: Server) {
    this.#server = server
  }

  /** One report reveals its whole folder. After a failure, the known folders are kept. */
  async searchFolders(): Promise<void> {
    try {
      const { leases = [], count } = await this.#server.call<LeasedResponse>(
        'metastore/keys/leased',
        { limit: maxLeases },
      )
      const keys = leases.flatMap(({ keys = [] }) => keys.map(fromBase64))
      const folders = [...new Set(keys.filter((key) => reportKey.test(key)).map(reportFolderOf))]
      const surveyOf = (folder: Bytes) =>
        [folder, this.#surveys.get(folder) ?? new LiveSurvey(this.#server, folder)] as const
      this.#surveys = new Map(folders.slice(0, maxFolders).map(surveyOf))
      this.#gap = exceededLimit(Number(count ?? 0), folders.length)
    } catch (error) {
      this.#gap = (error as Error).message
    }
    this.searches++
  }

  /** Reads take turns, because a survey must see the revisions in order. */
  read(selection: Selection): Promise<Followers> {
    const result = this.#lastRead.then(() => this.#read(selection))
    this.#lastRead = result
    return result
  }

  async #read(selection: Selection): Promise<Followers> {
    if (this.searches === 0) await this.searchFolders()
    // Most clusters have no reports, and their pages should not mention instances.
    let gap = this.#surveys.size > 0 ? this.#gap : undefined
    const found = await inBatches([...this.#surveys.values()], async (survey) => {
      try {
        return [await survey.read((followed) => follows(followed, selection))]
      } catch (error) {
        gap = (error as Error).message
        return []
      }
    })
    return { surveys: found.flat(), gap }
  }
}

function exceededLimit(leases: number, folders: number): string | undefined {
  if (leases > maxLeases) return `only ${formatCount(maxLeases)} leases are searched for reports`
  return folders > maxFolders ? `only ${maxFolders} report folders are read` : undefined
}

function follows({ prefixes, exact }: Followed, { name, isFolder }: Selection): boolean {
  return prefixes.map(bytesOf).some((prefix) => {
    if (isFolder && prefix.startsWith(name)) return true
    return exact ? name === prefix : name.startsWith(prefix)
  })
}

import { createHash } from 'node:crypto'
import * as v from 'valibot'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { currentFormat, newerFormatProblem } from '../../base/formats.js'
import { isError } from '../../base/runtime/realm.js'
import { countSchema, positionSchema } from '../format/index.js'
import type { Target } from '../target/index.js'

const folder = 'restores'
/** A point is followed for this long after a member last chose or finished restoring it. */
const lifetimeMs = 60 * 60_000
/** A member that has proposed another point usually gives in within one round. */
const retryMs = 200
const maxRounds = 25
const maxFileBytes = 4096

const choiceSchema = v.object({
  /** The name of the member that chose the point, and when. */
  chosenBy: v.string(),
  chosenAtMs: countSchema,
  timeline: v.string(),
  /** The file name of the preferred base. */
  snapshot: v.string(),
  /** Where the replay ends at the latest. */
  through: positionSchema,
  /** The requested time, if any. */
  timeMs: v.optional(countSchema),
  /** The highest revision of any timeline. 0.4.0 neither records nor avoids it. */
  usedRevision: v.optional(countSchema),
  /** The last stamp of the record segments to restore. Absent if the timeline has none, and before 0.9.0. */
  records: v.optional(
    v.object({ format: v.literal(currentFormat('restoredRecords')), throughMs: countSchema }),
  ),
})
/** 0.4.0 wrote version 1 without saying so, and ignores the field. */
const versionSchema = v.object({ format: v.optional(countSchema, 1) })
const voteSchema = v.object({
  choice: choiceSchema,
  stage: v.picklist(['proposed', 'agreed', 'restored']),
  writtenAtMs: countSchema,
})

/** Everything about a restore that would otherwise depend on when it runs. */
export type Choice = v.InferOutput<typeof choiceSchema>
type Vote = v.InferOutput<typeof voteSchema>

export interface AgreementOptions {
  readonly target: Target
  /** Identifies the new cluster and what was asked for. */
  readonly request: string
  /** The ID of this member, in hexadecimal. */
  readonly member: string
  /** Called only if there is no point to follow. */
  readonly choose: () => Choice | Promise<Choice>
  readonly nowMs: () => number
  readonly wait: (durationMs: number) => Promise<void>
  readonly signal?: AbortSignal | undefined
}

export interface AgreedPoint {
  readonly choice: Choice
  /** Records that this member is restored, so that its next restore chooses a new point. */
  finish(): Promise<void>
}

/**
 * Makes the members of a new cluster restore the same point, in sequence or concurrently.
 *
 * Each member writes only its own file, `restores/<request>-<attempt>-<member>`, and then reads the
 * others. It proceeds once they all name its point, so two members cannot proceed with different
 * ones. Until then it adopts the point that is already agreed, or else the oldest. A new attempt
 * begins when the last one has expired or this member has completed it.
 * @throws an error of the target, or of `choose`
 */
export async function agreeOnPoint(options: AgreementOptions): Promise<AgreedPoint> {
  const { target, request, member, nowMs, signal } = options
  const prefix = createHash('sha256').update(request).digest('hex').slice(0, 16)
  const files = await listVotes(options, prefix)
  let attempt = Math.max(1, ...files.map((file) => file.attempt))
  const readVotes = async () => {
    const current = (await listVotes(options, prefix)).filter((file) => file.attempt === attempt)
    const votes = await Promise.all(current.map(({ name }) => readVote(options, name)))
    const others = votes.filter((_, at) => current[at]?.member !== member)
    return { own: votes.find((vote) => !others.includes(vote)), others: others.filter(isVote) }
  }
  let { own, others } = await readVotes()
  const isFresh = ({ writtenAtMs }: Vote) => Math.abs(nowMs() - writtenAtMs) < lifetimeMs
  if (own?.stage === 'restored' || (others.length > 0 && !others.some(isFresh))) {
    attempt++
    others = []
  }
  let choice = bestOf(others) ?? (await options.choose())
  const write = (stage: Vote['stage']) => {
    const vote: Vote = { choice, stage, writtenAtMs: nowMs() }
    const bytes = Buffer.from(
      `${JSON.stringify({ format: currentFormat('restorePoint'), ...vote })}\n`,
    )
    return target.put(`${folder}/${prefix}-${attempt}-${member}`, bytes, { signal })
  }
  // A member that was interrupted never gives in, so the rounds are limited.
  for (let round = 1; round <= maxRounds; round++) {
    await write('proposed')
    others = (await readVotes()).others
    if (others.every((vote) => isSame(vote.choice, choice))) break
    choice = bestOf([...others, { choice, stage: 'proposed' }]) ?? choice
    await options.wait(retryMs)
  }
  await write('agreed')
  for (const file of files) {
    if (file.attempt < attempt) await target.delete(file.name, { signal }).catch(() => {})
  }
  return { choice, finish: () => write('restored') }
}

async function listVotes({ target, signal }: AgreementOptions, prefix: string) {
  const pattern = new RegExp(`^${prefix}-(\\d{1,9})-([0-9a-f]+)$`)
  return (await target.list(folder, { signal })).flatMap((name) => {
    const [, attempt, member] = pattern.exec(name) ?? []
    return member ? [{ name: `${folder}/${name}`, attempt: Number(attempt), member }] : []
  })
}

/** Returns undefined if the file was deleted meanwhile. */
async function readVote({ target, signal }: AgreementOptions, name: string) {
  try {
    const bytes = await target.get(name, { length: maxFileBytes, signal })
    const contents: unknown = JSON.parse(bytes.toString())
    const { format } = v.parse(versionSchema, contents)
    if (format <= currentFormat('restorePoint')) return v.parse(voteSchema, contents)
    const problem = newerFormatProblem(target.locate(name), 'restorePoint', format)
    throw new MetastoreError('program-too-old', `this restore ${problem}`)
  } catch (cause) {
    if (hasCode(cause, 'backup-not-found')) return undefined
    if (!((isError(cause) && cause.name === 'SyntaxError') || v.isValiError(cause))) throw cause
    const message = `${target.locate(name)} is damaged; delete it and restore every member again`
    throw new MetastoreError('data-corrupt', message, { cause })
  }
}

function isVote(vote: Vote | undefined): vote is Vote {
  return vote !== undefined
}

function bestOf(votes: readonly Pick<Vote, 'choice' | 'stage'>[]): Choice | undefined {
  const agreed = votes.filter(({ stage }) => stage !== 'proposed')
  return (agreed.length > 0 ? agreed : votes)
    .map(({ choice }) => choice)
    .sort((a, b) => a.chosenAtMs - b.chosenAtMs || (a.chosenBy < b.chosenBy ? -1 : 1))[0]
}

function isSame(left: Choice, right: Choice): boolean {
  return left.chosenBy === right.chosenBy && left.chosenAtMs === right.chosenAtMs
}

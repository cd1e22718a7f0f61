// What the explorers share. A scenario is text that can be edited and replayed: `SIZE FEATURE...: STEP, ...`.

export interface Scenario<Feature extends string = string> {
  readonly size: number
  readonly features: readonly Feature[]
  readonly steps: readonly string[]
}

export interface ExploreOptions {
  readonly members?: number
  /** Replaces the seed's scenario. The seed still decides the timing. */
  readonly steps?: string
  readonly shrink?: boolean
  readonly note?: (line: string) => void
}

export interface Grammar<Feature extends string> {
  readonly maxSize: number
  readonly features: readonly Feature[]
  /** The kinds of each step's operands. */
  readonly steps: Record<string, { readonly takes: readonly string[] }>
  /** A regular expression for each kind of operand. */
  patterns(size: number): Record<string, string>
}

export interface ExplorerBug {
  readonly name: string
  /** Passes without the bug. */
  readonly steps: string
  readonly violation: string
  inject(): Disposable
}

/** Resolves with the details of each kind of violation. */
type Play<S> = (
  seed: number,
  scenario: S,
  note?: (line: string) => void,
) => Promise<ReadonlyMap<string, string>>

/** `kinds` names each kind of violation, and is empty if the seed passes. */
export async function explore<S extends Scenario>(
  play: Play<S>,
  seed: number,
  scenario: S,
  options: ExploreOptions,
): Promise<{ failure?: string; kinds: string[] }> {
  const violations = await play(seed, scenario, options.note)
  const lines = [formatScenario(scenario)]
  for (const [kind, detail] of violations) {
    lines.push(`  ${kind}: ${detail.replaceAll('\n', ' ')}`)
    if (!options.shrink) continue
    const fails = async (fewer: S) => (await play(seed, fewer)).has(kind)
    const least = await shrink(scenario, fails)
    lines.push(`    shrunk: --seed ${seed} --steps '${formatScenario(least)}'`)
  }
  const kinds = [...violations.keys()]
  return { kinds, failure: kinds.length > 0 ? lines.join('\n') : undefined }
}

export function formatScenario({ size, features, steps }: Scenario): string {
  return `${[size, ...features].join(' ')}: ${steps.join(', ')}`
}

export function parseWith<Feature extends string>(
  grammar: Grammar<Feature>,
  text: string,
): Scenario<Feature> {
  const { maxSize, features, steps } = grammar
  const [setup, list = ''] = text.split(':')
  const [count, ...chosen] = setup.trim().split(' ') as [string, ...Feature[]]
  const size = /^[1-9]\d*$/.test(count) ? Number(count) : Infinity
  if (size > maxSize || chosen.some((each) => !features.includes(each))) {
    const advice = `give 1 to ${maxSize}, then any of ${features.join(', ')}`
    throw new Error(`invalid setup "${setup}": ${advice}`)
  }
  const patterns = grammar.patterns(size)
  const given = list.split(',').flatMap((step) => step.trim() || [])
  for (const step of given) {
    const [name] = step.split(' ')
    if (!Object.hasOwn(steps, name))
      throw new Error(`unknown step "${name}": use ${Object.keys(steps).join(', ')}`)
    const pattern = [name, ...steps[name].takes.map((kind) => patterns[kind])].join(' ')
    if (!new RegExp(`^${pattern}$`).test(step))
      throw new Error(`invalid step "${step}": it must match ${pattern}`)
  }
  return { size, features: chosen, steps: given }
}

/** Removes steps until each one is needed for the failure. */
export async function shrink<S extends Scenario>(
  scenario: S,
  fails: (scenario: S) => Promise<boolean>,
): Promise<S> {
  let least = scenario
  for (let at = scenario.steps.length - 1; at >= 0; at--) {
    const fewer = { ...least, steps: least.steps.toSpliced(at, 1) }
    if (await fails(fewer)) least = fewer
  }
  return least === scenario ? least : shrink(least, fails)
}

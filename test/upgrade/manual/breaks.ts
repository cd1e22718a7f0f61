import { captures, type Names, sectionsOf } from './names.js'

/** Returns the list items under "Before you upgrade" in the sections above that of `version`. */
export function upgradeSteps(changelog: string, version: string): string[] {
  const sections = sectionsOf(changelog)
  const end = sections.findIndex(({ title }) => title.split(' ')[0] === version)
  if (end < 0) throw new Error(`the changelog has no section for ${version}`)
  return sections
    .slice(0, end)
    .filter(({ title }) => title === 'Before you upgrade')
    .flatMap(({ text }) => text.split(/^- /m))
}

/**
 * Lists what is recorded, is gone, and has no upgrade step. A step must quote the name and its
 * owner as code, so that one for `snapshot restore --from` does not cover `export --from`. If the
 * owner itself is gone, its name is enough.
 */
export function unannouncedBreaks(recorded: Names, current: Names, steps: string[]): string[] {
  const quoted = steps.map((step) =>
    captures(step, /`([^`]+)`/g)
      .join(' ')
      .split(/[^\w/-]+/),
  )
  const isNamed = (text: string) => {
    const words = captures(text, /([\w/-]+)/g)
    return quoted.some((step) => words.every((word) => step.includes(word)))
  }
  return [...recorded].flatMap(([group, names]) => {
    const [kind, ...words] = group.split(' ')
    const owner = words.join(' ')
    const present = presentNames(group, names, current)
    if (present === undefined) return owner !== '' && isNamed(owner) ? [] : [group]
    return names
      .filter((name) => !present.includes(name))
      .filter((name) => !isNamed(kind === 'entry' ? name : `${owner} ${name}`))
      .map((name) => `${group}: ${name}`)
  })
}

function presentNames(group: string, names: string[], current: Names): string[] | undefined {
  // An ignored flag may come to have an effect.
  if (group === 'ignored-flag')
    return [group, 'server-flag'].flatMap((each) => current.get(each) ?? [])
  if (current.has(group) || !group.startsWith('type ')) return current.get(group)
  // Programs cannot import a supporting type, so it may be renamed or exported.
  return [...current].find(
    ([other, members]) =>
      /^(type|export) /.test(other) && names.every((name) => members.includes(name)),
  )?.[1]
}

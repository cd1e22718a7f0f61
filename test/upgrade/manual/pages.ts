// Reads the names that the generated reference pages show.
import { captures, sectionsOf } from './names.js'

type Groups = Generator<[group: string, names: string[]]>

const flagsIn = (texts: string[]) => captures(texts.join(' '), /(?<![\w-])(--?[a-z][\w-]*)/gi)

/** The flags of the server and of each command, and the fields that `--json` is said to print. */
export function* flagsPageNames(page: string): Groups {
  for (const { title, text } of sectionsOf(page)) {
    const listed = flagsIn(captures(text, /^[|-] `(-[^`]*)`/gm))
    if (title === 'Connection flags') yield ['connection-flag', listed]
    else if (/^(Ignored|Rejected) /.test(title)) yield ['ignored-flag', listed]
    else if (!title.startsWith('metastore ')) yield ['server-flag', listed]
    else {
      const command = title.slice('metastore '.length)
      const shared = text.includes('(#connection-flags)') ? ['--endpoints'] : []
      yield [
        `command ${command}`,
        [...flagsIn(captures(text, /^ {2}(-.*?)(?: {2}|$)/gm)), ...shared],
      ]
      const [, json] = text.split('`--json` prints ')
      if (json !== undefined) yield [`json ${command}`, captures(json, /`(\w[\w-]*)`/g)]
    }
  }
}

/** The exports and supporting types, with their members, inline options and string values. */
export function* apiPageNames(page: string): Groups {
  const sections = sectionsOf(page)
  const membersOf = (name: string): string[] => {
    const text = sections.find(({ title }) => title === name)?.text ?? ''
    const rows = captures(text, /^- `([^`]+)`/gm).join('\n')
    const block = captures(text, /^```ts\n(.*?)^```/gms)
      .join('')
      .replace(/\/\*.*?\*\/|\/\/ [^\n]*/gs, '')
    const bases = captures(text, /, extends (.*?)\.(?: |$)/gm).join(' ')
    return [
      ...captures(rows, /^(?:static |declare )?(\w+|\[[\w.]+\])/gm),
      ...captures(`${rows}\n${block}`, /[{;] *(\w+)\??[:(]/g),
      ...captures(block.startsWith('type') ? block : '', /^ +(\w+)\??[:(]/gm),
      ...captures(`${rows}\n${block}`, /(?<!\[)'([\w-]+)'/g),
      ...captures(bases, /\[`(\w+)/g).flatMap(membersOf),
    ]
  }
  let entry: string | undefined
  for (const { level, title } of sections) {
    if (level === 2) entry = title.startsWith('metastore-server') ? title : undefined
    else if (entry === undefined) yield [`type ${title}`, membersOf(title)]
    else {
      yield [`entry ${entry}`, [title]]
      yield [`export ${title}`, membersOf(title)]
    }
  }
}

/** The types that signatures mention, and that have no section of their own. */
export function signatureTypes(page: string): string[] {
  const signatures = captures(page, /^- `([^`]+)`/gm).join(' ')
  return captures(signatures, /\b([A-Z]\w+)/g).filter((name) => !page.includes(`### ${name}\n`))
}

/** The routes of the RPCs, with their request fields. */
export function* routesPageNames(page: string): Groups {
  for (const row of page.split('\n').filter((line) => line.startsWith('| `/'))) {
    const [, paths, , , fields] = row.split(/(?<!\\)\|/)
    for (const path of captures(paths, /`(\S+)`/g)) {
      yield [`route ${path}`, captures(fields, /`(\w+)`/g)]
    }
  }
}

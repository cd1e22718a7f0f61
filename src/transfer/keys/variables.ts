import { excerpt } from '../../base/encoding/quoting.js'
import type { KeyProblem } from './key-problems.js'

/** Maps each key to a variable name: `db/host`, `db.host` and `db-host` all become `DB_HOST`. */
export function variableNames(keys: Iterable<string>): {
  names: Map<string, string>
  problems: KeyProblem[]
} {
  const names = new Map<string, string>()
  const owners = new Map<string, string>()
  const problems: KeyProblem[] = []
  for (const key of keys) {
    const name = key.replace(/[/.-]/g, '_').toUpperCase()
    const owner = owners.get(name) ?? key
    if (key.startsWith('/')) {
      problems.push({ keys: [key], reason: 'a name cannot start with "/"; add it to the prefix' })
    } else if (!/^[A-Za-z_][\w/.-]*$/.test(key)) {
      const reason =
        'a variable name must start with a letter or "_", followed by ASCII letters, digits, "_", "/", "." or "-"'
      problems.push({ keys: [key], reason })
    } else if (owner !== key) {
      problems.push({ keys: [owner, key], reason: `these keys collide as ${excerpt(name)}` })
    } else {
      owners.set(name, key)
      names.set(key, name)
    }
  }
  return { names, problems }
}

/** Reverses `import --typed` where there is only text: unquotes a string and empties `null`. */
export function untypedText(value: string): string {
  if (!/^\s*["n]/.test(value)) return value
  try {
    return JSON.parse(value) ?? ''
  } catch {
    return value
  }
}

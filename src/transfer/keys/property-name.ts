/** Joins a key's names with dots. Spring's brackets, as in `rules[/admin]`, keep their slashes. */
export function propertyName(key: string): string {
  return key.replace(/\[[^[\]]*\]|\//g, (match) => (match === '/' ? '.' : match))
}

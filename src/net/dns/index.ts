export { NameResolver } from './name-resolver.js'
export type { NameSources } from './name-sources.js'

// Polyfills two globals that classic-level needs at load time and that Jest's jsdom environment
// lacks. Import this module before classic-level.
import { TextDecoder, TextEncoder } from 'node:util'

for (const [name, value] of Object.entries({ TextDecoder, TextEncoder })) {
  if (!(name in globalThis)) Reflect.set(globalThis, name, value)
}

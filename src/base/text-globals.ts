// Jest's jsdom environment lacks these two globals, and classic-level needs them to load.
// Import this module before it. Everywhere else it changes nothing.
import { TextDecoder, TextEncoder } from 'node:util'

for (const [name, value] of Object.entries({ TextDecoder, TextEncoder })) {
  if (!(name in globalThis)) Reflect.set(globalThis, name, value)
}

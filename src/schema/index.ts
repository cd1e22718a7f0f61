// Importing this file loads Ajv. A server's main thread imports only `worker-checker.ts`.

export { compileBundle } from './bundle.js'
export { bundleSchemaFile, compileSchemaFile } from './schema-file.js'

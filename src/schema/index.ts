// Importing this file loads Ajv. A server's main thread imports only `worker-checker.ts`.

export { bundleSchemaFile, compileSchemaFile } from './schema-file.js'

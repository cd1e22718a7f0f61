export { bundleSchemaFile } from './bundle.js'
export { inlineChecker } from './inline-checker.js'

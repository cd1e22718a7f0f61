// Remembers the files of each validator. This file does not load Ajv.

import type { ValidateFunction } from 'ajv'
import { type SchemaDocument, SchemaDocuments } from '../domain/rules/schema-documents.js'

const compiled = new WeakMap<ValidateFunction, SchemaDocuments>()

/** @param documents The very objects that Ajv compiled, root first, since its errors point into them. */
export function withDocuments(
  validate: ValidateFunction,
  documents: readonly SchemaDocument[],
): ValidateFunction {
  compiled.set(validate, new SchemaDocuments(documents))
  return validate
}

export function documentsOf(validate: ValidateFunction): SchemaDocuments {
  return compiled.get(validate) ?? new SchemaDocuments([])
}

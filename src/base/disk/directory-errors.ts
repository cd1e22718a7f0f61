// The causes of `data-directory-unusable` that callers act on. They share its released code.

import { MetastoreError } from '../errors/errors.js'

export class UnusableDirectory extends MetastoreError {
  constructor(message: string, cause?: unknown) {
    super('data-directory-unusable', message, { cause })
  }
}

/** Another process holds the directory's lock. */
export class DirectoryInUse extends UnusableDirectory {}

/** A member's own files are missing, or do not belong together. */
export class IncompleteDirectory extends UnusableDirectory {}

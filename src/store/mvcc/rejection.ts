import { MetastoreError } from '../../base/errors/errors.js'

/**
 * A deterministic rejection of a command, for example because its lease does not exist. Every
 * member returns the same error and changes nothing. Any other error during apply stops the member.
 */
export class Rejection extends MetastoreError {}

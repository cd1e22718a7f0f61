// The arguments and errors that `diff A B`, `cp` and `mv` share.

import { configurationError } from '../../../base/errors/errors.js'
import { CopyError, fromText, type PairRequest } from '../../../transfer/index.js'
import type { Subcommand } from '../../parsing/subcommands.js'

type PairCommand = Subcommand<'diff' | 'cp' | 'mv'>

export function pairRequestOf({ operands, flags }: PairCommand): PairRequest {
  const [source = '', destination = ''] = operands.map(fromText)
  const only = flags.only.map(fromText)
  const except = flags.except.map(fromText)
  return { source, destination, only, except, singleKey: flags.exact }
}

/** Adds the command's name and any advice to a {@link CopyError}, and returns other errors as they are. */
export function explainPairError(
  { name }: PairCommand,
  error: unknown,
  advice: Partial<Record<CopyError['kind'], string>> = {},
): unknown {
  if (!(error instanceof CopyError)) return error
  const { kind, message } = error
  const next = advice[kind]
  const text = `${name}: ${message}${next === undefined ? '' : `; ${next}`}`
  return kind === 'invalid' ? configurationError(text, error) : new Error(text, { cause: error })
}

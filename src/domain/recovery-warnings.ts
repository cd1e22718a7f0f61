// What a recovery or restore that may have lost writes means for the programs that stay connected.

const restart = 'restart their clients, unless they reload and watch again automatically'

/** By what the procedure does with the revisions. */
const watches = {
  raised: `watches that saw a lost write are canceled: ${restart}`,
  compacted: `watches are canceled, whether or not they saw a lost write: ${restart}`,
  reused:
    'watches that saw a lost write can miss events, because its revision is reused: restart their clients',
}

const locks =
  'locks and elections can have two holders, because leases survive while their keys go back: restart every program that uses a lock, an election or a leased key'

/** @param hasLeases is whether the source has any, or undefined if that is unknown */
export function lostWriteWarnings(
  hasLeases: boolean | undefined,
  revisions: keyof typeof watches = 'raised',
): string[] {
  return [watches[revisions], ...(hasLeases === false ? [] : [locks])]
}

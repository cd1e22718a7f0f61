// What a recovery or restore that may have lost writes means for the programs that stay connected.

const watches =
  'watches that saw a lost write are canceled: restart their clients, unless they reload and watch again automatically'

const locks =
  'locks and elections can have two holders, because leases survive while their keys go back: restart every program that uses a lock, an election or a leased key'

/** @param hasLeases is whether the source has any, or undefined if that is unknown */
export function lostWriteWarnings(hasLeases: boolean | undefined): string[] {
  return hasLeases === false ? [watches] : [watches, locks]
}

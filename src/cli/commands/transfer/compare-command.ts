import { configurationError } from '../../../base/errors/errors.js'
import { transferStoreOf } from '../../../client/stored-entries.js'
import { countClientKeys } from '../../../domain/keys/client-keys.js'
import {
  type Comparison,
  changeOfDifference,
  comparePrefixes,
  type StoredEntry,
} from '../../../transfer/index.js'
import { ChangeCount, describeKey, printDiff } from '../../output/diff-printing.js'
import { KeyOutput, keyField } from '../../output/key-output.js'
import { counted, drained, printLine } from '../../output/printing.js'
import { SecretScreen } from '../../output/secret-screen.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { withStore } from '../shared/client-flags.js'
import { explainPairError, pairRequestOf } from './pair-flags.js'

/** Runs `metastore diff` with two operands, and returns the number of differences. */
export async function comparePair(
  command: Subcommand<'diff'>,
  process: CommandProcess,
): Promise<number> {
  const { flags } = command
  if (flags.since !== undefined || flags.until !== undefined) {
    throw configurationError('diff: --since and --until take one prefix, not two')
  }
  const secrets = new SecretScreen(flags, process)
  const comparison = await withStore(command, process, (store) =>
    comparePrefixes(transferStoreOf(store), pairRequestOf(command)),
  ).catch((error: unknown) => {
    throw explainPairError(command, error)
  })
  if (flags.json) printJson(comparison, secrets, process)
  else await printText(comparison, secrets, process)
  await drained(process.stdout)
  secrets.printHint()
  return comparison.differences.length
}

async function printText(
  { source, destination, differences, unchanged, skipped }: Comparison,
  secrets: SecretScreen,
  process: CommandProcess,
): Promise<void> {
  const lines = differences.map((each) => ({
    ...secrets.mask(changeOfDifference(each)),
    key: each.name,
  }))
  await printDiff(lines, process)
  const { added, changed, deleted } = new ChangeCount().add(lines).toJSON()
  const counts = [
    `${deleted} only in ${describeKey(source)} (-)`,
    `${added} only in ${describeKey(destination)} (+)`,
    `${changed} different`,
    `${unchanged} equal`,
  ]
  if (skipped.length > 0) counts.push(`${countClientKeys(skipped, counted)} skipped`)
  printLine(process.stdout, counts.join(', '))
}

function printJson({ differences }: Comparison, secrets: SecretScreen, process: CommandProcess) {
  const output = new KeyOutput(process.stdout)
  const entryOf = (entry: StoredEntry | undefined, shown: object | undefined) =>
    entry && { ...shown, ...keyField(entry.key), revision: entry.modRevision }
  for (const difference of differences) {
    const { before, after } = secrets.jsonOf(changeOfDifference(difference))
    output.element({
      before: entryOf(difference.first, before),
      after: entryOf(difference.second, after),
    })
  }
  output.endArray()
  output.flush()
}

// The procedures that remedies give for `metastore recover`, with one step per line.

/** For texts that anyone may read, and for other members, whose paths are unknown. */
export const anyRecoverCommand = 'metastore recover --config-file FILE'

export function acceptCommand(problem: string): string {
  return `metastore accept ${problem} --config-file FILE`
}

export const rejoinCommand = `${anyRecoverCommand} --from cluster`

/** Lets `recover` choose the source. The other members keep running, so that it can ask them. */
export function recoverySteps(command: string): string {
  return [
    'on each machine in turn, beginning with any that has data:',
    '1. Stop the member.',
    `2. Run: ${command}`,
    '3. Start the member.',
  ].join('\n')
}

/** Follows two steps that stop the members and name the source on one of them. */
export function rejoinSteps(command: string): string {
  return [
    '3. Start that member.',
    `4. On each other machine, run: ${command}`,
    '5. Start those members.',
  ].join('\n')
}

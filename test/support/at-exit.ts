const actions: (() => void)[] = []

/**
 * Runs `action` when this process exits, in reverse order of registration. Returns a function that
 * unregisters it.
 */
export function atExit(action: () => void): () => void {
  // Run before the temporary folder shared by all tests is deleted.
  if (actions.length === 0) process.prependListener('exit', callAll)
  actions.push(action)
  return () => {
    const at = actions.indexOf(action)
    if (at < 0) return
    actions.splice(at, 1)
    if (actions.length === 0) process.off('exit', callAll)
  }
}

function callAll(): void {
  for (const action of actions.toReversed()) action()
}

// A duplicated tab gets a copy of the session storage, and so of the login. The local storage, which
// all tabs share, tells it of a logout. That holds only random IDs, never a token or a name.

const listName = 'metastore.ended-logins'
const maxEnded = 100

/** `randomUUID` exists only on secure origins. */
export function newLoginId(): string {
  return crypto.getRandomValues(new Uint32Array(2)).join('-')
}

export function hasEnded(id: string): boolean {
  return readEnded().includes(id)
}

export function markEnded(id: string): void {
  if (!hasEnded(id)) localStorage.setItem(listName, [...readEnded(), id].slice(-maxEnded).join())
}

/** Calls `listener` when another tab logs out. Returns a function that removes it. */
export function onLoginEnded(listener: () => void): () => void {
  const onStorage = ({ key }: StorageEvent) => key === listName && listener()
  addEventListener('storage', onStorage)
  return () => removeEventListener('storage', onStorage)
}

function readEnded(): string[] {
  return localStorage.getItem(listName)?.split(',') ?? []
}

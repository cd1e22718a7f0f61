/** What `init` gives a service. */
export interface Access {
  /** Such as `https://127.0.0.11:2379`. */
  readonly urls: readonly string[]
  /** Paths of PEM files. */
  readonly ca: string
  readonly cert: string
  readonly key: string
}

export interface Observer {
  /** Called with the value of each event of the long-lived watch. */
  onEvent(value: string): void
  /** Called when the long-lived watch or the lease fails. */
  onFailure(error: unknown): void
}

/**
 * A third-party client that holds a lease and watches its key until it is disposed. It makes each
 * request once: the only retries are those of its library's defaults.
 */
export interface Bystander extends AsyncDisposable {
  /**
   * Attaches the key to the lease, and so fails once the lease is lost.
   * @returns the ID of the member that responded, if the client keeps its connections
   */
  put(value: string): Promise<string | undefined>
  /** Opens another watch, waits for the server's response, and cancels it. */
  openWatch(): Promise<unknown>
}

export type StartBystander = (access: Access, key: string, observer: Observer) => Promise<Bystander>

/**
 * Every member's certificate has this name. grpc-js would otherwise send an IP address as the TLS
 * server name, which Node 26 rejects.
 */
export const serverName = { 'grpc.ssl_target_name_override': 'localhost' }

export const leaseTtlSeconds = 10

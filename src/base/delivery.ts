/** Observes the responses of one call on their way to the client. */
export interface DeliveryListener {
  /** The transport has taken a response of this size. {@link onSent} may be called first. */
  onQueued(bytes: number): void
  /** Queued bytes have been written to the connection. */
  onSent(bytes: number): void
  /** The client is gone, and so are its unsent responses. */
  onLost(): void
}

/** The responses of one call, which use memory until the client reads them. */
export interface Delivery {
  /** Sets the single listener. It is also called after the handler has returned. */
  watchDelivery(listener: DeliveryListener): void
  /** Calls `listener` when the status has been queued, after which no response follows. */
  onEnd(listener: () => void): void
  /** Resets the call and frees its unsent responses. The client receives no status. */
  discard(): void
}

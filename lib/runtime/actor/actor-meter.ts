// Defines a meter, through which an actor measures what happens between its turns: how long a request waits in the
// mailbox, how long a save takes, and when a reply really leaves.
//
// The host calls a meter outside any turn. A meter may read the actor's clocks, but must not record effects or throw.

/** The fields of an `Envelope` that a meter may read. */
export interface MeteredMessage {
  readonly kind: string
  readonly from: string
  readonly to: string
  readonly incarnation: number
  readonly id: number
  readonly type: string
  readonly body: unknown
  readonly count: number
}

export interface ActorMeter {
  /** A message has entered the actor's mailbox. */
  arrived?(message: MeteredMessage): void
  /** A message leaves the actor, after any save that it had to wait for. */
  sent?(message: MeteredMessage): void
  saveStarted?(): void
  /** The bytes of the save that started last are durable. */
  saveEnded?(): void
}

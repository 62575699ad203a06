// Names the decisions with which an API server records its overloads in the cluster's history.
//
// An action alone is about the server's cores. For flow control, it is followed by ` at priority level NAME`.

export const overloadSubject = {
  object: 'apiserver overload',
  began: 'became overloaded',
  /** Other work has taken the place of that which the last entry named. */
  changed: 'stayed overloaded',
  ended: 'was no longer overloaded'
} as const

/** A shim's decisions about an overloaded container end with these words. */
export const podOverloadActions = { began: 'overloaded', ended: 'no longer overloaded' } as const

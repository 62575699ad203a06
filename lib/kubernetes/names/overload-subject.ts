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

/** A shim's decisions about an overloaded container. They name that container as their author. */
export const podOverloadActions = { began: 'of {} became overloaded', ended: 'of {} was no longer overloaded' } as const

export interface PodOverload {
  /** The pod, as `namespace/name`. */
  readonly pod: string
  /** A clause such as `it got 140 calls a second and can serve 100`. */
  readonly reason: string
}

/** Reads the facts that a shim publishes. A pod is listed once, even if several of its containers are overloaded. */
export function podOverloadsIn({ overloadedPods, overloadReasons }: Readonly<Record<string, unknown>>): PodOverload[] {
  if (overloadedPods === undefined) return []
  const reasons = String(overloadReasons).split('\n')
  const pods = String(overloadedPods).split('\n')
  return [...new Set(pods)].map(pod => ({ pod, reason: reasons[pods.indexOf(pod)] ?? '' }))
}

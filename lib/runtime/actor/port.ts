// Port: what the implementations of ports have in common.

import type { Actor, Protocol, Refusal } from './contract.js'
import type { AnyActor } from './envelope.js'
import { refuse } from './flow.js'

/** A port whose state is what its handlers close over. It is guarded: a throw fails one request, and the port lives on. */
export const portOf = <P extends Protocol<P>>(port: Omit<Actor<P, undefined, undefined>, 'init' | 'guarded'>): AnyActor =>
  ({ ...port, guarded: true, init: () => undefined }) as unknown as AnyActor

/** What `body` returns; what it throws becomes a refusal with that code. */
export function attempt<V>(code: string, body: () => V): V | Refusal {
  try {
    return body()
  } catch (error) {
    return refuse(code, (error as Error).message)
  }
}

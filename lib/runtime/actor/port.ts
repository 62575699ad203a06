// Shared functions for implementing ports, the actors through which other actors do I/O.

import type { Actor, Protocol, Rejection } from './actor-definition.js'
import type { AnyActor } from './envelope.js'
import { reject } from './operations-generators-wait-for.js'

/**
 * Defines a port whose handlers keep their state in a closure. The port is guarded, so an exception fails only the
 * current request.
 */
export const definePort = <P extends Protocol<P>>(
  port: Omit<Actor<P, undefined, undefined>, 'init' | 'guarded'>
): AnyActor => ({ ...port, guarded: true, init: () => undefined }) as unknown as AnyActor

/** Returns the result of `body`, or a rejection with the given code if it throws. */
export function rejectOnThrow<V>(code: string, body: () => V): V | Rejection {
  try {
    return body()
  } catch (error) {
    return reject(code, (error as Error).message)
  }
}

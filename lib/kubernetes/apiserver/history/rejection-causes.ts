// Attaches causes to the error with which a request is rejected. They travel with the response to a component, and are
// never part of the Status.

import type { Cause } from '../../../runtime/actor/index.js'
import type { RequestResult } from '../request/send-response.js'

const causesByError = new WeakMap<object, readonly Cause[]>()

/** Returns the same error. */
export function causedBy<E extends Error>(error: E, ...causes: readonly Cause[]): E {
  causesByError.set(error, causes)
  return error
}

export function causesOfRejection({ error, faultId }: RequestResult): readonly Cause[] | undefined {
  if (faultId !== undefined) return [{ type: 'fault', id: faultId }]
  return error instanceof Error ? causesByError.get(error) : undefined
}

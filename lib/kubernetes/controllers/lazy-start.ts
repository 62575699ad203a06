// Starts each controller when an object first needs it, so that an unused one costs nothing.
//
// The API server sees no difference to upstream, because the manager's informers run from the start.

import type { SharedInformers } from '../client/index.js'
import type { ApiObject } from '../object/index.js'
import type { ControllerDefinition } from './controller-framework.js'

/** `start` is called at most once. `isFailover` is true if another controller manager was leader before this one. */
export function startWhenNeeded(
  { startTriggers, startsOnFailover }: ControllerDefinition,
  informers: SharedInformers,
  isFailover: boolean,
  start: () => void
): void {
  if (startTriggers === undefined || (isFailover && startsOnFailover === true)) return start()
  let isStarted = false
  for (const { resource, filter } of startTriggers) {
    const check = (object: ApiObject): void => {
      if (isStarted || filter?.(object) === false) return
      isStarted = true
      start()
    }
    informers.informerOf(resource).addHandler({ add: check, update: (_, object) => check(object) })
  }
}

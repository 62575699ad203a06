// Describes the components of a cluster at the time of a question.

import type { CacheInspection } from '../../../runtime/actor/index.js'
import type { ActorRecord } from '../../../runtime/trace/index.js'

export interface ComponentState {
  readonly address: string
  /** The name of the actor's definition, such as `store` or `controller`. */
  readonly actor: string
  readonly state: 'running' | 'paused' | 'down'
  readonly isLeader: boolean
}

/** Returns the caches of a running actor, or undefined if they are not known. */
export type CacheLookup = (address: string) => readonly CacheInspection[] | undefined

/** `records` are the actor records of a trace, in order. */
export function componentsInTrace(records: Iterable<ActorRecord>): ComponentState[] {
  const components = new Map<string, ComponentState>()
  for (const { address, actor, state, facts } of records)
    components.set(address, {
      address,
      actor,
      state,
      isLeader: state !== 'down' && (facts.leader === true || facts.role === 'leader')
    })
  return [...components.values()]
}

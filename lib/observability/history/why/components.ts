// Describes the components of a cluster at the time of a question.

import { type PodOverload, podOverloadsIn } from '../../../kubernetes/names/index.js'
import type { CacheInspection } from '../../../runtime/actor/index.js'
import type { ActorRecord, HoldEntry } from '../../../runtime/trace/index.js'
import type { ObjectState } from './history.js'

export interface ComponentState {
  readonly address: string
  /** The name of the actor's definition, such as `store` or `controller`. */
  readonly actor: string
  readonly state: 'running' | 'paused' | 'down'
  readonly isLeader: boolean
  /** A shim's overloaded pods, with their latest numbers. */
  readonly overloads?: readonly PodOverload[] | undefined
}

/** Returns the caches of a running actor, or undefined if they are not known. */
export type CacheLookup = (address: string) => readonly CacheInspection[] | undefined

/** Reads from a running cluster what its record lacks, because it began too late or has dropped old entries. */
export interface PresentLookup {
  stateOf(object: string): ObjectState | undefined
  /** `node` is the node of a pod, whose kubelet may hold it. */
  holdsOn(object: string, node: string | undefined): readonly { readonly address: string; readonly entry: HoldEntry }[]
}

/** `records` are the actor records of a trace, in order. */
export function componentsInTrace(records: Iterable<ActorRecord>): ComponentState[] {
  const components = new Map<string, ComponentState>()
  for (const { address, actor, state, facts } of records)
    components.set(address, {
      address,
      actor,
      state,
      isLeader: state !== 'down' && (facts.leader === true || facts.role === 'leader'),
      ...(facts.overloadedPods !== undefined && { overloads: podOverloadsIn(facts) })
    })
  return [...components.values()]
}

// Sorts the objects of each group by their health at the end of a history, and says what the unhealthy ones wait for.

import {
  type ComponentState,
  componentsAtEnd,
  explain,
  type History,
  type ObjectState,
  parseObjectName
} from '../why/index.js'
import { ObjectGroups } from './object-groups.js'

/** Maps a group, such as `pods of Deployment web`, to its objects in each state, such as `ready`. */
export type EndState = ReadonlyMap<string, ReadonlyMap<string, readonly string[]>>

export function endStateOf(history: History): EndState {
  const groups = new ObjectGroups(history)
  const endState = new Map<string, Map<string, string[]>>()
  for (const object of history.objects()) {
    const { changes = [], state } = history.lastWriteOf(object)?.entry ?? {}
    const word = state && !changes.includes('deleted') ? healthOf(parseObjectName(object).kind, state) : undefined
    if (word === undefined) continue
    const group = groups.of(object)
    const states = endState.getOrInsertComputed(group, () => new Map())
    states.getOrInsert(word, []).push(object)
  }
  return endState
}

/** Returns the sentences of `kabuki why` on what an object waits for at the end of a history. */
export function waitsAtEnd(
  history: History,
  components: readonly ComponentState[],
  object: string,
  nowMs: number
): string[] {
  const { waiting } = explain(history, object, { components: componentsAtEnd(history, components), nowMs })
  return waiting.map(({ text }) => text)
}

/** Returns undefined for an object that has no health, such as a ConfigMap. */
function healthOf(kind: string, state: ObjectState): string | undefined {
  if (state.terminating !== undefined) return 'terminating'
  if (state.Failed === 'True') return 'failed'
  if (state.Complete === 'True') return 'complete'
  if (state.phase !== undefined && state.phase !== 'Running') return state.phase.toLowerCase()
  if (state.Ready === 'Unknown' && kind === 'Node') return 'unreachable'
  if (state.Ready !== undefined) return state.Ready === 'True' ? 'ready' : 'not ready'
  if (state.Available !== undefined) return state.Available === 'True' ? 'available' : 'unavailable'
  return kind === 'Job' ? 'unfinished' : undefined
}

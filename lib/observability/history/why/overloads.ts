// Finds the overloads of API servers, whose starts and ends they record as decisions.

import { overloadSubject } from '../../../kubernetes/names/index.js'
import type { Change, History } from './history.js'
import { machineOf } from './names.js'

/** `name` is a machine, or the address of an API server. The oldest change comes first. */
export const overloadChangesOf = (history: History, name: string): Change[] =>
  history.changesOf(overloadSubject.object).filter(({ address }) => address === name || machineOf(address) === name)

const actionOf = ({ entry }: Change): string => (entry.type === 'decision' ? entry.action : '')

export const isOverloadEnd = (change: Change): boolean => actionOf(change).startsWith(overloadSubject.ended)

/** Returns the words that name the overloaded priority level, or an empty string if the cores are overloaded. */
export const overloadScopeOf = (change: Change): string => / at priority level .*/.exec(actionOf(change))?.[0] ?? ''

/** Returns the last change of each server's cores and priority levels. */
export function lastOverloadChangesOf(history: History, name: string): Change[] {
  const changes = overloadChangesOf(history, name)
  return [...new Map(changes.map(change => [change.address + overloadScopeOf(change), change])).values()]
}

/** Returns the reports of the overloads that are still going on. An overload ends with its server. */
export const findOverloads = (history: History, server: string): Change[] =>
  lastOverloadChangesOf(history, server).filter(
    change => !isOverloadEnd(change) && history.lives.exitAfter(server, change.position) === undefined
  )

// Builds the entries with which a user's actions are recorded in the cluster's history.

import type { ActionEntry } from '../../../runtime/trace/index.js'
import { describeAction } from './action.js'
import type { ObjectAction } from './object-action.js'
import { isRaftAction, type RaftAction } from './raft-action.js'

/** A paused simulation can get several actions at the same time, so the ID also has the sentence. */
export const entryIdOf = (action: ObjectAction | RaftAction, atUs: number): string =>
  `${atUs} ${describeAction(action)}`

export function entryOfAction(action: ObjectAction | RaftAction, atUs: number): ActionEntry {
  const common = {
    type: 'action',
    id: entryIdOf(action, atUs),
    action: action.action,
    text: describeAction(action)
  } as const
  if (isRaftAction(action)) return { ...common, targets: action.targets, isHarm: true }
  return { ...common, targets: 'key' in action ? [action.key] : [] }
}

/** The reason is left out if it could quote text that the user typed, which may be a Secret. */
export function entryOfFailure(entry: ActionEntry, reason: string): ActionEntry {
  const hasUsersText = entry.action === 'apply' || entry.action === 'edit'
  return { ...entry, failure: hasUsersText ? '' : reason }
}

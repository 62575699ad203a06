// Tells what a restore has done to the objects. No write says that, because the store reports no such change.

import { formatCount } from '../../../runtime/std/index.js'
import type { RestoreEntry } from '../../../runtime/trace/index.js'
import {
  type Decision,
  describeObject,
  isRevival,
  notableDecisionsOf,
  parseObjectName,
  type Recorded
} from '../why/index.js'
import type { Statement } from './sentence.js'
import type { StoryContext } from './story-context.js'

const namedObjectsMax = 3
/** People look for these kinds first. */
const mainKinds = ['Namespace', 'Node', 'Deployment', 'StatefulSet', 'DaemonSet', 'Job', 'Pod']

export function tellRestore(record: Recorded<RestoreEntry>, { causes }: StoryContext): Statement | undefined {
  const statement = { tone: 'wrong', subject: 'store' } as const
  if (record.entry.backupTerm === undefined)
    return { ...statement, text: 'The restore replaces all objects with those of another cluster' }
  const byVerb = Map.groupBy(notableDecisionsOf(causes, record), verbOf)
  const clauses = verbs.flatMap(verb => {
    const decisions = byVerb.get(verb)
    return decisions === undefined ? [] : `${verb} ${nameObjects(decisions)}`
  })
  return clauses.length === 0 ? undefined : { ...statement, text: `The restore ${clauses.join('; it ')}` }
}

const verbs = ['removes', 'brings back', 'resets'] as const

function verbOf(decision: Decision): (typeof verbs)[number] {
  if (decision.isRemoval === true) return 'removes'
  return isRevival(decision) ? 'brings back' : 'resets'
}

function rankOf(object: string): number {
  const index = mainKinds.indexOf(parseObjectName(object).kind)
  return index < 0 ? mainKinds.length : index
}

function nameObjects(decisions: readonly Decision[]): string {
  const objects = decisions.map(({ entry }) => entry.object).sort((a, b) => rankOf(a) - rankOf(b))
  const names = objects.slice(0, namedObjectsMax).map(object => describeObject(object, ''))
  if (objects.length > names.length) names.push(formatCount(objects.length - names.length, 'more object'))
  return names.length === 1 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
}

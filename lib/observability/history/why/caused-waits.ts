// Finds the objects that are waiting because of an origin or its consequences, and groups those that wait alike.

import { commonNodeOf, describeObjects, withoutDetails } from './alike.js'
import type { ClusterView } from './availability.js'
import { type CauseSource, recordsIn } from './lookup.js'
import { parseObjectName } from './names.js'
import type { ChainRecord } from './records.js'
import { findOwnWaiting, type Waiting } from './waiting.js'

export interface CausedWait {
  /** Names or counts the objects, and says what the first of them waits for. */
  readonly text: string
  readonly objects: readonly string[]
}

export function findCausedWaits(
  view: ClusterView,
  source: CauseSource,
  reached: ReadonlySet<ChainRecord>
): CausedWait[] {
  const { history } = view
  const isCaused = ({ origins, hold }: Waiting): boolean => {
    const causes = recordsIn(hold?.causes.map(cause => source.find(cause, hold.record)) ?? [])
    return origins.some(origin => reached.has(origin)) || causes.some(({ record }) => reached.has(record))
  }
  const groups = new Map<string, { readonly object: string; readonly text: string }[]>()
  for (const object of history.objects()) {
    const waits = findOwnWaiting(view, object)
    const caused = waits.filter(isCaused)
    if (caused.length === 0) continue
    // A need, such as `The pod stays Pending`, has no cause of its own. The obstacle of its component has.
    const relevant = waits.filter(wait => caused.some(({ component }) => component === wait.component))
    const text = [...new Set(relevant.map(wait => wait.text))].join(' ')
    groups.getOrInsert(`${parseObjectName(object).kind} ${withoutDetails(history, text)}`, []).push({ object, text })
  }
  return [...groups.values()].map(members => {
    const objects = members.map(({ object }) => object)
    const node = objects.length > 1 ? commonNodeOf(history, objects) : undefined
    const place = node === undefined ? '' : ` on ${node}`
    const example = members.every(({ text }) => text === members[0]?.text) ? '' : ', for example'
    return { text: `${describeObjects(objects)}${place}${example}: ${members[0]?.text}`, objects }
  })
}

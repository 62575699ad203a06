// Computes what any client had seen before each operation was sent. Consistent reads and write order are checked
// against this.

import type { ApiHistory, ApiOperation } from './history.js'

/** Records that a client saw a revision at a given time. */
export interface RevisionObservation {
  readonly revision: number
  readonly client: string
  readonly atUs: number
}

/** What the clients had observed by the time an operation was invoked. */
export interface PriorObservations {
  /** The newest revision that any client saw. */
  readonly newest: RevisionObservation | undefined
  /** The newest revision that the requesting client saw. */
  readonly newestByClient: RevisionObservation | undefined
  /** The newest revision seen of the requested object. */
  readonly newestOfKey: RevisionObservation | undefined
  /**
   * Set if the response to a delete request had already reported that the object this operation returned was gone.
   * Objects are matched by UID, and watch events do not count.
   */
  readonly deletion: RevisionObservation | undefined
}

interface TimelineEvent {
  readonly atUs: number
  readonly invocation: ApiOperation | undefined
  readonly key: string
  readonly revision: number
  readonly uid: string // The UID that was seen deleted or, for an invocation, the UID that it returned. Otherwise ''.
  readonly client: string
}

/** Calls `visit` for each operation, in the order of invocation. */
export function visitWithPriorObservations(
  history: ApiHistory,
  visit: (operation: ApiOperation, prior: PriorObservations) => void
): void {
  const timeline = buildTimeline(history)
  // At equal times invocations sort first, because a simultaneous observation does not count as earlier.
  timeline.sort(
    (a, b) => a.atUs - b.atUs || (a.invocation === undefined ? 1 : 0) - (b.invocation === undefined ? 1 : 0)
  )
  let newest: RevisionObservation | undefined
  const newestByClient = new Map<string, RevisionObservation>()
  const newestByKey = new Map<string, RevisionObservation>()
  const deletionsByUid = new Map<string, RevisionObservation>()
  for (const { atUs, invocation, key, revision, uid, client } of timeline) {
    if (invocation !== undefined) {
      visit(invocation, {
        newest,
        newestByClient: newestByClient.get(client),
        newestOfKey: newestByKey.get(key),
        deletion: deletionsByUid.get(uid)
      })
      continue
    }
    const observation = { revision, client, atUs: atUs }
    if (uid !== '') deletionsByUid.set(uid, observation)
    if (newest === undefined || revision > newest.revision) newest = observation
    if (revision > (newestByClient.get(client)?.revision ?? 0)) newestByClient.set(client, observation)
    if (key !== '' && revision > (newestByKey.get(key)?.revision ?? 0)) newestByKey.set(key, observation)
  }
}

const observationEvent = (atUs: number, client: string, key: string, revision: number, uid = ''): TimelineEvent => ({
  atUs,
  invocation: undefined,
  key,
  revision,
  uid,
  client
})

function buildTimeline({ operations, sessions }: ApiHistory): TimelineEvent[] {
  const timeline: TimelineEvent[] = []
  for (const operation of operations) {
    const { client, key, outcome, invokedUs: atUs, returnedUs } = operation
    const uid = outcome?.kind === 'object' ? outcome.state.uid : ''
    timeline.push({ atUs, invocation: operation, key, revision: 0, uid: uid, client })
    if (outcome === undefined || outcome.kind === 'failed') continue
    if (outcome.kind === 'object') timeline.push(observationEvent(returnedUs, client, key, outcome.state.revision))
    else if (outcome.kind === 'gone') timeline.push(observationEvent(returnedUs, client, '', 0, outcome.uid))
    else if (outcome.kind === 'list') {
      timeline.push(observationEvent(returnedUs, client, '', outcome.revision))
      for (const state of outcome.states) timeline.push(observationEvent(returnedUs, client, state.key, state.revision))
    }
  }
  for (const { client, watches } of sessions) {
    for (const event of watches.flatMap(({ events }) => events)) {
      if (event.type === 'BOOKMARK') timeline.push(observationEvent(event.atUs, client, '', event.revision))
      else timeline.push(observationEvent(event.atUs, client, event.state.key, event.state.revision))
    }
  }
  return timeline
}

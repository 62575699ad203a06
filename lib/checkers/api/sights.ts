// Computes what any client had seen before each operation was sent. Consistent reads and write order are checked against this.

import type { ApiHistory, ApiOperation } from './history.js'

/** Records that a client saw a revision at a given time. */
export interface Sight {
  readonly revision: number
  readonly client: string
  readonly atUs: number
}

/** What the clients had observed by the time an operation was invoked. */
export interface Known {
  /** The newest revision that any client saw. */
  readonly newest: Sight | undefined
  /** The newest revision that the requesting client saw. */
  readonly own: Sight | undefined
  /** The newest revision seen of the requested object. */
  readonly ofKey: Sight | undefined
  /** Set if a client had already seen the deletion of the UID that this operation returned. */
  readonly gone: Sight | undefined
}

interface Moment {
  readonly us: number
  readonly asks: ApiOperation | undefined
  readonly key: string
  readonly revision: number
  readonly gone: string // The UID that was seen deleted or, for an invocation, the UID that it returned. Otherwise ''.
  readonly client: string
}

/** Calls `visit` for each operation, in the order of invocation. */
export function visitKnown(history: ApiHistory, visit: (operation: ApiOperation, known: Known) => void): void {
  const moments = momentsOf(history)
  // At equal times invocations sort first, because a simultaneous observation does not count as earlier.
  moments.sort((a, b) => a.us - b.us || (a.asks === undefined ? 1 : 0) - (b.asks === undefined ? 1 : 0))
  let newest: Sight | undefined
  const own = new Map<string, Sight>()
  const ofKey = new Map<string, Sight>()
  const gone = new Map<string, Sight>()
  for (const { us, asks, key, revision, gone: uid, client } of moments) {
    if (asks !== undefined) {
      visit(asks, { newest, own: own.get(client), ofKey: ofKey.get(key), gone: gone.get(uid) })
      continue
    }
    const sight = { revision, client, atUs: us }
    if (uid !== '') gone.set(uid, sight)
    if (newest === undefined || revision > newest.revision) newest = sight
    if (revision > (own.get(client)?.revision ?? 0)) own.set(client, sight)
    if (key !== '' && revision > (ofKey.get(key)?.revision ?? 0)) ofKey.set(key, sight)
  }
}

const seenAt = (us: number, client: string, key: string, revision: number, gone = ''): Moment => ({
  us,
  asks: undefined,
  key,
  revision,
  gone,
  client
})

function momentsOf({ operations, sessions }: ApiHistory): Moment[] {
  const moments: Moment[] = []
  for (const operation of operations) {
    const { client, key, outcome, invokedUs: us, returnedUs } = operation
    const uid = outcome?.kind === 'object' ? outcome.state.uid : ''
    moments.push({ us, asks: operation, key, revision: 0, gone: uid, client })
    if (outcome === undefined || outcome.kind === 'failed') continue
    if (outcome.kind === 'object') moments.push(seenAt(returnedUs, client, key, outcome.state.revision))
    else if (outcome.kind === 'gone') moments.push(seenAt(returnedUs, client, '', 0, outcome.uid))
    else if (outcome.kind === 'list') {
      moments.push(seenAt(returnedUs, client, '', outcome.revision))
      for (const state of outcome.states) moments.push(seenAt(returnedUs, client, state.key, state.revision))
    }
  }
  for (const { client, watches } of sessions) {
    for (const event of watches.flatMap(({ events }) => events)) {
      if (event.type === 'BOOKMARK') moments.push(seenAt(event.atUs, client, '', event.revision))
      else moments.push(seenAt(event.atUs, client, event.state.key, event.state.revision))
    }
  }
  return moments
}

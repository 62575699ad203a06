// Records the requests that the API servers have served. It lives in the main thread, where faults cannot reach it.
//
// A read returns complete results or fails. Writes and reads have separate limits, so a polling client cannot push out writes.

import type { HistoryEntry, HistoryProtocol, OpenRequest, RecordedRequest, ServerProtocol } from '../../kubernetes/apiserver/index.js'
import type { Actor, Ref } from '../../runtime/actor/index.js'
import type { ClusterActors } from '../cluster-info.js'

export interface HistoryOptions {
  readonly user?: string
  readonly group?: string
  /** Return only the entries after the one with this `sequence`. */
  readonly after?: number
  /** Include `get`, `list` and `watch`. By default, only writes, connections to pods and denied requests are returned. */
  readonly reads?: boolean
}

export type Whose = Pick<HistoryOptions, 'user' | 'group'>

/** The limit applies to writes and reads separately. */
const entriesMax = 50_000
/** A large entry, such as one with a long command or many changes, counts towards the limit once per this many characters. */
const entryLength = 1_024
/**
 * How long to wait for an API server, which may be paused. Giving up loses nothing, because a server reports each
 * request before it responds.
 */
const catchUpTimeoutMs = 2_000
const openTimeoutMs = 20_000
const reads = ['get', 'list', 'watch']
const connections = ['exec', 'attach', 'portforward']

export class History {
  readonly #cluster: Omit<ClusterActors, 'isStopping'>
  readonly #listeners: ((request: RecordedRequest) => void)[] = []
  #writes = new Latest()
  #reads = new Latest()
  #sequence = 0

  readonly actor: Actor<HistoryProtocol, void, null> = {
    name: 'history',
    guarded: true,
    mailboxMax: 65_536,
    init: () => null,
    on: { add: (_ctx, _state, requests) => this.add(requests) }
  }

  constructor(cluster: Omit<ClusterActors, 'isStopping'>) {
    this.#cluster = cluster
  }

  add(requests: readonly RecordedRequest[]): void {
    const atMs = Date.now()
    for (const request of requests) {
      const isRead = reads.includes(request.verb) && request.denied === undefined && !connections.includes(request.subresource)
      const kept = isRead ? this.#reads : this.#writes
      kept.add({ sequence: ++this.#sequence, atMs, ...request })
      for (const listener of this.#listeners) listener(request)
    }
  }

  /** Registers a listener for every future request. */
  listen(listener: (request: RecordedRequest) => void): void {
    this.#listeners.push(listener)
  }

  /** Returns the requests that were completed before this call, in order of completion. */
  async read({ after = 0, reads = false, ...whose }: HistoryOptions): Promise<HistoryEntry[]> {
    await this.#askServers(catchUpTimeoutMs)
    const kept = reads ? [this.#writes, this.#reads] : [this.#writes]
    const forgotten = Math.max(...kept.map(latest => latest.forgotten))
    if (after < forgotten)
      throw new Error(
        `the history keeps the latest ${entriesMax} writes and as many reads, and has dropped older ones: call reset() before each test, or ask for the rest with { after: ${forgotten} }`
      )
    const entries = kept.flatMap(latest => latest.after(after)).filter(entry => isOf(whose, entry))
    return reads ? entries.sort((a, b) => a.sequence - b.sequence) : entries
  }

  /**
   * Returns the user that last changed each Lease, keyed by `namespace/name`. Dropped entries do not matter, because a
   * holder renews often.
   */
  async leaseWriters(): Promise<Record<string, string>> {
    await this.#askServers(catchUpTimeoutMs)
    const writes = this.#writes.after(0).filter(({ changed, apiGroup }) => changed && apiGroup === 'coordination.k8s.io')
    return Object.fromEntries(writes.map(({ namespace, name, user }) => [`${namespace}/${name}`, user]))
  }

  /** Returns the requests that are still open. Rejects if a running API server does not reply in time. */
  async open(whose: Whose): Promise<OpenRequest[]> {
    const answers = await this.#askServers(openTimeoutMs)
    if (answers.some(answer => !answer.ok && answer.error.code === 'timeout'))
      throw new Error('an apiserver does not report its open requests: is it paused?')
    return answers.flatMap(answer => (answer.ok ? answer.value.requests : [])).filter(request => isOf(whose, request))
  }

  async clear(): Promise<void> {
    await this.#askServers(catchUpTimeoutMs)
    this.#writes = new Latest()
    this.#reads = new Latest()
  }

  #askServers(timeoutMs: number) {
    const { runtime, plan } = this.#cluster
    const servers = plan.machines.flatMap(({ children }) => children.filter(({ actor }) => actor === 'apiserver'))
    return Promise.all(servers.map(({ address }) => runtime.call(address as Ref<ServerProtocol>, timeoutMs, 'open')))
  }
}

const isOf = ({ user, group }: Whose, asker: Pick<HistoryEntry, 'user' | 'groups'>): boolean =>
  (user === undefined || user === asker.user) && (group === undefined || asker.groups.includes(group))

/** A bounded buffer of the most recent entries, in order. */
class Latest {
  /** The sequence number of the last entry that was dropped. */
  forgotten = 0
  #entries: HistoryEntry[] = []
  #first = 0
  #weight = 0

  add(entry: HistoryEntry): void {
    this.#entries.push(entry)
    this.#weight += weightOf(entry)
    while (this.#weight > entriesMax) {
      const oldest = this.#entries[this.#first++] as HistoryEntry
      this.#weight -= weightOf(oldest)
      this.forgotten = oldest.sequence
    }
    if (this.#first < this.#entries.length / 8) return
    this.#entries = this.#entries.slice(this.#first)
    this.#first = 0
  }

  after(sequence: number): HistoryEntry[] {
    return this.#entries.slice(Math.max(this.#first, this.#entries.findLastIndex(entry => entry.sequence <= sequence) + 1))
  }
}

function weightOf(entry: HistoryEntry): number {
  const isUsual = entry.code < 300 && entry.changes.length <= 1 && entry.command === undefined && entry.granted === undefined
  return isUsual ? 1 : Math.ceil(JSON.stringify(entry).length / entryLength)
}

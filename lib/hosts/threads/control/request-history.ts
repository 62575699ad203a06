// Records the requests that the API servers have served. It lives in the main thread, where faults cannot reach it.
//
// Querying the history either returns all matching entries or fails. Write requests and read requests have separate
// limits, so a polling client cannot push out the writes.

import type {
  HistoryEntry,
  HistoryProtocol,
  OpenRequest,
  RecordedRequest,
  ServerProtocol
} from '../../../kubernetes/apiserver/index.js'
import type { Actor, Ref } from '../../../runtime/actor/index.js'
import { errorWithCode, noResponseCode } from '../../../runtime/std/index.js'
import type { ClusterActors } from '../read-only-cluster-views.js'

export interface HistoryOptions {
  readonly user?: string
  readonly group?: string
  /** Return only the entries after the one with this `sequence`. */
  readonly after?: number
  /**
   * Include `get`, `list` and `watch`. By default, only writes, connections to pods and denied requests are returned.
   */
  readonly reads?: boolean
}

export type RequestFilter = Pick<HistoryOptions, 'user' | 'group'>

/** The limit applies to writes and reads separately. */
const entriesMax = 50_000
/**
 * A large entry, such as one with a long command or many changes, counts towards the limit once per this many
 * characters.
 */
const entryLength = 1_024
/**
 * How long to wait for an API server, which may be paused. Giving up loses nothing, because a server reports each
 * request before it responds.
 */
const catchUpTimeoutMs = 2_000
const openTimeoutMs = 20_000
const reads = ['get', 'list', 'watch']
const connections = ['exec', 'attach', 'portforward']

export class RequestHistory {
  readonly #cluster: Omit<ClusterActors, 'isStopping'>
  readonly #listeners: ((request: RecordedRequest) => void)[] = []
  #writes = new RecentEntries()
  #reads = new RecentEntries()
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
      const isRead =
        reads.includes(request.verb) && request.denied === undefined && !connections.includes(request.subresource)
      const buffer = isRead ? this.#reads : this.#writes
      buffer.add({ sequence: ++this.#sequence, atMs, ...request })
      for (const listener of this.#listeners) listener(request)
    }
  }

  /** Registers a listener for every future request. */
  listen(listener: (request: RecordedRequest) => void): void {
    this.#listeners.push(listener)
  }

  /** Returns the requests that were completed before this call, in order of completion. */
  async read({ after = 0, reads = false, ...filter }: HistoryOptions): Promise<HistoryEntry[]> {
    await this.#queryServers(catchUpTimeoutMs)
    const buffers = reads ? [this.#writes, this.#reads] : [this.#writes]
    const lastDropped = Math.max(...buffers.map(buffer => buffer.lastDropped))
    if (after < lastDropped)
      throw new Error(
        `the history keeps the latest ${entriesMax} writes and as many reads, and has dropped older ones: call reset() before each test, or ask for the rest with { after: ${lastDropped} }`
      )
    const entries = buffers.flatMap(buffer => buffer.after(after)).filter(entry => matchesFilter(filter, entry))
    return reads ? entries.sort((a, b) => a.sequence - b.sequence) : entries
  }

  /**
   * Returns the user that last changed each Lease, keyed by `namespace/name`. Dropped entries do not matter, because a
   * holder renews often.
   */
  async leaseWriters(): Promise<Record<string, string>> {
    await this.#queryServers(catchUpTimeoutMs)
    const writes = this.#writes
      .after(0)
      .filter(({ changed, apiGroup }) => changed && apiGroup === 'coordination.k8s.io')
    return Object.fromEntries(writes.map(({ namespace, name, user }) => [`${namespace}/${name}`, user]))
  }

  /** Returns the requests that are still open. Rejects if a running API server does not reply in time. */
  async open(filter: RequestFilter): Promise<OpenRequest[]> {
    const replies = await this.#queryServers(openTimeoutMs)
    if (replies.some(reply => !reply.ok && reply.error.code === 'timeout'))
      throw errorWithCode('an apiserver does not report its open requests: is it paused?', noResponseCode)
    return replies
      .flatMap(reply => (reply.ok ? reply.value.requests : []))
      .filter(request => matchesFilter(filter, request))
  }

  async clear(): Promise<void> {
    await this.#queryServers(catchUpTimeoutMs)
    this.#writes = new RecentEntries()
    this.#reads = new RecentEntries()
  }

  #queryServers(timeoutMs: number) {
    const { runtime, topology } = this.#cluster
    const servers = topology.machines.flatMap(({ children }) => children.filter(({ actor }) => actor === 'apiserver'))
    return Promise.all(servers.map(({ address }) => runtime.call(address as Ref<ServerProtocol>, timeoutMs, 'open')))
  }
}

const matchesFilter = ({ user, group }: RequestFilter, client: Pick<HistoryEntry, 'user' | 'groups'>): boolean =>
  (user === undefined || user === client.user) && (group === undefined || client.groups.includes(group))

/** A bounded buffer of the most recent entries, in order. */
class RecentEntries {
  /** The sequence number of the last entry that was dropped. */
  lastDropped = 0
  #entries: HistoryEntry[] = []
  #first = 0
  #weight = 0

  add(entry: HistoryEntry): void {
    this.#entries.push(entry)
    this.#weight += weightOf(entry)
    while (this.#weight > entriesMax) {
      const oldest = this.#entries[this.#first++] as HistoryEntry
      this.#weight -= weightOf(oldest)
      this.lastDropped = oldest.sequence
    }
    if (this.#first < this.#entries.length / 8) return
    this.#entries = this.#entries.slice(this.#first)
    this.#first = 0
  }

  after(sequence: number): HistoryEntry[] {
    return this.#entries.slice(
      Math.max(this.#first, this.#entries.findLastIndex(entry => entry.sequence <= sequence) + 1)
    )
  }
}

function weightOf(entry: HistoryEntry): number {
  const isSmall =
    entry.code < 300 && entry.changes.length <= 1 && entry.command === undefined && entry.granted === undefined
  return isSmall ? 1 : Math.ceil(JSON.stringify(entry).length / entryLength)
}

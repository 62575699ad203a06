// Follows a cluster through one run. It reads the changes from the store, and the requests from the API server's
// history.

import type { StoreChangesReply } from '../../../hosts/threads/index.js'
import { callControl, controlSocketPath } from '../../../io/control/node/index.js'
import type { HistoryEntry } from '../../../kubernetes/apiserver/index.js'
import type { ApiObject } from '../../../kubernetes/object/index.js'
import { InvariantChecker, type StoredChange } from '../../../tools/checkers/index.js'
import {
  type CheckOptions,
  changesOf,
  isProgramObject,
  type KubernetesObject,
  type RunningCluster
} from '../../index.js'
import { isBackgroundRequest, qualifiedResourceOf, type RunPhase, type StoreChange } from '../analysis/index.js'
import { deleteIfExists } from './delete-if-exists.js'
import { isInternalFailure } from './internal-failures.js'

/** The state that `reset()` restores. */
export type Baseline = readonly StoredChange<KubernetesObject>[]

/** How much had been recorded when a phase began. */
export interface RecorderPosition {
  readonly operatorRequests: number
  readonly changes: number
}

const responseTimeoutMs = 60_000
const fetchAttemptsMax = 3
const backgroundKeyPattern = /^\/registry\/(leases|events)\//
const leaderAnnotation = 'control-plane.alpha.kubernetes.io/leader'
const reads = ['get', 'list', 'watch']
const switchingProtocols = 101
/** The maximum number of reads recorded per step, because an operator that polls never stops reading. */
const readsMax = 500

/**
 * Retries the read, because a store that is short of CPU can miss its deadline, and a retry is cheaper than repeating
 * the run.
 */
function fetchChanges(cluster: RunningCluster, after?: number, tries = fetchAttemptsMax): Promise<StoreChangesReply> {
  const reply = callControl(
    controlSocketPath(cluster.dataDir),
    { method: 'past', params: { after } },
    responseTimeoutMs
  ) as Promise<StoreChangesReply>
  return reply.catch(error =>
    tries > 1 && isInternalFailure(error) ? fetchChanges(cluster, after, tries - 1) : Promise.reject(error)
  )
}

export const fetchBaseline = async (cluster: RunningCluster): Promise<Baseline> =>
  changesOf(await fetchChanges(cluster))

export class ClusterRecorder {
  /** Tracks all objects, and checks the user's `always` invariants on them. */
  readonly checker: InvariantChecker<KubernetesObject>
  /** All of the operator's requests, including reads. */
  readonly operatorRequests: HistoryEntry[] = []
  /** The writes of all clients. */
  readonly history: HistoryEntry[] = []
  readonly changes: StoreChange[] = []
  /** The Secrets that existed before the run. */
  readonly secrets: readonly ApiObject[]
  /** The operator's own Pods and their owners. They are hidden from comparisons and invariants. */
  readonly programObjects: ApiObject[] = []
  /**
   * The ConfigMaps and Endpoints that older operators use instead of a Lease, by store key. Like Leases, they are not
   * recorded.
   */
  readonly leaderLocks = new Map<string, KubernetesObject>()
  /** The idle time that the run has skipped. */
  skippedMs = 0
  readonly #cluster: RunningCluster
  readonly #group: string
  readonly #stored: Map<string, KubernetesObject | undefined>
  readonly #touched = new Map<string, ApiObject>()
  /** Kubelets write their nodes all the time, so a node counts only once the operator has written it. */
  readonly #writtenNodes = new Set<string>()
  readonly #programKeys = new Set<string>()
  /** The reason of each Warning Event, by its revision. Warnings about conflicts are left out. */
  readonly #warnings = new Map<number | undefined, string>()
  readonly #newRequests: HistoryEntry[] = []
  #sequence = 0

  constructor(
    cluster: RunningCluster,
    group: string,
    baseline: Baseline,
    since: number,
    always: CheckOptions['always'] = {}
  ) {
    this.#cluster = cluster
    this.#group = group
    this.#stored = new Map(baseline.map(({ key, object }) => [key, object]))
    this.secrets = baseline.flatMap(({ object }) => (object?.kind === 'Secret' ? [object] : []))
    this.checker = new InvariantChecker(always)
    this.checker.initialize(this.#withoutProgramObjects(baseline), since)
  }

  /** The clock for measuring waits, which is real time plus the skipped idle time. */
  get nowMs(): number {
    return performance.now() + this.skippedMs
  }

  get revision(): number {
    return this.checker.snapshot.revision
  }

  get position(): RecorderPosition {
    return { operatorRequests: this.operatorRequests.length, changes: this.changes.length }
  }

  /** Catches up with the cluster. */
  async pull(): Promise<void> {
    const entries = await this.#cluster.history({ after: this.#sequence, reads: true })
    this.#sequence = entries.at(-1)?.sequence ?? this.#sequence
    const isOperator = ({ groups }: HistoryEntry): boolean => groups.includes(this.#group)
    for (const entry of entries)
      if (isOperator(entry) && entry.changed && entry.resource === 'nodes') this.#writtenNodes.add(entry.name)
    await this.#pullChanges()
    const locks = [...this.leaderLocks.values()]
    for (const entry of entries) {
      if (isOperator(entry)) this.#newRequests.push(entry)
      if (entry.denied === undefined && locks.some(lock => isRequestFor(entry, lock))) continue
      if (isOperator(entry)) this.operatorRequests.push(entry)
      if (!isRead(entry)) this.history.push(entry)
    }
  }

  async #pullChanges(): Promise<void> {
    const polledMs = this.nowMs
    for (let more = true; more;) {
      const reply = await fetchChanges(this.#cluster, this.revision)
      const all = changesOf({ ...reply, changes: reply.changes.filter(({ key }) => !backgroundKeyPattern.test(key)) })
      const changes = this.#withoutProgramObjects(all)
      this.checker.applyChanges(changes, reply.revision)
      for (const change of changes) this.#recordChange(change, polledMs)
      for (const { revision, object } of changesOf({
        ...reply,
        changes: reply.changes.filter(
          ({ key, object }) => key.startsWith('/registry/events/') && object?.includes('"Warning"')
        )
      }))
        if (object?.type === 'Warning' && !/the object has been modified/.test(object.message ?? object.note))
          this.#warnings.set(revision, object.reason)
      more = reply.more
    }
  }

  since(from: RecorderPosition): Pick<RunPhase, 'requests' | 'changes' | 'commands' | 'warnings' | 'objects'> {
    const operatorRequests = this.operatorRequests.slice(from.operatorRequests)
    return {
      requests: operatorRequests.filter(
        entry => hasFailed(entry) || !(isRead(entry) || isBackgroundRequest(entry) || entry.command !== undefined)
      ),
      commands: operatorRequests.filter(({ command, code }) => command !== undefined && code === switchingProtocols),
      warnings: operatorRequests.flatMap(({ revision }) => this.#warnings.get(revision) ?? []),
      changes: this.changes.slice(from.changes),
      objects: [...this.#touched.values()]
    }
  }

  /** Returns the operator's requests since the last call, including those for its leader lock. */
  takeRequests(): HistoryEntry[] {
    return this.#newRequests.splice(0)
  }

  /** Deletes the leader locks, so that the next process need not wait for them to expire. */
  async freeLeaderLocks(): Promise<void> {
    for (const lock of this.leaderLocks.values()) await deleteIfExists(this.#cluster.client, lock)
  }

  readsSince(from: RecorderPosition): HistoryEntry[] {
    const reads = this.operatorRequests
      .slice(from.operatorRequests)
      .filter(entry => isRead(entry) && entry.verb !== 'watch' && !isBackgroundRequest(entry))
    return reads.slice(0, readsMax)
  }

  /** Returns the resources of the operator's successful requests that match `isWanted`, starting at index `from`. */
  resources(isWanted: (entry: HistoryEntry) => boolean, from = 0): string[] {
    const entries = this.operatorRequests
      .slice(from)
      .filter(entry => entry.code === 200 && !isBackgroundRequest(entry) && isWanted(entry))
    return [...new Set(entries.map(qualifiedResourceOf))]
  }

  /** Recomputes the value only after something new has been recorded. */
  memoize<T>(compute: () => T): () => T {
    let memo: { readonly count: number; readonly value: T } | undefined
    return () => {
      const count = this.history.length + this.changes.length
      if (memo?.count !== count) memo = { count, value: compute() }
      return memo.value
    }
  }

  #withoutProgramObjects(changes: Baseline): Baseline {
    for (const { key, object } of changes)
      if (object !== undefined && isProgramObject(object)) {
        this.#programKeys.add(key)
        if (!this.programObjects.some(({ metadata }) => metadata.uid === object.metadata.uid))
          this.programObjects.push(object)
      }
    return changes.filter(({ key }) => !this.#programKeys.has(key))
  }

  #recordChange({ key, revision, object }: StoredChange<KubernetesObject>, polledMs: number): void {
    const before = this.#stored.get(key)
    this.#stored.set(key, object)
    const last = object ?? before
    if (last === undefined) return
    if (isLeaderLock(last)) return void this.leaderLocks.set(key, last)
    if (last.kind === 'Node' && last.apiVersion === 'v1' && !this.#writtenNodes.has(last.metadata.name ?? '')) return
    if (object === undefined) this.#touched.delete(key)
    else this.#touched.set(key, object)
    const type = object === undefined ? 'deleted' : before === undefined ? 'created' : 'updated'
    this.changes.push({ key, revision, type, object: last, previous: before, polledMs })
  }
}

/** An object that also holds data is more than a lock. */
const isLeaderLock = ({ kind, metadata, data, subsets }: KubernetesObject): boolean =>
  ['ConfigMap', 'Endpoints'].includes(kind) &&
  metadata.annotations?.[leaderAnnotation] !== undefined &&
  (data ?? subsets) === undefined

export const lockResourceOf = ({ kind }: KubernetesObject): string =>
  kind === 'ConfigMap' ? 'configmaps' : 'endpoints'

const isRequestFor = ({ resource, namespace, name }: HistoryEntry, lock: KubernetesObject): boolean =>
  resource === lockResourceOf(lock) && namespace === lock.metadata.namespace && name === lock.metadata.name

const hasFailed = (entry: HistoryEntry): boolean =>
  entry.denied !== undefined || (entry.fault !== undefined && entry.code === 500 && !isBackgroundRequest(entry))

const isRead = ({ verb, command, denied }: HistoryEntry): boolean =>
  reads.includes(verb) && command === undefined && denied === undefined

// Follows the pods and nodes of a run that needs to know its losses, its gaps, or when it has settled. It reads the
// store, and so adds no load to the API.

import { hasTrait } from '../../../faults/index.js'
import type { Node, Pod } from '../../../kubernetes/kinds/index.js'
import { names } from '../../../kubernetes/names/index.js'
import { formatDuration } from '../../../runtime/std/index.js'
import { beforeRunMs, findAwaitedChange, NodeTracker, PodTracker } from '../losses/index.js'
import type { ExperimentApiClient } from './api-client.js'
import { awaitResult, type ExperimentHost, runUntil, sleep, startDeadline, type Task } from './cluster-interface.js'
import type { ConditionResult } from './expected-condition.js'
import { durationMsMax } from './experiment.js'
import { readObjects } from './stored-objects.js'

const readEveryMs = 1_000
/** Kubernetes begins to evict the pods of one lost node in each zone this often. */
const evictionIntervalMs = 10_000

export class ClusterTracker {
  readonly pods = new PodTracker()
  readonly nodes = new NodeTracker()
  readonly #host: ExperimentHost
  readonly #client: ExperimentApiClient
  /** When each fault was injected, by its id. */
  readonly #injectedAtMs = new Map<string, number>()
  #actedMs = 0
  #hasQuotas = false
  #awaited = { text: '', untilMs: Number.NEGATIVE_INFINITY }

  constructor(host: ExperimentHost, client: ExperimentApiClient) {
    this.#host = host
    this.#client = client
  }

  /** Reads the initial state, and returns the task that follows its changes until `isFinished`. */
  *start(isFinished: () => boolean): Task<Task<boolean>> {
    const host = this.#host
    const pods =
      host.followStored?.<Pod>('pods', (pod, isDeleted) => this.pods.record(host.nowMs(), pod, isDeleted)) ??
      (yield* this.#client.listAll<Pod>('pods'))
    this.pods.recordAll(beforeRunMs, pods)
    this.#hasQuotas = ((yield* readObjects(host, this.#client, names.resourceQuotas)) ?? []).length > 0
    yield* this.#read()
    this.noteAction()
    return runUntil(this.#follow(), isFinished)
  }

  /** Call this whenever a step begins or ends to change the cluster. */
  noteAction(): void {
    this.#actedMs = this.#host.nowMs()
  }

  noteFault(id: string, atMs: number): void {
    this.#injectedAtMs.set(id, atMs)
  }

  /** Says what is still to come, or returns undefined if the cluster has settled. It looks once a second at most. */
  findAwaitedChange(): string | undefined {
    const nowMs = this.#host.nowMs()
    if (nowMs < this.#awaited.untilMs) return this.#awaited.text
    const { pods, nodes } = this
    const text = findAwaitedChange({ nowMs, pods, nodes, actedMs: this.#actedMs, hasQuotas: this.#hasQuotas })
    if (text !== undefined) this.#awaited = { text, untilMs: nowMs + readEveryMs }
    return text
  }

  *awaitSettling(withinMs = durationMsMax + evictionIntervalMs * this.nodes.byName.size): Task<ConditionResult> {
    for (const isOver = startDeadline(this.#host, withinMs); ; yield) {
      const awaited = this.findAwaitedChange()
      if (awaited === undefined) return { holds: true, text: '', sinceMs: Math.max(this.pods.changedMs, this.#actedMs) }
      if (isOver()) return { holds: false, text: `after ${formatDuration(withinMs)}, ${awaited}` }
    }
  }

  *#follow(): Task<void> {
    for (;;) {
      yield* sleep(this.#host, readEveryMs)
      yield* this.#read()
      const pods = this.#host.followStored ? undefined : yield* readObjects<Pod>(this.#host, this.#client, names.pods)
      if (pods !== undefined) this.pods.recordAll(this.#host.nowMs(), pods)
    }
  }

  *#read(): Task<void> {
    const nodes = yield* readObjects<Node>(this.#host, this.#client, names.nodes)
    if (nodes === undefined) return
    const { faults } = yield* awaitResult(this.#host.faults())
    const nowMs = this.#host.nowMs()
    // A fault between two sides takes down neither.
    const outages = faults.filter(({ fault }) => hasTrait(fault, 'outage') && fault.targets.length === 1)
    const hits = outages.flatMap(({ id, targets }) =>
      targets.map(target => [target, this.#injectedAtMs.get(id) ?? nowMs] as const)
    )
    this.nodes.record(nowMs, nodes, new Map(hits.reverse()))
  }
}

// Runs a workload's clients during an experiment, and reports what their history shows.

import { formatCount, formatDuration } from '../../../../runtime/std/index.js'
import type { RunClock } from '../../probe/index.js'
import type { ExperimentApiClient } from '../api-client.js'
import { type ExperimentHost, ExperimentRunError, runConcurrently, type Task } from '../cluster-interface.js'
import type { ConditionResult } from '../expected-condition.js'
import type { DataWorkload } from '../experiment.js'
import { type FaultPeriod, SampleRecorder, type TimelineSeries } from '../timeline.js'
import { takeBaseline } from './baseline.js'
import { checkHistory } from './checks/check-history.js'
import type { Server } from './checks/fidelity.js'
import { ClientPods } from './client-pods.js'
import { readFinalState } from './final-read.js'
import { isAcknowledgedWrite, isSuccessful, type Operation, operationLimitMessage, operationsMax } from './history.js'
import { findServers } from './servers.js'
import { batchMs, type WorkloadClient, type WorkloadContext } from './workload-client.js'
import type { WorkloadReport } from './workload-report.js'

const clientsDefaultMin = 3
const batchSizeMax = 500
/** A program that fails at once would otherwise fill the history. */
const failurePauseMs = 100
/**
 * The reads during the run return this many values, and then as many more for each operation. So their cost grows
 * linearly.
 */
const readBudget = { initial: 1_000_000, perOperation: 20 }

export class WorkloadRunner {
  readonly context: WorkloadContext & { readonly pods: ClientPods }
  readonly #findServers: () => Task<Server[]>
  readonly #servers: Server[] = []
  #client: WorkloadClient | undefined
  /** This is set after the final read. */
  #outputWarnings: readonly string[] | undefined
  readonly #acknowledgedByNode = new Map<string, number>()
  #valuesRead = 0

  constructor(host: ExperimentHost, api: ExperimentApiClient, workload: DataWorkload) {
    this.#findServers = () => findServers(host, api)
    this.context = { host, workload, pods: new ClientPods(host, api, workload) }
  }

  *prepare(): Task<void> {
    this.#client = yield* takeBaseline(this.context, yield* this.context.pods.start())
    this.context.pods.isClockFixed = true
    this.#servers.push(...(yield* this.#findServers()))
  }

  /** Runs the clients until `isFinished`, waits for their last operations, and makes the final read. */
  run(isFinished: () => boolean): Task<boolean> {
    return runConcurrently([
      this.#runClients(isFinished),
      this.context.pods.trackReplacements(() => this.#outputWarnings !== undefined)
    ])
  }

  *#runClients(isFinished: () => boolean): Task<boolean> {
    const { workload, pods } = this.context
    const client = this.#client as WorkloadClient
    const count = workload.clients ?? Math.max(clientsDefaultMin, pods.nodes.length)
    const isRunning = (): boolean => !isFinished() && client.history.length < operationsMax
    // A read of a set can take long, so it has a client of its own on each node. A fault could lose what a read of a
    // queue consumes.
    const readers = workload.check === 'set' && !workload.consumes ? pods.nodes.length : 0
    yield* runConcurrently([
      ...Array.from({ length: count }, (_, index) => this.#runWriter(client, index, index / count, isRunning)),
      ...Array.from({ length: readers }, (_, index) =>
        this.#runReader(client, count + index, index / readers, isRunning)
      )
    ])
    while (!isFinished()) yield // The clients stop early at the limit of operations.
    const outputWarnings = yield* readFinalState(this.context, client)
    this.#servers.push(...(yield* this.#findServers()))
    this.#outputWarnings = outputWarnings
    return true
  }

  /** Performs one operation at a time. `phase`, from 0 to 1, spreads the clients over the interval. */
  *#runWriter(client: WorkloadClient, index: number, phase: number, isRunning: () => boolean): Task<boolean> {
    const [{ host }, { everyMs, check, client: program }] = [this.context, this.context.workload]
    const batchSize = program === '' ? 1 : Math.min(batchSizeMax, Math.ceil(batchMs / everyMs))
    const planned: (number | null)[] = []
    for (let dueMs = host.nowMs() + phase * everyMs; isRunning();) {
      if (host.nowMs() < dueMs) {
        yield
        continue
      }
      while (planned.length < batchSize) planned.push(client.values.next(), ...(check === 'register' ? [null] : []))
      const startedMs = host.nowMs()
      const operations = (yield* client.perform(index, planned.slice(0, batchSize))).map(({ operation }) => operation)
      const last = operations.at(-1) as Operation
      client.history.push(...operations)
      this.#acknowledgedByNode.set(
        last.node,
        (this.#acknowledgedByNode.get(last.node) ?? 0) + operations.filter(isAcknowledgedWrite).length
      )
      // A register is read until that succeeds, because a write right after an outage would hide a value that was lost.
      planned.splice(0, operations.length - Number(last.kind === 'read' && !isSuccessful(last)))
      dueMs =
        startedMs + Math.max(operations.length * everyMs, program === '' || isSuccessful(last) ? 1 : failurePauseMs)
    }
    return true
  }

  *#runReader(client: WorkloadClient, index: number, phase: number, isRunning: () => boolean): Task<boolean> {
    const [{ host, workload }, { history }] = [this.context, client]
    for (let dueMs = host.nowMs() + phase * workload.readEveryMs; isRunning(); yield) {
      if (host.nowMs() < dueMs) continue
      dueMs = host.nowMs() + workload.readEveryMs
      if (this.#valuesRead > readBudget.initial + readBudget.perOperation * history.length) continue
      const { operation, printed } = yield* client.read(index)
      this.#valuesRead += printed.written.length
      history.push(operation)
    }
    return true
  }

  /**
   * Waits until `count` more writes are acknowledged on other nodes than `lost`. Throws an `ExperimentRunError` at the
   * limit of operations.
   */
  *awaitWrites(count: number, withinMs: number, lost: readonly string[] = []): Task<ConditionResult> {
    const { host, workload } = this.context
    const total = (): number =>
      this.#acknowledgedByNode.entries().reduce((sum, [node, writes]) => (lost.includes(node) ? sum : sum + writes), 0)
    const before = total()
    for (const deadlineMs = host.nowMs() + withinMs; total() < before + count; yield) {
      if ((this.#client as WorkloadClient).history.length >= operationsMax)
        throw new ExperimentRunError(operationLimitMessage, workload.path)
      if (host.nowMs() >= deadlineMs)
        return { holds: false, text: `only ${total() - before} succeeded within ${formatDuration(withinMs)}` }
    }
    return { holds: true, text: '' }
  }

  /** Returns undefined if the run ended before the final read. */
  check(
    startedMs: number,
    faults: readonly FaultPeriod[],
    clock: RunClock
  ):
    | {
        readonly report: WorkloadReport
        readonly series: readonly TimelineSeries[]
        readonly history: readonly Operation[]
      }
    | undefined {
    if (this.#client === undefined || this.#outputWarnings === undefined) return undefined
    const { workload } = this.context
    const history = this.#client.history.map(operation => ({
      ...operation,
      invokedMs: operation.invokedMs - startedMs,
      returnedMs: operation.returnedMs - startedMs
    }))
    const checked = checkHistory({
      workload,
      history,
      faults,
      servers: this.#servers,
      clock,
      initialReadFailure: this.#client.initialReadFailure
    })
    const report = { ...checked.report, warnings: [...checked.report.warnings, ...this.#outputWarnings] }
    const anomalous = new Set(checked.marked)
    const recorders = { write: new SampleRecorder('Writes'), read: new SampleRecorder('Reads') }
    for (const operation of history) {
      const { kind, node, value, invokedMs, returnedMs, failure, found } = operation
      const anomaly = workload.check === 'set' ? 'lost' : 'nonlinearizable'
      const outcome = anomalous.has(operation) ? anomaly : failure === '' ? 'succeeded' : 'failed'
      recorders[kind].add({
        atMs: invokedMs,
        tookMs: returnedMs - invokedMs,
        outcome,
        detail: `${node}: ${failure || (found ? formatCount(found.written.length, 'value') : (value ?? 'nothing'))}`
      })
    }
    return {
      report,
      history,
      series: [recorders.write.series, recorders.read.series].filter(({ samples }) => samples.length > 0)
    }
  }
}

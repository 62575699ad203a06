// Runs `kabuki sim` and its checkers in a browser worker. The trace hash is the same as in a terminal.

import { Packr } from 'msgpackr/pack'
import { Unpackr } from 'msgpackr/unpack'
import { ObjectRecorder } from '../../../observability/history/cluster/index.js'
import type { TraceRecord } from '../../../runtime/trace/index.js'
import type { FromWorld, SimLink, ToSim, WorkerScope } from '../../../tools/dashboard/playground/index.js'
import {
  isFailing,
  isWorkload,
  readWorkloadFaults,
  runSeedRequest,
  type SeedResponse,
  type WorkloadActors,
  type WorkloadName,
  workloads
} from '../../../tools/sim-command/workloads/index.js'
import { loadClusterActors, machinesOf } from './cluster-actors.js'

const scope = self as unknown as WorkerScope<ToSim, FromWorld>
const batchMax = 5_000
const progressIntervalUs = 5_000_000

async function run({ workload, seed, options }: SimLink['sim']): Promise<void> {
  if (!isWorkload(workload))
    throw new Error(`Unknown workload ${workload}. Choose one of: ${Object.keys(workloads).join(', ')}.`)
  const { forMs, forMsMin } = workloads[workload]
  for (const name of options.faults ?? []) readWorkloadFaults(workloads[workload], name)
  if (options.forMs !== undefined && options.forMs < forMsMin)
    throw new Error(`A run of ${workload} takes at least ${forMsMin} ms.`)
  const sender = new TraceSender(options.forMs ?? forMs)
  const observer = {
    record: sender.record,
    message: new ObjectRecorder(sender.record).handleMessage,
    wantsDetails: true
  }
  const result = runSeedRequest(await loadActorsFor(workload), seed, { workload, options }, { observer })
  const atUs = Math.round(result.virtualMs * 1000)
  for (const { guarantee, excerpt } of result.violations) sender.record({ what: 'verdict', atUs, guarantee, excerpt })
  sender.flush(atUs)
  scope.postMessage({ type: 'over', hash: result.traceHash, text: formatVerdict(result) })
}

function formatVerdict(result: SeedResponse): string {
  const { violations, unknown, traceHash } = result
  if (!isFailing(result)) return `No guarantee was violated. The trace hash is ${traceHash}, the same as in a terminal.`
  return violations.length === 0
    ? `Inconclusive: ${unknown}`
    : `Violation 1 of ${violations.length}: ${violations[0]?.guarantee}`
}

async function loadActorsFor(workload: WorkloadName): Promise<WorkloadActors> {
  const actors = { ...(await loadClusterActors()), wireCopy }
  return workloads[workload].scope === 'store'
    ? { store: { store: actors.store, wireCopy } }
    : { cluster: { ...actors, topology: machinesOf } }
}

class TraceSender {
  readonly #durationMs: number
  #records: TraceRecord[] = []
  #lastProgressUs = 0

  constructor(durationMs: number) {
    this.#durationMs = durationMs
  }

  readonly record = (record: TraceRecord): void => {
    this.#records.push(record)
    const { atUs } = record
    if (this.#records.length >= batchMax) this.flush(atUs)
    if (atUs < this.#lastProgressUs + progressIntervalUs) return
    this.#lastProgressUs = atUs
    const [done, total] = [atUs / 1_000_000, this.#durationMs / 1000].map(seconds => seconds.toFixed(0))
    scope.postMessage({ type: 'statusChanged', text: `Running: ${done} of about ${total} s` })
  }

  flush(nowUs: number): void {
    scope.postMessage({ type: 'batch', records: this.#records, nowUs, branch: 0 })
    this.#records = []
  }
}

// Some seeds serialize the message bodies that cross threads, which changes some values. This is the browser equivalent
// of lib/runtime/threads/links/codec.ts.
const packr = new Packr({ sequential: true })
const unpackr = new Unpackr({ sequential: true, structures: [] })
const wireCopy = (body: unknown): unknown => (unpackr.unpack(packr.pack([body])) as readonly unknown[])[0]

scope.onmessage = ({ data }) => {
  const fail = (error: unknown): void =>
    scope.postMessage({ type: 'failed', reason: error instanceof Error ? error.message : String(error) })
  run(data.sim).catch(fail)
}

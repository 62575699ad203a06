// Runs `kabuki sim` and its checkers in a browser worker. The trace hash is the same as in a terminal.

import { Packr } from 'msgpackr/pack'
import { Unpackr } from 'msgpackr/unpack'
import { ObjectTeller } from '../../dashboard/cluster-history/index.js'
import type { FromWorld, SimLink, ToSim, WorkerScope } from '../../dashboard/playground/index.js'
import type { TraceRecord } from '../../runtime/trace/index.js'
import { type Casts, isFailing, isWorkload, perform, type SeedAnswer, type WorkloadName, workloads } from '../../workloads/index.js'
import { loadCast, machinesOf } from './world-cast.js'

const scope = self as unknown as WorkerScope<ToSim, FromWorld>
const batchMax = 5_000
const tellEveryUs = 5_000_000

async function run({ workload, seed, options }: SimLink['sim']): Promise<void> {
  if (!isWorkload(workload)) throw new Error(`Unknown workload ${workload}. Choose one of: ${Object.keys(workloads).join(', ')}.`)
  const { faults, forMs, forMsMin } = workloads[workload]
  const unknown = options.faults?.filter(name => !faults.includes(name)) ?? []
  if (unknown.length > 0) throw new Error(`Unknown fault for workload ${workload}: ${unknown.join(', ')}.`)
  if (options.forMs !== undefined && options.forMs < forMsMin) throw new Error(`A run of ${workload} takes at least ${forMsMin} ms.`)
  const teller = new Teller(options.forMs ?? forMs)
  const onlooker = { record: teller.record, message: new ObjectTeller(teller.record).message, wantsDetails: true }
  const answer = perform(await castsOf(workload), seed, { workload, options }, { onlooker })
  const atUs = Math.round(answer.virtualMs * 1000)
  for (const { guarantee, excerpt } of answer.violations) teller.record({ what: 'verdict', atUs, guarantee, excerpt })
  teller.flush(atUs)
  scope.postMessage({ type: 'over', hash: answer.traceHash, text: verdictOf(answer) })
}

function verdictOf(answer: SeedAnswer): string {
  const { violations, unknown, traceHash } = answer
  if (!isFailing(answer)) return `No guarantee was violated. The trace hash is ${traceHash}, the same as in a terminal.`
  return violations.length === 0 ? `Inconclusive: ${unknown}` : `Violation 1 of ${violations.length}: ${violations[0]?.guarantee}`
}

async function castsOf(workload: WorkloadName): Promise<Casts> {
  const cast = { ...(await loadCast()), wireCopy }
  return workloads[workload].cast === 'store' ? { store: { store: cast.store, wireCopy } } : { cluster: { ...cast, plan: machinesOf } }
}

class Teller {
  readonly #ofMs: number
  #records: TraceRecord[] = []
  #toldUs = 0

  constructor(ofMs: number) {
    this.#ofMs = ofMs
  }

  readonly record = (record: TraceRecord): void => {
    this.#records.push(record)
    const { atUs } = record
    if (this.#records.length >= batchMax) this.flush(atUs)
    if (atUs < this.#toldUs + tellEveryUs) return
    this.#toldUs = atUs
    const [done, all] = [atUs / 1_000_000, this.#ofMs / 1000].map(seconds => seconds.toFixed(0))
    scope.postMessage({ type: 'told', text: `Running: ${done} of about ${all} s` })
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

// Writes a probe's calls to the trace. Calls with the same result share one record, so that the trace stays small.

import type { Pod } from '../../../kubernetes/kinds/index.js'
import type { CallsRecord, TraceRecord } from '../../../runtime/trace/index.js'
import type { ProbeCallResult } from '../probe/index.js'
import type { ExperimentHost } from './cluster-interface.js'

type Destination = Pick<CallsRecord, 'endpoint' | 'pod' | 'podNode'>

interface Period {
  readonly failure: string
  readonly destination: Destination
  readonly clientNodes: Set<string>
  readonly firstMs: number
  /** The probe's number of successful calls before this period. */
  readonly succeededBefore: number
  lastMs: number
  count: number
  succeeded: number
}

/**
 * A period ends after this many calls with other results. With one bad pod among several, only some of the calls fail.
 */
const otherCallsMax = 10
const nowhere: Destination = { endpoint: '', pod: '', podNode: '' }

const toUs = (ms: number): number => Math.round(1000 * ms)
const proberPrefix = 'root/prober'

/** A trace leaves these out. Each call takes several messages, which would crowd out those of the cluster. */
export const isProberMessage = (record: TraceRecord): boolean =>
  record.what === 'message' && (record.from.startsWith(proberPrefix) || record.to.startsWith(proberPrefix))

export class CallTracer {
  readonly #host: Pick<ExperimentHost, 'nowMs' | 'followStored' | 'trace'>
  readonly #probe: { readonly name: string; readonly everyMs: number }
  /** These keep deleted pods, because a node can still send calls to them. */
  readonly #podsByUid = new Map<string | undefined, Destination>()
  readonly #podsByAddress = new Map<string | undefined, Destination>()
  readonly #openPeriods = new Map<string, Period>()
  #succeeded = 0

  constructor(
    host: Pick<ExperimentHost, 'nowMs' | 'followStored' | 'trace'>,
    probe: { readonly name: string; readonly everyMs: number }
  ) {
    this.#host = host
    this.#probe = probe
    for (const pod of host.followStored?.<Pod>('pods', changed => this.#rememberPod(changed)) ?? [])
      this.#rememberPod(pod)
  }

  /** Adds calls in the order in which they began. `atMs` is on the host's clock. */
  add(atMs: number, result: ProbeCallResult): void {
    for (const [key, { lastMs }] of this.#openPeriods)
      if (atMs - lastMs > otherCallsMax * this.#probe.everyMs) this.#close(key)
    const failure = result.isAnswered ? '' : result.why || 'no reason is known'
    const destination = result.isAnswered ? nowhere : this.#destinationOf(result)
    const key = JSON.stringify([failure, destination.endpoint, destination.pod])
    const period = this.#openPeriods.get(key) ?? this.#open(key, atMs, failure, destination)
    period.lastMs = atMs
    period.count++
    if (result.isAnswered) return void this.#succeeded++
    period.succeeded = this.#succeeded - period.succeededBefore
    if (result.node !== undefined) period.clientNodes.add(result.node)
  }

  /** Call this after the last call. */
  flush(): void {
    for (const key of this.#openPeriods.keys()) this.#close(key)
  }

  #open(key: string, atMs: number, failure: string, destination: Destination): Period {
    const counts = { count: 0, succeeded: 0, succeededBefore: this.#succeeded }
    const period = { failure, destination, clientNodes: new Set<string>(), firstMs: atMs, lastMs: atMs, ...counts }
    this.#openPeriods.set(key, period)
    return period
  }

  #close(key: string): void {
    const { failure, destination, clientNodes, firstMs, lastMs, count, succeeded } = this.#openPeriods.get(
      key
    ) as Period
    this.#openPeriods.delete(key)
    this.#host.trace?.({
      what: 'calls',
      atUs: toUs(this.#host.nowMs()),
      probe: this.#probe.name,
      sinceUs: toUs(firstMs),
      untilUs: toUs(lastMs + this.#probe.everyMs),
      count,
      failure,
      succeeded,
      clientNodes: [...clientNodes].sort(),
      ...destination
    })
  }

  #destinationOf({ refusal, endpoint }: ProbeCallResult): Destination {
    return (
      this.#podsByUid.get(refusal?.uid) ?? this.#podsByAddress.get(endpoint) ?? { ...nowhere, endpoint: endpoint ?? '' }
    )
  }

  /** An address belongs to the pod that got it last, even if an earlier owner changes afterwards. */
  #rememberPod({ metadata, spec, status }: Pod): void {
    const endpoint = status?.podIP
    if (!endpoint || this.#podsByUid.get(metadata.uid)?.endpoint === endpoint) return
    const destination = { endpoint, pod: `${metadata.namespace}/${metadata.name}`, podNode: spec?.nodeName ?? '' }
    this.#podsByUid.set(metadata.uid, destination)
    // Several pods can share their node's address.
    if (spec?.hostNetwork !== true) this.#podsByAddress.set(endpoint, destination)
  }
}

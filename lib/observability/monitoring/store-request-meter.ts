// Measures the requests that a store member serves, as the gRPC calls that etcd would have served for them.
//
// A request is timed from its arrival in the mailbox until its response leaves, so the time includes waiting for the
// disk. What members forward to each other is not counted again.

import { grpcCodeName } from '../../io/grpc/index.js'
import type { Failure, MeteredMessage } from '../../runtime/actor/index.js'
import {
  CounterVector,
  counterFamily,
  getOwn,
  HistogramVector,
  histogramFamily,
  type MetricFamily,
  type MetricLabels
} from '../../runtime/std/index.js'
import { grpcStatusOf } from '../../store/etcd/index.js'

interface GrpcMethod {
  readonly labels: MetricLabels
  /** Whether the request is a proposal for the log. */
  readonly isWrite: boolean
}

interface OpenRequest {
  readonly method: GrpcMethod
  readonly startMs: number
  readonly deadlineMs: number
}

const methodOf = (service: string, method: string, isWrite: boolean): GrpcMethod => ({
  labels: { grpc_method: method, grpc_service: `etcdserverpb.${service}`, grpc_type: 'unary' },
  isWrite
})

const methodsByMessage: Readonly<Record<string, GrpcMethod>> = {
  range: methodOf('KV', 'Range', false),
  revision: methodOf('KV', 'Range', false),
  txn: methodOf('KV', 'Txn', true),
  compact: methodOf('KV', 'Compact', true),
  grantLease: methodOf('Lease', 'LeaseGrant', true),
  revokeLease: methodOf('Lease', 'LeaseRevoke', true),
  lease: methodOf('Lease', 'LeaseTimeToLive', false),
  leases: methodOf('Lease', 'LeaseLeases', false)
}

/** These series start at 0, as in etcd, so that a rate includes the first failure. */
const usualCodes = ['OK', 'Canceled', 'DeadlineExceeded', 'ResourceExhausted', 'Unavailable']
/** A proposal that ends with one of these codes was dropped or timed out. Other codes are results. */
const proposalFailureCodes = ['Canceled', 'DeadlineExceeded', 'Unavailable']
/** The default buckets of Prometheus's Go client, which etcd uses with `--metrics extensive`. */
const boundsSeconds = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10]
const openRequestsMax = 200_000
/** A client's timer starts before its request arrives, so its cancellation can arrive this much before the deadline. */
const deadlineSlackMs = 100

function codeOf(failure: Failure): string {
  // The store's own rejection for a full quota has no entry in the gateway's table, because etcd's clients never get
  // it.
  const name =
    grpcCodeName(grpcStatusOf(failure.code === 'over quota' ? { ...failure, code: 'no space' } : failure).code) ??
    'unknown'
  return name.charAt(0).toUpperCase() + name.slice(1)
}

export class StoreRequestMeter {
  readonly #clock: { readonly nowMs: number }
  /** The requests without a response, by their caller, its incarnation and their ID. */
  readonly #open = new Map<string, OpenRequest>()
  readonly #started = new CounterVector()
  readonly #handled = new CounterVector()
  readonly #durations = new HistogramVector(boundsSeconds)
  #failedProposals = 0

  constructor(clock: { readonly nowMs: number }) {
    this.#clock = clock
    for (const { labels } of Object.values(methodsByMessage)) {
      this.#started.add(labels, 0)
      for (const code of usualCodes) this.#handled.add({ grpc_code: code, ...labels }, 0)
    }
  }

  arrived({ kind, type, from, incarnation, id, count: timeoutMs }: MeteredMessage): void {
    if (kind === 'cancel') return this.#cancel(`${from} ${incarnation} ${id}`)
    const method = kind === 'ask' ? getOwn(methodsByMessage, type) : undefined
    if (method === undefined || from.endsWith('/store') || this.#open.size >= openRequestsMax) return
    const startMs = this.#clock.nowMs
    this.#started.add(method.labels)
    this.#open.set(`${from} ${incarnation} ${id}`, { method, startMs, deadlineMs: startMs + timeoutMs })
  }

  sent({ kind, to, incarnation, id, body }: MeteredMessage): void {
    if (kind === 'answer') this.#end(`${to} ${incarnation} ${id}`, 'OK')
    else if (kind === 'failure') this.#end(`${to} ${incarnation} ${id}`, codeOf(body as Failure))
  }

  /** Ends the requests whose deadline has passed. A client that is dead or cut off cannot cancel them. */
  expire(): void {
    const { nowMs } = this.#clock
    for (const [key, { deadlineMs }] of this.#open) if (deadlineMs <= nowMs) this.#end(key, 'DeadlineExceeded')
  }

  families(): MetricFamily[] {
    return [
      counterFamily('grpc_server_started_total', 'Requests that have arrived.', this.#started.samples()),
      counterFamily('grpc_server_handled_total', 'Requests that have ended, by their result.', this.#handled.samples()),
      histogramFamily('grpc_server_handling_seconds', 'How long requests took.', this.#durations.samples()),
      counterFamily('etcd_server_proposals_failed_total', 'Writes that were dropped or timed out.', [
        { labels: {}, value: this.#failedProposals }
      ])
    ]
  }

  #cancel(key: string): void {
    const request = this.#open.get(key)
    if (request !== undefined)
      this.#end(key, this.#clock.nowMs >= request.deadlineMs - deadlineSlackMs ? 'DeadlineExceeded' : 'Canceled')
  }

  #end(key: string, code: string): void {
    const request = this.#open.get(key)
    if (request === undefined) return
    const { labels, isWrite } = request.method
    this.#open.delete(key)
    this.#handled.add({ grpc_code: code, ...labels })
    this.#durations.observe(labels, this.#clock.nowMs - request.startMs)
    if (isWrite && proposalFailureCodes.includes(code)) this.#failedProposals++
  }
}

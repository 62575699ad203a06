// Gives a store member the endpoint of etcd's `--listen-metrics-urls`, as kubeadm configures it: plain HTTP on
// loopback, without authentication, with only the metrics and the health checks.

import { type HttpRequest, httpPort } from '../../io/http/index.js'
import type { MetricsArgs } from '../../kubernetes/topology/index.js'
import { type ActorMeter, ask, type Flow, type MeteredMessage, type Ref } from '../../runtime/actor/index.js'
import {
  counterFamily,
  DurationHistogram,
  exponentialBounds,
  gaugeFamily,
  histogramFamily,
  type MetricFamily
} from '../../runtime/std/index.js'
import { grpcStatusOf, memberIdOf } from '../../store/etcd/index.js'
import {
  type Member,
  type MemberConfig,
  quotaBytesDefault,
  type StoreMemberProtocol
} from '../../store/member/index.js'
import {
  Endpoint,
  type EndpointResponse,
  endpointHandlers,
  listenForScrapes,
  metricsResponse,
  parseTarget
} from './endpoint.js'
import { type AnyContext, type Extensible, extendActor } from './extend-actor.js'
import { type PeerProbe, type PeerProbeProtocol, PeerProber } from './peer-prober.js'
import { serveStoreHealth } from './store-health.js'
import { StoreRequestMeter } from './store-request-meter.js'

interface StoreState {
  readonly config: MemberConfig
  /** This is undefined during recovery, and after the member was removed. */
  readonly member: Member | undefined
}

const probeEveryMs = 1_000
const readTimeoutMs = 7_000 // This is etcd's request timeout with its default election timeout.

export const monitoredStore = <S extends StoreState>(store: Extensible<S>): Extensible<S, MetricsArgs> =>
  extendActor<MetricsArgs, S, StoreMonitor>(store, {
    ports: [httpPort],
    init(ctx, state, { metrics }) {
      if (metrics !== undefined) {
        ctx.run(listenForScrapes(ctx, metrics.firstPort))
        ctx.timer('probe', 'monotonic', probeEveryMs)
      }
      return new StoreMonitor(ctx, state)
    },
    on: {
      ...endpointHandlers,
      probe: (ctx, monitor, probe: PeerProbe) => monitor.handleProbe(ctx.from, probe),
      probed: () => undefined // The prober has seen the reply when it arrived.
    },
    timers: {
      probe(ctx, monitor) {
        ctx.timer('probe', 'monotonic', probeEveryMs)
        monitor.requests.expire()
        monitor.probePeers()
      }
    },
    settled: monitor => monitor.observeLeader(),
    meter: monitor => monitor,
    scrape(monitor) {
      monitor.requests.expire()
      return monitor.families()
    }
  })

class StoreMonitor implements ActorMeter {
  readonly endpoint: Endpoint
  readonly requests: StoreRequestMeter
  readonly #ctx: AnyContext
  readonly #state: StoreState
  readonly #prober: PeerProber
  readonly #syncs = new DurationHistogram(exponentialBounds(0.001, 2, 14))
  #saveStartMs = 0
  #leader: string | null = null
  #leaderChanges = 0

  constructor(ctx: AnyContext, state: StoreState) {
    this.#ctx = ctx
    this.#state = state
    this.endpoint = new Endpoint(ctx, request => this.#serve(request))
    this.#prober = new PeerProber(ctx, peer => this.#idOf(peer))
    this.requests = new StoreRequestMeter(ctx)
  }

  arrived(message: MeteredMessage): void {
    this.requests.arrived(message)
    this.#prober.arrived(message)
  }

  sent(message: MeteredMessage): void {
    this.requests.sent(message)
  }

  saveStarted(): void {
    this.#saveStartMs = this.#ctx.nowMs
  }

  saveEnded(): void {
    this.#syncs.observe(this.#ctx.nowMs - this.#saveStartMs)
  }

  /** As in etcd, a leader counts as new if the member knew another one or none before. */
  observeLeader(): void {
    const leader = this.#state.member?.raft.leader ?? null
    if (leader !== null && leader !== this.#leader) this.#leaderChanges++
    this.#leader = leader
  }

  probePeers(): void {
    const { voters = [], learners = [] } = this.#state.member?.raft.membership ?? {}
    const peers = [...voters, ...learners].filter(peer => peer !== this.#ctx.self)
    const probe = this.#prober.startRound(peers)
    for (const peer of peers) this.#ctx.tell(peer as Ref<PeerProbeProtocol>, 'probe', { ...probe })
  }

  /**
   * A member that is still starting does not reply, because the probe has waited for its thread and not for the
   * network.
   */
  handleProbe(peer: string, probe: PeerProbe): void {
    if (this.#state.member !== undefined)
      this.#ctx.tell(peer as Ref<PeerProbeProtocol>, 'probed', this.#prober.replyTo(probe))
  }

  #idOf(address: string): string {
    return memberIdOf(this.#state.config.clusterId, address).toString(16)
  }

  *#serve({ path: target }: HttpRequest): Flow<EndpointResponse> {
    if (parseTarget(target).path === '/metrics')
      return metricsResponse([...this.families(), ...this.#prober.families()])
    return yield* serveStoreHealth(
      { status: this.#state.member?.status.current(this.#ctx), read: () => this.#read() },
      target
    )
  }

  *#read(): Flow<string | undefined> {
    const read = yield* ask(this.#ctx.self as Ref<StoreMemberProtocol>, readTimeoutMs, 'revision')
    return read.ok ? undefined : grpcStatusOf(read.error).text
  }

  /** These leave out the metrics of the probes, which only a member with an endpoint sends. */
  families(): MetricFamily[] {
    const { config, member } = this.#state
    const status = member?.status.current(this.#ctx)
    // A recovering member has no value for what is in its log or its keyspace.
    const single = (value: number | boolean | undefined) =>
      value === undefined ? [] : [{ labels: {}, value: Number(value) }]
    const id = { labels: { server_id: this.#idOf(this.#ctx.self) }, value: 1 }
    return [
      gaugeFamily('etcd_server_id', 'The ID of this member; always 1.', [id]),
      gaugeFamily(
        'etcd_server_has_leader',
        'Whether this member knows a leader.',
        single((status?.leader ?? null) !== null)
      ),
      gaugeFamily('etcd_server_is_leader', 'Whether this member leads.', single(member?.raft.isLeader === true)),
      gaugeFamily('etcd_server_is_learner', 'Whether this member is a learner.', single(status?.isLearner)),
      counterFamily(
        'etcd_server_leader_changes_seen_total',
        'New leaders that this member has seen.',
        single(this.#leaderChanges)
      ),
      gaugeFamily(
        'etcd_server_proposals_committed_total',
        'The index of the last committed log entry.',
        single(status?.raftIndex)
      ),
      gaugeFamily(
        'etcd_server_proposals_applied_total',
        'The index of the last applied log entry.',
        single(status?.appliedIndex)
      ),
      gaugeFamily(
        'etcd_server_proposals_pending',
        'Writes that wait to be committed.',
        single(member?.proposals.pendingCount)
      ),
      gaugeFamily(
        'etcd_server_quota_backend_bytes',
        'How much the store may hold.',
        single(config.quotaBytes ?? quotaBytesDefault)
      ),
      gaugeFamily(
        'etcd_mvcc_db_total_size_in_bytes',
        'The size of all keys with their history.',
        single(status?.dbBytes)
      ),
      gaugeFamily(
        'etcd_mvcc_db_total_size_in_use_in_bytes',
        'The part of that size that is in use.',
        single(status?.dbBytesInUse)
      ),
      gaugeFamily('etcd_debugging_mvcc_current_revision', 'The current revision.', single(status?.revision)),
      gaugeFamily(
        'etcd_debugging_mvcc_compact_revision',
        'The revision of the last compaction.',
        single(status?.compactRevision)
      ),
      histogramFamily(
        'etcd_disk_wal_fsync_duration_seconds',
        'How long it took to write and sync the log.',
        this.#syncs.samples({})
      ),
      ...this.requests.families()
    ]
  }
}

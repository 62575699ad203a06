// Tracks which of a store's apiservers are alive, so that the Service `kubernetes` routes to exactly those
// (upstream's lease reconciler, pkg/controlplane/reconcilers/lease.go).
//
// Each server periodically rewrites its own key. Upstream lets etcd expire the key. Our storage interface has no
// leases, so a server deletes any key that is older than the lease duration by its own clock. Clocks of different
// servers are never compared. Only time during which the store responded counts, so a store outage removes no server.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import type { StoreKeyValue, StoreOp, StoreRangeResponse } from '../../../store/storage/index.js'
import type { LoopbackClient } from '../context/loopback.js'
import type { Storage } from '../storage/storage-dependencies.js'
import { prefixEnd } from '../storage/watch-cache/watch-cache.js'
import { updateDnsReadiness } from './cluster-dns.js'
import { reconcileEndpoints } from './kubernetes-endpoints.js'

interface ServerEndpoint {
  readonly address: string
  readonly port: number
}

/**
 * The prefix differs from `masterleases`, because a kube-apiserver that later uses this etcd would treat a key that
 * never expires as a live server.
 */
const prefix = '/registry/apiserver-leases/'
/** The duration and the interval are upstream's. */
const leaseDurationMs = 15_000
const renewEveryMs = 10_000
/** A renewal that takes longer than this counts as an outage of the store. One silent member costs it 10 s. */
const renewTimeoutMs = 15_000

const keyOf = ({ address, port }: ServerEndpoint): string => prefix + joinHostPort(address, port)

export class ServerLeases {
  readonly #storage: Storage
  readonly #send: LoopbackClient
  readonly #endpoint: ServerEndpoint
  readonly #key: string
  readonly #replicas: readonly string[] | undefined
  /** Since when the store has responded to every renewal. */
  #respondingSinceMs: number | undefined
  /** How late the last wait ended. If this clock jumped, the other servers had no time to renew. */
  #excusedMs = 0

  /**
   * If all servers are in this process, `replicas` has their addresses. Other leases are then left over from an earlier
   * start.
   */
  constructor(storage: Storage, send: LoopbackClient, endpoint: ServerEndpoint, replicas?: readonly string[]) {
    this.#replicas = replicas
    this.#storage = storage
    this.#send = send
    this.#endpoint = endpoint
    this.#key = keyOf(endpoint)
  }

  /** Call this after a first `renew`. */
  *renewPeriodically(): Flow<void> {
    const { ctx } = this.#storage
    for (let startMs = ctx.nowMs; ;) {
      const dueMs = Math.max(ctx.nowMs, startMs + renewEveryMs)
      yield* sleep('monotonic', dueMs - ctx.nowMs)
      startMs = ctx.nowMs
      this.#excusedMs = startMs - dueMs
      yield* this.renew()
    }
  }

  /** Returns false if the store does not respond. */
  renew(): Flow<boolean> {
    return this.#updateAndReconcile({
      type: 'put',
      key: this.#key,
      value: new TextEncoder().encode(JSON.stringify(this.#endpoint))
    })
  }

  /** Deletes this server's lease. The last server stays in the Endpoints. */
  release(): Flow<boolean> {
    return this.#updateAndReconcile({ type: 'delete', key: this.#key })
  }

  /**
   * Writes or deletes this server's lease, reads all leases, and updates the Endpoints and the DNS servers' readiness
   * to match.
   */
  *#updateAndReconcile(change: StoreOp): Flow<boolean> {
    const { ctx, ages } = this.#storage
    const sentMs = ctx.nowMs
    const read = yield* this.#updateAndList(change)
    if (read === undefined) {
      this.#respondingSinceMs = undefined
      return false
    }
    ages?.observe(read.revision, ctx.clusterMs)
    this.#respondingSinceMs ??= ctx.nowMs
    const ageMsMax = sentMs - this.#respondingSinceMs
    const expired = read.kvs.filter(lease => this.#isLeftOver(lease.key) || this.#isExpired(lease, sentMs, ageMsMax))
    const liveLeases = read.kvs.filter(lease => !expired.includes(lease))
    const { addresses, port } = endpointsOf(liveLeases)
    if (addresses.length > 0) yield* reconcileEndpoints(this.#storage, this.#send, addresses, port)
    const machines = liveLeases.flatMap(parseLease).map(({ address }) => address)
    yield* updateDnsReadiness(this.#storage, this.#send, machines)
    for (const lease of expired) yield* this.#delete(lease)
    return true
  }

  /**
   * Like upstream, this takes a read, a write and a list. Each round thus meets all of three members, and a silent one
   * delays only the first round.
   */
  *#updateAndList(change: StoreOp): Flow<StoreRangeResponse | undefined> {
    const { ctx, store } = this.#storage
    const deadlineMs = ctx.nowMs + renewTimeoutMs
    if (!(yield* store.revision(deadlineMs, prefix)).ok) return undefined
    const txn = { compares: [], success: [change], failure: [], mayUseReserve: true }
    if (!(yield* store.txn(txn, deadlineMs, true)).outcome.ok) return undefined
    const listed = yield* store.range({ key: prefix, end: prefixEnd(prefix) }, deadlineMs)
    return listed.ok ? listed.value : undefined
  }

  #isLeftOver(key: string): boolean {
    return this.#replicas?.every(address => key !== keyOf({ address, port: this.#endpoint.port })) ?? false
  }

  #isExpired({ modRevision }: StoreKeyValue, atMs: number, ageMsMax: number): boolean {
    const ageMs = Math.min(this.#storage.cache.ages.ageMs(modRevision, atMs), ageMsMax)
    return ageMs - this.#excusedMs >= leaseDurationMs
  }

  /** Deletes another server's lease, unless it has been renewed in the meantime. */
  *#delete({ key, modRevision }: StoreKeyValue): Flow<void> {
    const { ctx, store } = this.#storage
    const compares = [{ key, target: 'mod', result: 'equal', operand: modRevision } as const]
    yield* store.txn({ compares, success: [{ type: 'delete', key }], failure: [] }, ctx.nowMs + renewTimeoutMs, true)
    ctx.log('the lease of an apiserver ran out', { server: key.slice(prefix.length) })
  }
}

/**
 * An EndpointSlice has one port for all addresses, so we use that of the oldest lease. Servers on other ports are left
 * out until one of them is the oldest.
 */
function endpointsOf(leases: readonly StoreKeyValue[]): {
  readonly addresses: readonly string[]
  readonly port: number
} {
  const endpoints = leases.toSorted((a, b) => a.createRevision - b.createRevision).flatMap(parseLease)
  const port = endpoints[0]?.port ?? 0
  return { addresses: endpoints.flatMap(server => (server.port === port ? server.address : [])).sort(), port }
}

/** Returns an empty list if the value is not a lease written by kabuki. */
function parseLease({ value }: StoreKeyValue): ServerEndpoint[] {
  try {
    const { address, port } = JSON.parse(new TextDecoder().decode(value)) as ServerEndpoint
    return typeof address === 'string' && Number.isInteger(port) ? [{ address, port }] : []
  } catch {
    return []
  }
}

// Tracks which of a store's apiservers are alive, so that the Service `kubernetes` routes to exactly those
// (upstream's lease reconciler, pkg/controlplane/reconcilers/lease.go).
//
// Each server periodically rewrites its own key. Upstream lets etcd expire the key. Our storage interface has no
// leases, so a server deletes any key that it has seen unchanged for the whole lease duration. Clocks of different
// servers are never compared. Only time during which the store responded counts, so a store outage removes no server.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import type { StoreKeyValue, StoreOp } from '../../../store/storage/index.js'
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
const leaseDurationMs = 15_000 // Upstream uses the same duration.
const renewEveryMs = 3_000
const renewTimeoutMs = 3_000

const keyOf = ({ address, port }: ServerEndpoint): string => prefix + joinHostPort(address, port)

export class ServerLeases {
  readonly #storage: Storage
  readonly #send: LoopbackClient
  readonly #endpoint: ServerEndpoint
  readonly #key: string
  readonly #replicas: readonly string[] | undefined
  /** The revision of each key, and the time at which we first saw that revision. */
  #seen = new Map<string, { readonly revision: number; readonly sinceMs: number }>()
  /** How late the last wait ended. If this clock jumped or was advanced, the other servers had no time to renew. */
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
    for (;;) {
      const dueMs = ctx.nowMs + renewEveryMs
      yield* sleep('monotonic', renewEveryMs)
      this.#excusedMs = ctx.nowMs - dueMs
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
    const { ctx, store, ages } = this.#storage
    const success: StoreOp[] = [change, { type: 'range', key: prefix, end: prefixEnd(prefix) }]
    const { outcome } = yield* store.txn(
      { compares: [], success, failure: [], mayUseReserve: true },
      ctx.nowMs + renewTimeoutMs,
      true
    )
    const read = outcome.ok ? outcome.value.results[1] : undefined
    if (!outcome.ok || read?.type !== 'range') {
      this.#seen.clear()
      return false
    }
    ages?.observe(outcome.value.revision, ctx.clusterMs)
    const liveLeases = yield* this.#removeExpired(read.kvs)
    const { addresses, port } = endpointsOf(liveLeases)
    if (addresses.length > 0) yield* reconcileEndpoints(this.#storage, this.#send, addresses, port)
    const machines = liveLeases.flatMap(parseLease).map(({ address }) => address)
    yield* updateDnsReadiness(this.#storage, this.#send, machines)
    return true
  }

  #isLeftOver(key: string): boolean {
    return this.#replicas?.every(address => key !== keyOf({ address, port: this.#endpoint.port })) ?? false
  }

  /** Deletes the expired leases and returns the others. */
  *#removeExpired(leases: readonly StoreKeyValue[]): Flow<StoreKeyValue[]> {
    const { ctx, store } = this.#storage
    const { nowMs } = ctx
    const before = this.#seen
    this.#seen = new Map()
    const liveLeases: StoreKeyValue[] = []
    for (const lease of leases) {
      const { key, modRevision: revision } = lease
      const previous = before.get(key)
      const sinceMs = previous?.revision === revision ? previous.sinceMs : nowMs
      this.#seen.set(key, { revision, sinceMs })
      if (nowMs - sinceMs - this.#excusedMs >= leaseDurationMs || this.#isLeftOver(key)) {
        const compares = [{ key, target: 'mod', result: 'equal', operand: revision } as const]
        yield* store.txn(
          { compares, success: [{ type: 'delete', key }], failure: [] },
          ctx.nowMs + renewTimeoutMs,
          true
        )
        ctx.log('the lease of an apiserver ran out', { server: key.slice(prefix.length) })
      } else liveLeases.push(lease)
    }
    return liveLeases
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

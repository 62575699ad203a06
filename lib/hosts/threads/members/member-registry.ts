// Reads and writes the cluster's record (`PREFIX/kabuki/cluster`) and the presence of running members
// (`PREFIX/kabuki/running/N`).
//
// Every change compares and writes the record, so a decision takes effect only if no member has joined or left since,
// apart from expired leases.

import { setTimeout as sleep } from 'node:timers/promises'
import { type EtcdRangeResponse, type EtcdTxnResponse, etcdMethods } from '../../../store/etcd-storage/index.js'
import type { EtcdClient } from './etcd-client.js'
import { type ClusterRecord, type MembershipState, parseClusterRecord } from './membership-record-and-join-rules.js'
import { hasProcessExited, type MemberPresence } from './presence-lease.js'

export interface MembershipSnapshot extends MembershipState {
  /** The record's revision, or 0 if there is no record. */
  readonly revision: number
  /** The lease ID of each running member, by member number. */
  readonly leases: ReadonlyMap<number, number>
}

/** The longest time for which a presence key outlives its process. */
export const leaseSeconds = 10
const pollIntervalMs = 250
/** A lease that neither expires nor is seen to be renewed within this time counts as held. */
const watchMsMax = 3_000 * leaseSeconds
const leaseMethod = (name: string): string => `/etcdserverpb.Lease/Lease${name}`
const [encoder, decoder] = [new TextEncoder(), new TextDecoder()]

export class MemberRegistry {
  readonly #etcd: EtcdClient
  readonly #keyPrefix: string
  readonly #etcdLocation: string

  constructor(etcd: EtcdClient, etcdLocation: string) {
    this.#etcd = etcd
    this.#keyPrefix = etcd.prefix.toEtcd('/registry/kabuki') as string
    this.#etcdLocation = etcdLocation
  }

  /**
   * Reads the record and the running members. If `own` is given, local processes that are known to have exited are left
   * out. Throws an error with advice for the user.
   */
  async read(own?: MemberPresence, timeoutMs?: number): Promise<MembershipSnapshot> {
    const range = { key: `${this.#keyPrefix}/`, rangeEnd: `${this.#keyPrefix}0` }
    const { kvs } = await this.#etcd.call<EtcdRangeResponse>(etcdMethods.range, range, timeoutMs)
    const stored = kvs.find(({ key }) => key === `${this.#keyPrefix}/cluster`)
    const record = stored && parseClusterRecord(decoder.decode(stored.value))
    if (typeof record === 'string') throw this.createError(record)
    const leases = new Map<number, number>()
    for (const { number } of record?.members ?? []) {
      const present = kvs.find(({ key }) => key === this.#presenceKey(number))
      if (present && !(own && hasProcessExited(JSON.parse(decoder.decode(present.value)), own)))
        leases.set(number, present.lease)
    }
    return { record, revision: stored?.modRevision ?? 0, leases, running: new Set(leases.keys()) }
  }

  /** Writes the record. Returns false if it has changed since it was read. */
  async write(
    { revision }: MembershipSnapshot,
    record: ClusterRecord,
    present?: { number: number; presence: MemberPresence; lease: number }
  ): Promise<boolean> {
    const put = (key: string, value: object, lease = 0) => ({
      requestPut: { key, value: encoder.encode(JSON.stringify(value)), lease }
    })
    const key = `${this.#keyPrefix}/cluster`
    const success = [
      put(key, record),
      ...(present ? [put(this.#presenceKey(present.number), present.presence, present.lease)] : [])
    ]
    const compare = [{ key, target: 2, result: 0, modRevision: revision }] // Target 2 is MOD, and result 0 is EQUAL.
    return (await this.#etcd.call<EtcdTxnResponse>(etcdMethods.txn, { compare, success })).succeeded
  }

  /** Grants a lease. We choose the ID, because the IDs that etcd generates are too large for a JavaScript number. */
  async grant(): Promise<number> {
    const lease = 1 + Math.floor(Math.random() * 2 ** 52)
    await this.#etcd.call(leaseMethod('Grant'), { TTL: leaseSeconds, ID: lease }).catch((error: Error) => {
      // If the lease exists, an earlier attempt created it and its response was lost.
      if (!error.message.endsWith('lease already exists')) throw error
    })
    return lease
  }

  /** Returns false if the lease has expired. */
  async renew(lease: number): Promise<boolean> {
    return (await this.#etcd.call<{ TTL: number }>(leaseMethod('KeepAlive'), { ID: lease })).TTL > 0
  }

  async revoke(lease: number, timeoutMs: number): Promise<void> {
    await this.#etcd.call(leaseMethod('Revoke'), { ID: lease }, timeoutMs)
  }

  /** Polls a lease until it is renewed (true) or expires (false). */
  async isHeld(lease: number, signal?: AbortSignal): Promise<boolean> {
    let lowestTtl = Number.POSITIVE_INFINITY
    for (
      const untilMs = performance.now() + watchMsMax;
      performance.now() < untilMs;
      await sleep(pollIntervalMs, undefined, { signal })
    ) {
      const { TTL, grantedTTL } = await this.#etcd.call<{ TTL: number; grantedTTL: number }>(
        leaseMethod('TimeToLive'),
        { ID: lease }
      )
      if (grantedTTL <= 0) return false
      if (TTL > lowestTtl) return true
      lowestTtl = TTL
    }
    return true
  }

  createError(reason: string): Error {
    return new Error(`etcd at ${this.#etcdLocation}: ${reason}`)
  }

  #presenceKey(number: number): string {
    return `${this.#keyPrefix}/running/${number}`
  }
}

// Maintains this process's membership in a cluster on an external etcd, from before its first write until it stops.
//
// A rejected start writes nothing. No two processes hold the same member number. A process that was cut off or paused,
// and has lost its number, learns that within one heartbeat of reaching etcd again.

import { setTimeout as sleep } from 'node:timers/promises'
import type { MemberLine } from '../../../kubernetes/health/index.js'
import type { ClusterConfig } from '../../../kubernetes/topology/index.js'
import type { EtcdStorageArgs } from '../../../store/etcd-storage/index.js'
import { type ClusterOptions, describeExternalEtcd } from '../cluster-options.js'
import { type ClusterFacts, readFacts, writeFacts } from '../data-dir.js'
import type { ClusterCredentials } from '../pki/credentials.js'
import { candidateOf, type MemberStartup, sharedSettingsOf } from './describe-joining-process.js'
import { EtcdClient } from './etcd-client.js'
import { leaseSeconds, MemberRegistry, type MembershipSnapshot } from './member-registry.js'
import {
  admitMember,
  type ClusterRecord,
  clockMovedReason,
  describeMember,
  type JoinResult,
  otherMembers,
  recordFormat
} from './membership-record-and-join-rules.js'
import { type MemberPresence, ownPresence } from './presence-lease.js'
import {
  digestOf,
  keyDigest,
  loadStoredKeys,
  type MemberKeys,
  readCaDigest,
  readKeys,
  storeKeys
} from './shared-cluster-keys.js'

const heartbeatIntervalMs = 2_000
/** The timeout for each etcd endpoint when listing the members or stopping. */
const shortTimeoutMs = 500
/** Attempts per change. Each conflict means that another member has succeeded. */
const triesMax = 32
const retryMs = 250

export class Membership {
  /** This process's member number. It is 0 until the process has joined. */
  number = 0
  /** The cluster configuration, including any encryption settings from the keys file. */
  readonly shape: ClusterConfig
  readonly #etcd: EtcdClient
  readonly #registry: MemberRegistry
  readonly #abortController = new AbortController()
  #startup: MemberStartup
  #dataDir: string | undefined
  #lease = 0
  #lastSnapshot: MembershipSnapshot | undefined
  #joined:
    | { readonly credentials: ClusterCredentials; readonly presence: MemberPresence; readonly cluster: string }
    | undefined

  private constructor(etcd: EtcdStorageArgs, shape: ClusterConfig, options: ClusterOptions) {
    const { dataDir, memberKeys, port = 0 } = options
    const providedKeys = memberKeys === undefined ? undefined : readKeys(memberKeys)
    const ownCaDigest = dataDir === undefined ? '' : readCaDigest(dataDir)
    if (providedKeys !== undefined && ownCaDigest !== '' && ownCaDigest !== keyDigest(providedKeys.authority.certPem))
      throw new Error(`${dataDir} holds a cluster with a different CA than ${memberKeys}: choose a new --data-dir`)
    const keys = providedKeys ?? (dataDir === undefined ? undefined : loadStoredKeys(dataDir))
    const encryption = shape.settings.encryption ?? keys?.encryption
    this.shape = encryption === undefined ? shape : { ...shape, settings: { ...shape.settings, encryption } }
    const facts = dataDir === undefined ? undefined : readFacts(dataDir)
    this.#startup = {
      shape: this.shape,
      options,
      facts,
      keys,
      authority: keys === undefined ? ownCaDigest : keyDigest(keys.authority.certPem),
      port
    }
    this.#dataDir = dataDir
    this.#etcd = new EtcdClient(etcd)
    this.#registry = new MemberRegistry(this.#etcd, describeExternalEtcd(shape))
  }

  /**
   * Checks that this process may join, without writing to disk or etcd. If it may not, this throws an error with advice
   * for the user.
   */
  static async prepareJoin(
    etcd: EtcdStorageArgs,
    shape: ClusterConfig,
    options: ClusterOptions,
    signal: AbortSignal
  ): Promise<Membership> {
    const membership = new Membership(etcd, shape, options)
    signal.addEventListener('abort', () => membership.#abortController.abort())
    try {
      await membership.#etcd.open(signal, options.onProgress)
      await membership.#withRetries(() => membership.#checkAdmission())
      return membership
    } catch (error) {
      await membership.leave()
      throw error
    }
  }

  get keys(): MemberKeys | undefined {
    return this.#startup.keys
  }

  /**
   * An ID for this member's holder identities in Leases, or undefined if the cluster's keys were never exported.
   *
   * It depends only on the machine and the data directory, which only one process can use at a time. A process that
   * restarts after a crash therefore does not wait for its own Leases to expire.
   */
  get startId(): string | undefined {
    const { machine, directory } = ownPresence(this.#dataDir)
    return this.keys && digestOf(`${machine} ${directory}`).slice(0, 8)
  }

  /**
   * Claims a member number, and returns the data directory's metadata with the cluster ID added. Throws an error with
   * advice for the user.
   */
  async join(
    dataDir: string,
    facts: ClusterFacts,
    port: number,
    credentials: ClusterCredentials
  ): Promise<ClusterFacts> {
    this.#dataDir = dataDir
    this.#startup = {
      ...this.#startup,
      facts,
      port,
      authority: keyDigest(credentials.pki?.caPem ?? credentials.rootCaPem)
    }
    // Write the ID to disk first, so that after a crash the directory still matches its entry in the cluster record.
    writeFacts(dataDir, facts)
    if (this.keys !== undefined) storeKeys(dataDir, this.keys)
    const presence = ownPresence(dataDir)
    const { record, number } = await this.#withRetries(async () => {
      const { reading, ...admitted } = await this.#checkAdmission()
      return (await this.#writePresence(reading, admitted, presence)) ? admitted : undefined
    })
    this.number = number
    this.#joined = { credentials, presence, cluster: record.id }
    return this.#updateFacts({
      memberOf: record.id,
      ...((this.#startup.options.timeScale ?? 1) !== 1 && { isClockMoved: true })
    })
  }

  /**
   * Renews this member's presence until `leave` is called. If the process loses its membership, this resolves with the
   * reason.
   */
  async keepAlive(): Promise<string | undefined> {
    const { signal } = this.#abortController
    while (!signal.aborted) {
      const lossReason = await sleep(heartbeatIntervalMs, undefined, { signal, ref: false })
        .then(() => this.#heartbeat())
        .catch(() => undefined) // The API server's storage already reports problems with etcd.
      if (lossReason !== undefined && !signal.aborted) return lossReason
    }
    return undefined
  }

  async leave(): Promise<void> {
    this.#abortController.abort()
    // If this fails, the lease expires by itself.
    if (this.#lease !== 0) await this.#registry.revoke(this.#lease, shortTimeoutMs).catch(() => undefined)
    this.#etcd.close()
  }

  /** Lists the members. If etcd does not respond, this returns the last known list. */
  async list(): Promise<readonly MemberLine[]> {
    const fresh = await this.#read(shortTimeoutMs).catch(() => undefined)
    const { record, running } = fresh ?? (this.#lastSnapshot as MembershipSnapshot)
    return (record?.members ?? []).map(({ number, host, address, port }) => ({
      number,
      host,
      ...(address !== undefined && { address }),
      api: `https://${address ?? '127.0.0.1'}:${port}`,
      state:
        number === this.number ? 'running' : fresh === undefined ? 'unknown' : running.has(number) ? 'running' : 'down',
      isSelf: number === this.number
    }))
  }

  /** Returns the keys that another kabuki process needs to join. After this call, no process can join without them. */
  async exportKeys(): Promise<MemberKeys> {
    const { credentials, cluster } = this.#joined as { credentials: ClusterCredentials; cluster: string }
    const { pki, signingKeyPem } = credentials
    if (pki === undefined) throw new Error('this cluster has no CA of its own')
    const keys = {
      format: recordFormat,
      cluster,
      authority: pki.authority,
      frontProxyAuthority: pki.frontProxyAuthority,
      signingKeyPem
    }
    await this.#updateRecord(({ record }) => {
      const { aloneBecause } = candidateOf(this.#startup)
      if (aloneBecause !== undefined) throw new Error(`this cluster cannot have a second member: ${aloneBecause}`)
      if (this.keys === undefined) storeKeys(this.#dataDir as string, keys)
      this.#startup = { ...this.#startup, keys: this.keys ?? keys }
      return record.isShared ? undefined : { ...record, isShared: true, settings: sharedSettingsOf(this.#startup) }
    })
    const { encryption } = this.shape.settings
    // Omit an encryption file that is reloaded at run time, because its keys may have changed.
    return { ...keys, encryption: encryption?.file === undefined ? encryption : undefined }
  }

  /**
   * Removes a member. `clean` deletes the objects that it leaves behind. While that runs, the member cannot start and
   * its number is not reused.
   */
  async remove(number: number, clean: () => Promise<void>): Promise<void> {
    if (number === this.number)
      throw new Error(`this is member ${number}: stop it, and remove it through another member`)
    await this.#updateRecord(async ({ record, leases }) => {
      const member = record.members.find(other => other.number === number)
      if (member === undefined) throw new Error(`there is no member ${number}: \`kabuki member list\` lists them`)
      const lease = leases.get(number)
      if (lease !== undefined && (await this.#registry.isHeld(lease)))
        throw new Error(`${describeMember(member)} is running: stop it first`)
      return {
        ...record,
        members: record.members.map(other => (other === member ? { ...other, isRemoved: true } : other))
      }
    })
    await clean()
    await this.#updateRecord(({ record }) => ({
      ...record,
      members: record.members.filter(other => other.number !== number || other.isRemoved !== true)
    }))
  }

  /** Throws if the cluster has other members. `reason` explains what is not possible in that case. */
  async requireSingleMember(reason: string): Promise<void> {
    if (this.keys !== undefined) this.#checkSingleMember(await this.#read(), reason)
  }

  /**
   * Must be called before the clock is moved. It prevents new members from joining, and throws if there already are
   * other members.
   */
  async recordClockChange(): Promise<void> {
    // No process can join a cluster whose keys were never exported, so its clock can be moved even while etcd is down.
    if (this.keys !== undefined && this.#startup.facts?.isClockMoved !== true)
      await this.#updateRecord(reading => {
        this.#checkSingleMember(reading, "each uses its machine's clock, which kabuki does not advance or scale")
        return { ...reading.record, aloneBecause: clockMovedReason }
      })
    this.#updateFacts({ isClockMoved: true })
  }

  #updateFacts(updates: Partial<ClusterFacts>): ClusterFacts {
    const facts = { ...(this.#startup.facts as ClusterFacts), ...updates }
    this.#startup = { ...this.#startup, facts }
    return facts
  }

  #checkSingleMember(reading: MembershipSnapshot, reason: string): void {
    const others = otherMembers(reading, this.#startup.facts?.id ?? '')
    if (others.length > 0) throw new Error(`this cluster has ${others.length + 1} members: ${reason}`)
  }

  async #read(timeoutMs?: number): Promise<MembershipSnapshot> {
    this.#lastSnapshot = await this.#registry.read(undefined, timeoutMs)
    return this.#lastSnapshot
  }

  /** Reads the cluster record and checks that this process may join. Throws an error with advice for the user. */
  async #checkAdmission(): Promise<JoinResult & { readonly reading: MembershipSnapshot }> {
    const reading = await this.#registry.read(ownPresence(this.#dataDir))
    const admitted = await this.#decideAdmission(reading, this.#startup.options.onProgress)
    if (typeof admitted === 'string') throw this.#registry.createError(admitted)
    return { ...admitted, reading }
  }

  /**
   * Decides whether this process may join. If only a running member prevents it, that member may have just died, so
   * this waits to see whether its lease expires.
   */
  async #decideAdmission(
    { record, leases }: MembershipSnapshot,
    onProgress?: (step: string) => void
  ): Promise<JoinResult | string> {
    const candidate = candidateOf(this.#startup)
    const running = new Set([...leases].flatMap(([number, lease]) => (lease === this.#lease ? [] : [number])))
    const admitted = admitMember({ record, running }, candidate)
    if (typeof admitted !== 'string' || typeof admitMember({ record, running: new Set() }, candidate) === 'string')
      return admitted
    onProgress?.(`waiting up to ${leaseSeconds} s to see whether the member recorded in etcd is still running`)
    const watched = [...running].map(async number => {
      if (!(await this.#registry.isHeld(leases.get(number) as number, this.#abortController.signal)))
        running.delete(number)
    })
    await Promise.all(watched)
    return admitMember({ record, running }, candidate)
  }

  async #writePresence(
    reading: MembershipSnapshot,
    { record, number }: JoinResult,
    presence: MemberPresence
  ): Promise<boolean> {
    if (this.#lease === 0 || !(await this.#registry.renew(this.#lease))) this.#lease = await this.#registry.grant()
    this.#lastSnapshot = { ...reading, record }
    return this.#registry.write(reading, record, { number, presence, lease: this.#lease })
  }

  /** Renews the lease. Returns the reason if this process has lost its membership. */
  async #heartbeat(): Promise<string | undefined> {
    const { presence, cluster } = this.#joined as { presence: MemberPresence; cluster: string }
    await this.#registry.renew(this.#lease)
    const reading = await this.#read()
    const { record, leases } = reading
    // If etcd was replaced, the storage layer rejects it and tells the user what to do.
    if (record?.id !== cluster || leases.get(this.number) === this.#lease) return undefined
    const admitted = await this.#decideAdmission(reading)
    if (typeof admitted === 'string') return admitted
    if (admitted.number !== this.number) return `its number, ${this.number}, was given to another member`
    if (!this.#abortController.signal.aborted) await this.#writePresence(reading, admitted, presence)
    return undefined
  }

  /** Updates the cluster record. `change` returns undefined to leave it unchanged. */
  async #updateRecord(
    change: (
      reading: MembershipSnapshot & { readonly record: ClusterRecord }
    ) => ClusterRecord | undefined | Promise<ClusterRecord>
  ): Promise<void> {
    await this.#withRetries(async () => {
      const reading = await this.#read()
      const { record } = reading
      if (record === undefined || record.id !== this.#joined?.cluster)
        throw this.#registry.createError('the record of this cluster is gone: stop it, and start it again')
      const changed = await change({ ...reading, record })
      if (changed !== undefined && !(await this.#registry.write(reading, changed))) return undefined
      this.#lastSnapshot = { ...reading, record: changed ?? record }
      return true
    })
  }

  /**
   * Retries `attempt` after a conflict, which it signals by returning undefined, and after a transient error such as an
   * etcd election.
   */
  async #withRetries<V>(attempt: () => Promise<V | undefined>): Promise<V> {
    const untilMs = performance.now() + leaseSeconds * 1000
    for (let tries = 0; tries < triesMax; tries++) {
      const value = await attempt().catch((error: Error & { isPassing?: boolean }) => {
        if (error.isPassing !== true || performance.now() > untilMs || tries === triesMax - 1) throw error
        return sleep(retryMs, undefined, { signal: this.#abortController.signal })
      })
      if (value !== undefined) return value
    }
    throw this.#registry.createError('the record of the cluster keeps changing: try again')
  }
}

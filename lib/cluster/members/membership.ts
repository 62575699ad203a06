// Maintains this process's membership in a cluster on an external etcd, from before its first write until it stops.
//
// A rejected start writes nothing. No two processes hold the same member number. A process that was cut off or paused, and has lost its
// number, learns that within one heartbeat of reaching etcd again.

import { setTimeout as sleep } from 'node:timers/promises'
import type { MemberLine } from '../../kubernetes/health/index.js'
import type { EtcdStorageArgs } from '../../store/etcd-storage/index.js'
import type { ClusterShape } from '../../topology/index.js'
import { type ClusterOptions, keptInOf } from '../cluster-options.js'
import { type ClusterFacts, readFacts, writeFacts } from '../data-dir.js'
import type { Credentials } from '../pki/credentials.js'
import { candidateOf, type Start, settingsOf } from './candidate.js'
import { EtcdClient } from './etcd-client.js'
import { authorityIn, digestOf, keepKeys, keptKeys, keyDigest, type MemberKeys, readKeys } from './keys.js'
import { ownPresence, type Presence } from './presence.js'
import { type Admitted, admit, type ClusterRecord, clockWasMoved, othersOf, recordFormat, titleOf } from './record.js'
import { leaseSeconds, type Reading, Register } from './register.js'

const beatMs = 2_000
/** The timeout for each etcd endpoint when listing the members or stopping. */
const hurryMs = 500
/** Attempts per change. Each conflict means that another member has succeeded. */
const triesMax = 32
const retryMs = 250

export class Membership {
  /** This process's member number. It is 0 until the process has joined. */
  number = 0
  /** The cluster configuration, including any encryption settings from the keys file. */
  readonly shape: ClusterShape
  readonly #etcd: EtcdClient
  readonly #register: Register
  readonly #ending = new AbortController()
  #start: Start
  #dataDir: string | undefined
  #lease = 0
  #last: Reading | undefined
  #entered: { readonly credentials: Credentials; readonly presence: Presence; readonly cluster: string } | undefined

  private constructor(etcd: EtcdStorageArgs, shape: ClusterShape, options: ClusterOptions) {
    const { dataDir, memberKeys, port = 0 } = options
    const handed = memberKeys === undefined ? undefined : readKeys(memberKeys)
    const own = dataDir === undefined ? '' : authorityIn(dataDir)
    if (handed !== undefined && own !== '' && own !== keyDigest(handed.authority.certPem))
      throw new Error(`${dataDir} holds a cluster with a different CA than ${memberKeys}: choose a new --data-dir`)
    const keys = handed ?? (dataDir === undefined ? undefined : keptKeys(dataDir))
    const encryption = shape.settings.encryption ?? keys?.encryption
    this.shape = encryption === undefined ? shape : { ...shape, settings: { ...shape.settings, encryption } }
    const facts = dataDir === undefined ? undefined : readFacts(dataDir)
    this.#start = { shape: this.shape, options, facts, keys, authority: keys === undefined ? own : keyDigest(keys.authority.certPem), port }
    this.#dataDir = dataDir
    this.#etcd = new EtcdClient(etcd)
    this.#register = new Register(this.#etcd, keptInOf(shape))
  }

  /**
   * Checks that this process may join, without writing to disk or etcd. If it may not, this throws an error with advice
   * for the user.
   */
  static async apply(etcd: EtcdStorageArgs, shape: ClusterShape, options: ClusterOptions, signal: AbortSignal): Promise<Membership> {
    const membership = new Membership(etcd, shape, options)
    signal.addEventListener('abort', () => membership.#ending.abort())
    try {
      await membership.#etcd.open(signal, options.onProgress)
      await membership.#retried(() => membership.#admitted())
      return membership
    } catch (error) {
      await membership.leave()
      throw error
    }
  }

  get keys(): MemberKeys | undefined {
    return this.#start.keys
  }

  /**
   * An ID for this member's holder identities in Leases, or undefined if the cluster has one member.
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
  async enter(dataDir: string, facts: ClusterFacts, port: number, credentials: Credentials): Promise<ClusterFacts> {
    this.#dataDir = dataDir
    this.#start = { ...this.#start, facts, port, authority: keyDigest(credentials.pki?.caPem ?? credentials.rootCaPem) }
    // Write the ID to disk first, so that after a crash the directory still matches its entry in the cluster record.
    writeFacts(dataDir, facts)
    if (this.keys !== undefined) keepKeys(dataDir, this.keys)
    const presence = ownPresence(dataDir)
    const { record, number } = await this.#retried(async () => {
      const { reading, ...admitted } = await this.#admitted()
      return (await this.#present(reading, admitted, presence)) ? admitted : undefined
    })
    this.number = number
    this.#entered = { credentials, presence, cluster: record.id }
    return this.#note({ memberOf: record.id, ...((this.#start.options.timeScale ?? 1) !== 1 && { isClockMoved: true }) })
  }

  /** Renews this member's presence until `leave` is called. If the process loses its membership, this resolves with the reason. */
  async stay(): Promise<string | undefined> {
    const { signal } = this.#ending
    while (!signal.aborted) {
      const lost = await sleep(beatMs, undefined, { signal, ref: false })
        .then(() => this.#beat())
        .catch(() => undefined) // The API server's storage already reports problems with etcd.
      if (lost !== undefined && !signal.aborted) return lost
    }
    return undefined
  }

  async leave(): Promise<void> {
    this.#ending.abort()
    // If this fails, the lease expires by itself.
    if (this.#lease !== 0) await this.#register.revoke(this.#lease, hurryMs).catch(() => undefined)
    this.#etcd.close()
  }

  /** Lists the members. If etcd does not respond, this returns the last known list. */
  async list(): Promise<readonly MemberLine[]> {
    const fresh = await this.#read(hurryMs).catch(() => undefined)
    const { record, running } = fresh ?? (this.#last as Reading)
    return (record?.members ?? []).map(({ number, host, address, port }) => ({
      number,
      host,
      ...(address !== undefined && { address }),
      api: `https://${address ?? '127.0.0.1'}:${port}`,
      state: number === this.number ? 'running' : fresh === undefined ? 'unknown' : running.has(number) ? 'running' : 'down',
      isSelf: number === this.number
    }))
  }

  /** Returns the keys that another kabuki process needs to join. After this call, no process can join without them. */
  async handOver(): Promise<MemberKeys> {
    const { credentials, cluster } = this.#entered as { credentials: Credentials; cluster: string }
    const { pki, signingKeyPem } = credentials
    if (pki === undefined) throw new Error('this cluster has no CA of its own')
    const keys = { format: recordFormat, cluster, authority: pki.authority, frontProxyAuthority: pki.frontProxyAuthority, signingKeyPem }
    await this.#change(({ record }) => {
      const { aloneBecause } = candidateOf(this.#start)
      if (aloneBecause !== undefined) throw new Error(`this cluster cannot have a second member: ${aloneBecause}`)
      if (this.keys === undefined) keepKeys(this.#dataDir as string, keys)
      this.#start = { ...this.#start, keys: this.keys ?? keys }
      return record.isShared ? undefined : { ...record, isShared: true, settings: settingsOf(this.#start) }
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
    if (number === this.number) throw new Error(`this is member ${number}: stop it, and remove it through another member`)
    await this.#change(async ({ record, leases }) => {
      const member = record.members.find(one => one.number === number)
      if (member === undefined) throw new Error(`there is no member ${number}: \`kabuki member list\` lists them`)
      const lease = leases.get(number)
      if (lease !== undefined && (await this.#register.isHeld(lease))) throw new Error(`${titleOf(member)} is running: stop it first`)
      return { ...record, members: record.members.map(one => (one === member ? { ...one, isRemoved: true } : one)) }
    })
    await clean()
    await this.#change(({ record }) => ({
      ...record,
      members: record.members.filter(one => one.number !== number || one.isRemoved !== true)
    }))
  }

  /** Throws if the cluster has other members. `why` explains what is not possible in that case. */
  async refuseUnlessAlone(why: string): Promise<void> {
    if (this.keys !== undefined) this.#checkAlone(await this.#read(), why)
  }

  /** Must be called before the clock is moved. It prevents new members from joining, and throws if there already are other members. */
  async moveClock(): Promise<void> {
    // No process can join a cluster whose keys were never exported, so its clock can be moved even while etcd is down.
    if (this.keys !== undefined && this.#start.facts?.isClockMoved !== true)
      await this.#change(reading => {
        this.#checkAlone(reading, "each uses its machine's clock, which kabuki does not advance or scale")
        return { ...reading.record, aloneBecause: clockWasMoved }
      })
    this.#note({ isClockMoved: true })
  }

  #note(news: Partial<ClusterFacts>): ClusterFacts {
    const facts = { ...(this.#start.facts as ClusterFacts), ...news }
    this.#start = { ...this.#start, facts }
    return facts
  }

  #checkAlone(reading: Reading, why: string): void {
    const others = othersOf(reading, this.#start.facts?.id ?? '')
    if (others.length > 0) throw new Error(`this cluster has ${others.length + 1} members: ${why}`)
  }

  async #read(timeoutMs?: number): Promise<Reading> {
    this.#last = await this.#register.read(undefined, timeoutMs)
    return this.#last
  }

  /** Reads the cluster record and checks that this process may join. Throws an error with advice for the user. */
  async #admitted(): Promise<Admitted & { readonly reading: Reading }> {
    const reading = await this.#register.read(ownPresence(this.#dataDir))
    const admitted = await this.#judged(reading, this.#start.options.onProgress)
    if (typeof admitted === 'string') throw this.#register.refusal(admitted)
    return { ...admitted, reading }
  }

  /**
   * Decides whether this process may join. If only a running member prevents it, that member may have just died, so
   * this waits to see whether its lease expires.
   */
  async #judged({ record, leases }: Reading, tell?: (step: string) => void): Promise<Admitted | string> {
    const candidate = candidateOf(this.#start)
    const running = new Set([...leases].flatMap(([number, lease]) => (lease === this.#lease ? [] : [number])))
    const admitted = admit({ record, running }, candidate)
    if (typeof admitted !== 'string' || typeof admit({ record, running: new Set() }, candidate) === 'string') return admitted
    tell?.(`waiting up to ${leaseSeconds} s to see whether the member recorded in etcd is still running`)
    const watched = [...running].map(async number => {
      if (!(await this.#register.isHeld(leases.get(number) as number, this.#ending.signal))) running.delete(number)
    })
    await Promise.all(watched)
    return admit({ record, running }, candidate)
  }

  async #present(reading: Reading, { record, number }: Admitted, presence: Presence): Promise<boolean> {
    if (this.#lease === 0 || !(await this.#register.renew(this.#lease))) this.#lease = await this.#register.grant()
    this.#last = { ...reading, record }
    return this.#register.write(reading, record, { number, presence, lease: this.#lease })
  }

  /** Renews the lease. Returns the reason if this process has lost its membership. */
  async #beat(): Promise<string | undefined> {
    const { presence, cluster } = this.#entered as { presence: Presence; cluster: string }
    await this.#register.renew(this.#lease)
    const reading = await this.#read()
    const { record, leases } = reading
    // If etcd was replaced, the storage layer rejects it and tells the user what to do.
    if (record?.id !== cluster || leases.get(this.number) === this.#lease) return undefined
    const admitted = await this.#judged(reading)
    if (typeof admitted === 'string') return admitted
    if (admitted.number !== this.number) return `its number, ${this.number}, was given to another member`
    if (!this.#ending.signal.aborted) await this.#present(reading, admitted, presence)
    return undefined
  }

  /** Updates the cluster record. `change` returns undefined to leave it unchanged. */
  async #change(
    change: (reading: Reading & { readonly record: ClusterRecord }) => ClusterRecord | undefined | Promise<ClusterRecord>
  ): Promise<void> {
    await this.#retried(async () => {
      const reading = await this.#read()
      const { record } = reading
      if (record === undefined || record.id !== this.#entered?.cluster)
        throw this.#register.refusal('the record of this cluster is gone: stop it, and start it again')
      const changed = await change({ ...reading, record })
      if (changed !== undefined && !(await this.#register.write(reading, changed))) return undefined
      this.#last = { ...reading, record: changed ?? record }
      return true
    })
  }

  /**
   * Retries `attempt` after a conflict, which it signals by returning undefined, and after a transient error such as an
   * etcd election.
   */
  async #retried<V>(attempt: () => Promise<V | undefined>): Promise<V> {
    const untilMs = performance.now() + leaseSeconds * 1000
    for (let tries = 0; tries < triesMax; tries++) {
      const value = await attempt().catch((error: Error & { isPassing?: boolean }) => {
        if (error.isPassing !== true || performance.now() > untilMs || tries === triesMax - 1) throw error
        return sleep(retryMs, undefined, { signal: this.#ending.signal })
      })
      if (value !== undefined) return value
    }
    throw this.#register.refusal('the record of the cluster keeps changing: try again')
  }
}

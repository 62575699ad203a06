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
/** Nobody waits longer for a member of etcd to list the members, or to stop. */
const hurryMs = 500
/** Attempts per change. Each conflict means that another member has succeeded. */
const triesMax = 32
const retryMs = 250

export class Membership {
  /** 0 until it has entered. */
  number = 0
  /** With the encryption that came with the keys. */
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

  /** Only reads, here and in etcd. Throws an Error that says what to do, if this kabuki would not get in. */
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
   * For its identities in Leases. It stays while machine and data directory do, which one process at a time can have: so a start after a crash
   * does not wait for its own Leases. Undefined: the cluster has one member.
   */
  get startId(): string | undefined {
    const { machine, directory } = ownPresence(this.#dataDir)
    return this.keys && digestOf(`${machine} ${directory}`).slice(0, 8)
  }

  /** Takes a number, and answers the facts of the directory with that in them. Throws an Error that says what to do. */
  async enter(dataDir: string, facts: ClusterFacts, port: number, credentials: Credentials): Promise<ClusterFacts> {
    this.#dataDir = dataDir
    this.#start = { ...this.#start, facts, port, authority: keyDigest(credentials.pki?.caPem ?? credentials.rootCaPem) }
    // First: after a crash it must be known by the id that the record has.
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

  /** Renews its presence until it leaves. Resolves with the reason if it is a member no more. */
  async stay(): Promise<string | undefined> {
    const { signal } = this.#ending
    while (!signal.aborted) {
      const lost = await sleep(beatMs, undefined, { signal, ref: false })
        .then(() => this.#beat())
        .catch(() => undefined) // The storage says what is wrong with etcd.
      if (lost !== undefined && !signal.aborted) return lost
    }
    return undefined
  }

  async leave(): Promise<void> {
    this.#ending.abort()
    if (this.#lease !== 0) await this.#register.revoke(this.#lease, hurryMs).catch(() => undefined) // Then it runs out.
    this.#etcd.close()
  }

  /** While etcd does not answer: as they were last seen. */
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

  /** What another kabuki needs to join. From now on nobody gets in without it. */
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
    // A file that is read again may have other keys by now.
    return { ...keys, encryption: encryption?.file === undefined ? encryption : undefined }
  }

  /** `clean` deletes what the member leaves behind. Meanwhile it cannot start, and nobody gets its number. */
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

  /** Throws an Error if the cluster has other members. `why` says what cannot be done then. */
  async refuseUnlessAlone(why: string): Promise<void> {
    if (this.keys !== undefined) this.#checkAlone(await this.#read(), why)
  }

  /** To be called before the clock is moved: nobody joins from then on. Throws an Error if somebody has. */
  async moveClock(): Promise<void> {
    // Nobody joins a cluster whose keys were never handed over, so its clock moves while etcd is down, too.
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

  /** Throws an Error that says what to do. */
  async #admitted(): Promise<Admitted & { readonly reading: Reading }> {
    const reading = await this.#register.read(ownPresence(this.#dataDir))
    const admitted = await this.#judged(reading, this.#start.options.onProgress)
    if (typeof admitted === 'string') throw this.#register.refusal(admitted)
    return { ...admitted, reading }
  }

  /** Where a presence stands in the way, it may be of a process that has just died: that is waited for. */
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

  /** Answers why it is a member no more, if so. */
  async #beat(): Promise<string | undefined> {
    const { presence, cluster } = this.#entered as { presence: Presence; cluster: string }
    await this.#register.renew(this.#lease)
    const reading = await this.#read()
    const { record, leases } = reading
    // An etcd that was replaced is refused by the storage, with advice.
    if (record?.id !== cluster || leases.get(this.number) === this.#lease) return undefined
    const admitted = await this.#judged(reading)
    if (typeof admitted === 'string') return admitted
    if (admitted.number !== this.number) return `its number, ${this.number}, was given to another member`
    if (!this.#ending.signal.aborted) await this.#present(reading, admitted, presence)
    return undefined
  }

  /** `change` answers undefined to leave the record as it is. */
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

  /** `attempt` answers undefined after a conflict. An election in etcd is waited for. */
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

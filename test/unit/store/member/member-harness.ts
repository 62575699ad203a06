// A test harness that runs one store member in isolation. A test delivers messages to the member and inspects its
// effects. By default, the fake disk replies immediately.

import { type StoreArgs, store } from '../../../../actors/store.js'
import { Cell, type Effect, type Envelope } from '../../../../lib/runtime/actor/index.js'
import { seededRandom } from '../../../../lib/runtime/std/index.js'
import { encodeSnapshot } from '../../../../lib/store/member/index.js'
import { Mvcc } from '../../../../lib/store/mvcc/index.js'
import { initialMembership, type Membership, type Message } from '../../../../lib/store/raft/index.js'
import type { StoreOp } from '../../../../lib/store/storage/index.js'

export const self = 'control-0/store'
export const peers = ['control-1/store', 'control-2/store'] as const
const tickMs = 25

/** An in-memory disk. Pass it to a new harness to simulate a restart of the member. */
export class FakeDisk {
  segments: { sequence: number; bytes: Uint8Array }[] = []
  files = new Map<string, Uint8Array>()
  readonly uncommittedFiles = new Map<string, Uint8Array>()
  readonly calls: string[] = []
  full = false
  reservedBytes = 0
  slow = false // If true, an append to a file only completes on the next tick.
  /** The number of bytes in use in each buffer that backs a segment. */
  readonly #usedBytes = new WeakMap<ArrayBuffer, number>()

  save(bytes: Uint8Array, segment: number): void {
    if (this.full && bytes.length > this.reservedBytes) throw new Error('no space left on device')
    this.reservedBytes = Math.max(0, this.reservedBytes - bytes.length)
    let last = this.segments.at(-1)
    if (last === undefined || segment > last.sequence) {
      last = { sequence: Math.max(1, segment), bytes: new Uint8Array(0) }
      this.segments.push(last)
    }
    last.bytes = this.#append(last.bytes, bytes)
  }

  /**
   * Appends in place if possible, because some segments get tens of thousands of saves. Copies of a disk share buffers,
   * so the bytes are copied if another disk has already appended to the buffer.
   */
  #append(before: Uint8Array, bytes: Uint8Array): Uint8Array {
    const length = before.length + bytes.length
    let buffer = before.buffer as ArrayBuffer
    if (this.#usedBytes.get(buffer) !== before.length || length > buffer.byteLength) {
      buffer = new ArrayBuffer(2 * length)
      new Uint8Array(buffer).set(before)
    }
    new Uint8Array(buffer).set(bytes, before.length)
    this.#usedBytes.set(buffer, length)
    return new Uint8Array(buffer, 0, length)
  }

  handleRequest(type: string, body: any): unknown {
    this.calls.push(type)
    switch (type) {
      case 'recover':
        return {
          segments: this.segments.map(({ sequence, bytes }) => ({ sequence, length: bytes.length })),
          files: this.#listFiles()
        }
      case 'readSegment':
        return this.segments.find(({ sequence }) => sequence === body.sequence)?.bytes.slice() ?? null
      case 'repair': {
        const last = this.segments.at(-1)
        if (last !== undefined) last.bytes = last.bytes.slice(0, body.length)
        return undefined
      }
      case 'rotate':
        this.segments.push({ sequence: (this.segments.at(-1)?.sequence ?? 0) + 1, bytes: new Uint8Array(0) })
        return { sequence: this.segments.at(-1)?.sequence }
      case 'release':
        this.segments = this.segments.filter(({ sequence }) => sequence >= body.before)
        return undefined
      case 'writeFile':
        return void this.files.set(body.name, body.bytes)
      case 'reserve':
        if (!this.full) this.reservedBytes = Math.max(this.reservedBytes, body.bytes)
        return { bytes: Math.min(this.reservedBytes, body.bytes) }
      case 'beginFile':
        return void this.uncommittedFiles.set(body.name, new Uint8Array(0))
      case 'appendFile':
        return void this.uncommittedFiles.set(
          body.name,
          Buffer.concat([this.uncommittedFiles.get(body.name) as Uint8Array, body.bytes])
        )
      case 'commitFile':
        this.files.set(body.name, this.uncommittedFiles.get(body.name) as Uint8Array)
        return void this.uncommittedFiles.delete(body.name)
      case 'abandonFile':
        return void this.uncommittedFiles.delete(body.name)
      case 'readPart': {
        const file = this.files.get(body.name)
        return file === undefined
          ? null
          : { bytes: file.slice(body.offset, body.offset + body.length), fileBytes: file.length }
      }
      case 'readFile':
        return this.files.get(body.name) ?? null
      case 'removeFile':
        return void this.files.delete(body.name)
      case 'files':
        return { files: this.#listFiles() }
      default:
        throw new Error(`no ${type}`)
    }
  }

  #listFiles(): { name: string }[] {
    return [...this.files.keys()].sort().map(name => ({ name }))
  }
}

export class MemberHarness {
  readonly disk: FakeDisk
  readonly cell: Cell
  /** All effects so far, in order, except for requests to the disk port. */
  readonly effects: Effect[] = []
  nowMs = 0
  /** How far the cluster's clock is ahead of real time. */
  advancedMs = 0
  #skippedMs = 0
  #delayedAppends: Envelope[] = [] // The appends that a slow disk completes on the next tick.
  #lastId = 0

  constructor(members: readonly string[], disk = new FakeDisk(), args: Partial<StoreArgs> = {}, incarnation = 1) {
    this.disk = disk
    this.cell = new Cell(
      self,
      store,
      incarnation,
      { nowMs: () => this.nowMs, clusterMs: () => this.nowMs + this.advancedMs, skippedMs: () => this.#skippedMs },
      seededRandom(incarnation)
    )
    this.cell.start({ clusterId: 'c', members, electionTimeoutMs: 500, ...args })
    this.#performEffects()
  }

  /** Delivers a message to the member, and returns the ID for looking up the response. */
  deliver(type: string, body: unknown, from = 'root/client', kind: 'ask' | 'tell' | 'open' = 'ask'): number {
    const id = kind === 'tell' ? 0 : ++this.#lastId
    this.cell.receive({ kind, from, to: self, incarnation: 7, id, type, body, count: 0 })
    this.#performEffects()
    return id
  }

  write(key: string, value = 'v'): number {
    const op: StoreOp = { type: 'put', key, value: new TextEncoder().encode(value) }
    return this.deliver('txn', { compares: [], success: [op], failure: [] })
  }

  deliverRaft(...messages: Message[]): void {
    this.deliver('raft', { messages }, messages[0]?.from, 'tell')
  }

  /** Notifies the member that a peer has died. */
  reportPeerDown(peer: string): void {
    this.cell.receive({ kind: 'down', from: peer, to: self, incarnation: 0, id: 0, type: '', body: 'killed', count: 0 })
    this.#performEffects()
  }

  settle(): void {
    this.cell.settle()
    this.#performEffects()
  }

  /** Takes one step of an advance. */
  skip(byMs: number): void {
    this.nowMs += byMs
    this.#skippedMs += byMs
    while (this.cell.fireDueTimer('monotonic', this.nowMs)) this.#performEffects()
    this.settle()
  }

  tick(times = 1): void {
    for (let at = 0; at < times; at++) {
      this.nowMs += tickMs
      for (const waiting of this.#delayedAppends.splice(0)) this.#handleDiskRequest(waiting)
      while (this.cell.fireDueTimer('monotonic', this.nowMs)) this.#performEffects()
      this.settle()
    }
  }

  /**
   * Replies to the member's latest request of this type to the actor `to`. Returns false if there is no such request.
   */
  reply(to: string, type: string, value: unknown): boolean {
    const ask = this.effects.findLast(effect => effect.kind === 'ask' && effect.to === to && effect.type === type) as
      | Envelope
      | undefined
    if (ask === undefined) return false
    this.cell.receive({
      kind: 'answer',
      from: to,
      to: self,
      incarnation: ask.incarnation,
      id: ask.id,
      type: '',
      body: value,
      count: 0
    })
    this.#performEffects()
    return true
  }

  /**
   * Acts as `peer`, and replies to the member's requests for snapshot chunks with the latest snapshot on the disk
   * `from`.
   */
  serveSnapshot(peer: string, from: FakeDisk): void {
    const file = [...from.files].findLast(([name]) => name.startsWith('snapshot-'))
    if (file === undefined) throw new Error('there is no snapshot')
    const index = Number(file[0].slice('snapshot-'.length))
    for (let nextEffectIndex = 0; ;) {
      const at = this.effects.findLastIndex(
        effect => effect.kind === 'ask' && effect.to === peer && effect.type === 'snapshotPart'
      )
      if (at < nextEffectIndex) return
      nextEffectIndex = at + 1
      const { offset } = (this.effects[at] as Envelope).body as { offset: number }
      const bytes = file[1].slice(offset, offset + (1 << 20))
      this.reply(peer, 'snapshotPart', { index, fileBytes: file[1].length, bytes })
    }
  }

  /**
   * Summarizes the effects from index `from` on as short strings, such as "save", "append control-1/store", "answer 3"
   * or "failure 4 no leader".
   */
  summarizeEffects(from = 0): string[] {
    return this.effects.slice(from).flatMap(effect => {
      if (effect.kind === 'save') return ['save']
      if (effect.kind === 'tell' && effect.type === 'raft')
        return (effect.body as { messages: Message[] }).messages.map(message => `${message.type} ${message.to}`)
      if (effect.kind === 'answer') return [`answer ${effect.id}`]
      if (effect.kind === 'failure') return [`failure ${effect.id} ${(effect.body as { code: string }).code}`]
      return []
    })
  }

  sentRaftMessages(): Message[] {
    return this.effects.flatMap(effect =>
      effect.kind === 'tell' && effect.type === 'raft' ? (effect.body as { messages: Message[] }).messages : []
    )
  }

  responseTo(id: number): any {
    return (this.effects.find(effect => effect.kind === 'answer' && effect.id === id) as Envelope | undefined)?.body
  }

  failureOf(id: number): any {
    return (this.effects.find(effect => effect.kind === 'failure' && effect.id === id) as Envelope | undefined)?.body
  }

  logs(event: string): Readonly<Record<string, unknown>>[] {
    return this.effects.flatMap(effect => (effect.kind === 'log' && effect.event === event ? [effect.fields] : []))
  }

  #handleDiskRequest(request: Envelope): void {
    const isRejected = this.disk.full && ['writeFile', 'beginFile', 'appendFile'].includes(request.type)
    const body = isRejected
      ? { code: 'no space', definite: true, detail: '' }
      : this.disk.handleRequest(request.type, request.body)
    this.cell.receive({ ...request, kind: isRejected ? 'failure' : 'answer', from: request.to, to: self, body })
    this.#performEffects()
  }

  #performEffects(): void {
    const { effects } = this.cell
    while (effects.length > 0) {
      const effect = effects.shift() as Effect
      if (effect.kind === 'ask' && effect.to === `${self}:disk`) {
        if (this.disk.slow && effect.type === 'appendFile') this.#delayedAppends.push(effect as Envelope)
        else this.#handleDiskRequest(effect as Envelope)
        continue
      }
      if (effect.kind === 'save') this.disk.save(effect.bytes, effect.segment)
      this.effects.push(effect)
    }
  }
}

/** Starts a store with a single member, and waits until that member is the leader. */
export function startSingleMember(disk?: FakeDisk, args?: Partial<StoreArgs>, incarnation?: number): MemberHarness {
  const harness = new MemberHarness([self], disk, args, incarnation)
  harness.settle()
  harness.tick(60)
  return harness
}

/** Starts one member of a three-member store, and makes it the leader with the first peer's vote. */
export function startLeader(args?: Partial<StoreArgs>): MemberHarness {
  const harness = new MemberHarness([self, ...peers], undefined, args)
  harness.tick(60)
  for (const type of ['preVote', 'vote'] as const) {
    const request = harness.sentRaftMessages().findLast(message => message.type === type && message.to === peers[0])
    if (request?.type !== type) throw new Error(`no ${type}`)
    const { term, campaign } = request
    harness.deliverRaft({ type: `${type}Response`, from: peers[0], to: self, term, campaign, granted: true })
    harness.settle()
  }
  acknowledgeLastAppend(harness)
  return harness
}

/** Makes the first peer acknowledge the last append that was sent to it. */
export function acknowledgeLastAppend(harness: MemberHarness): void {
  const append = harness.sentRaftMessages().findLast(message => message.type === 'append' && message.to === peers[0])
  if (append?.type !== 'append') throw new Error('no append')
  const index = append.prevIndex + append.entries.length
  harness.deliverRaft({
    type: 'appendResponse',
    from: peers[0],
    to: self,
    term: append.term,
    index,
    rejected: false,
    hintIndex: 0,
    hintTerm: 0
  })
  harness.settle()
}

/** Creates a disk that holds a snapshot of an empty store. */
export function createDiskWithSnapshot(
  voters: readonly string[],
  index: number,
  term: number,
  overrides: Partial<Membership> = {}
): FakeDisk {
  const pieces = [
    ...encodeSnapshot(
      { clusterId: 'c', index, term, membership: { ...initialMembership(voters), ...overrides } },
      new Mvcc()
    )
  ]
  const disk = new FakeDisk()
  disk.files.set(`snapshot-${String(index).padStart(16, '0')}`, new Uint8Array(Buffer.concat(pieces)))
  return disk
}

/** Makes the peer `from` acknowledge the log up to `index`. */
export function acknowledgeUpTo(harness: MemberHarness, from: string, index: number): void {
  const { term } = harness.responseTo(harness.deliver('currentTerm', undefined))
  harness.deliverRaft({
    type: 'appendResponse',
    from,
    to: self,
    term,
    index,
    rejected: false,
    hintIndex: 0,
    hintTerm: 0
  })
  harness.settle()
}

/** Returns the recipients of all one-way messages of this type that the member has sent. */
export const recipientsOf = (harness: MemberHarness, type: string): unknown[] =>
  harness.effects.flatMap(effect => (effect.kind === 'tell' && effect.type === type ? [effect.to] : []))

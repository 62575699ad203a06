// Implements the `ctx` object that handlers receive. Each cell has one. Its methods do no I/O, and only record what the
// host should do.
//
// It is a class for speed. V8 stores the properties of an object literal with getters in a dictionary, and every turn
// reads some of them.

import type { Random } from '../std/index.js'
import type { Attribution, HistoryEntry, HistoryTier } from '../trace/index.js'
import type { Cell } from './actor-cell.js'
import type {
  Clock,
  DeferredReply,
  Flow,
  FlowHandle,
  HandlerContext,
  PortKind,
  SpawnOptions
} from './actor-definition.js'
import { type ActorFacts, type AnyActor, machineOf } from './envelope.js'
import type { Inspector } from './inspection.js'
import type { FlowRun } from './pending-deadlines.js'

type AnyHandlerContext = HandlerContext<any, string, any>

/**
 * Creates the context of a cell. The cast is needed because addresses are plain strings here, while actors see them as
 * typed `Ref`s.
 */
export const createCellContext = (cell: Cell, random: Random): AnyHandlerContext =>
  new CellContext(cell, random) as unknown as AnyHandlerContext

class CellContext {
  readonly self: string
  readonly incarnation: number
  readonly random: Random
  readonly #cell: Cell
  /** Caches port addresses by kind, because a newly built string would have to be hashed again for each lookup. */
  readonly #portAddresses = new Map<string, string>()
  #lastDecision = 0

  constructor(cell: Cell, random: Random) {
    this.self = cell.address
    this.incarnation = cell.incarnation
    this.random = random
    this.#cell = cell
  }

  get nowMs(): number {
    return this.#cell.clocks.nowMs()
  }
  get realMs(): number {
    return this.nowMs - (this.#cell.clocks.skippedMs?.() ?? 0)
  }
  get clusterMs(): number {
    return this.#cell.clocks.clusterMs()
  }

  get attribution(): Attribution {
    return this.#cell.attribution
  }
  set attribution(attribution: Attribution) {
    this.#cell.attribution = attribution
  }
  get keepsHistory(): boolean {
    return this.#cell.keepsHistory
  }
  get lastSaveWaitMs(): number {
    return this.#cell.lastSaveWaitMs
  }
  get from(): string {
    return this.#cell.request?.from ?? this.self
  }
  get leftMs(): number {
    const { request } = this.#cell
    const remainingMs = request?.kind === 'ask' ? request.count : 0
    return remainingMs > 0 ? remainingMs : Number.POSITIVE_INFINITY
  }

  tell(to: string, type: string, body: unknown): void {
    this.#send('tell', to, type, body)
  }
  timer(name: string, clock: Clock, delayMs: number): void {
    this.#cell.setTimer(name, clock, delayMs)
  }
  cancel(name: string): void {
    this.#cell.cancelTimer(name)
  }
  spawn(name: string, actor: AnyActor, args: unknown, options?: SpawnOptions): string {
    const child = name.includes('/') ? name : `${machineOf(this.self)}/${name}`
    this.#cell.record({ kind: 'spawn', address: child, actor, args, thread: options?.thread })
    return child
  }
  stopActor(actor: string, reason: string): void {
    this.#send('stop', actor, '', reason)
  }
  monitor(actor: string): void {
    this.#send('monitor', actor, '', undefined)
  }
  demonitor(actor: string): void {
    this.#send('demonitor', actor, '', undefined)
  }
  disconnect(actor: string): void {
    this.#cell.disconnect(actor)
  }
  isAcknowledgedBy(actor: string): boolean {
    return this.#cell.network?.isAcknowledged?.(this.self, actor) ?? true
  }
  port(kind: PortKind<unknown>): string {
    const cached = this.#portAddresses.get(kind.name)
    if (cached !== undefined) return cached
    const port = `${this.self}:${kind.name}`
    this.#portAddresses.set(kind.name, port)
    return port
  }
  run(flow: Flow<void>): FlowHandle {
    return new CellFlowHandle(this.#cell, this.#cell.run(flow))
  }
  reply(to: DeferredReply<unknown>, outcome: unknown): void {
    this.#cell.replyDeferred(to, outcome)
  }
  save(bytes: Uint8Array, segment = 0): void {
    this.#cell.record({ kind: 'save', bytes, segment })
  }
  stop(reason: string): void {
    this.#cell.record({ kind: 'exit', reason })
  }
  show(facts: ActorFacts): void {
    this.#cell.record({ kind: 'show', facts })
  }
  log(event: string, fields: Readonly<Record<string, unknown>> = {}): void {
    this.#cell.record({ kind: 'log', event, fields })
  }
  record(entry: HistoryEntry, tier: HistoryTier = 'changes'): void {
    if (this.#cell.keepsHistory) this.#cell.record({ kind: 'record', entry, tier })
  }
  recordDecision(object: string, action: string, why: Attribution): string {
    const id = `${this.incarnation}.${++this.#lastDecision}`
    this.record({ type: 'decision', id, object, action, why })
    return id
  }
  onInspect(inspector: Inspector): () => void {
    this.#cell.inspectors.add(inspector)
    return () => this.#cell.inspectors.delete(inspector)
  }
  defer(): DeferredReply<unknown> {
    return this.#cell.defer()
  }
  stream(): unknown {
    return this.#cell.stream()
  }

  #send(kind: 'tell' | 'stop' | 'monitor' | 'demonitor', to: string, type: string, body: unknown): void {
    this.#cell.record({ kind, from: this.self, to, incarnation: 0, id: 0, type, body, count: 0, stamp: 0 })
  }
}

/** The handle that `ctx.run` returns for a flow. */
class CellFlowHandle implements FlowHandle {
  readonly #cell: Cell
  readonly #run: FlowRun

  constructor(cell: Cell, run: FlowRun) {
    this.#cell = cell
    this.#run = run
  }

  get done(): boolean {
    return this.#run.done
  }
  cancel(): void {
    this.#cell.cancelFlow(this.#run)
  }
}

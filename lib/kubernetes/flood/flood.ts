// Runs one flood. Its requests leave on schedule, whether or not the earlier ones have been answered.
//
// Every request that is due on a running client is counted, either as sent or as skipped. After the flood's end,
// its open requests still finish, but none is retried, and its watches are closed.

import { type Context, type Flow, type FlowHandle, machineOf, type Source, sleep } from '../../runtime/actor/index.js'
import { type ApiRequest, BackOff } from '../client/index.js'
import { type Attempt, type AttemptResult, attempt, drain, isRetryable, isSuccess, openWatch } from './attempt.js'
import { FloodMeter } from './metrics.js'
import type { NodeClients } from './node-clients.js'
import type { FloodSpec } from './protocol.js'
import { type Rate, timeOfCount } from './rate.js'
import { FloodRequests } from './requests.js'
import { FloodStart } from './start.js'
import { findSubjects, recordLatest, type Subject } from './subjects.js'
import { Tally } from './tally.js'

/** A request is open while it waits for a response or a retry, and a watch until it ends. */
const openRequestsMax = 10_000
/** Each open update has a copy of its object in an API server, or on its way there. */
const openBytesMax = 256 << 20
const createdObjectsMax = 100_000
const createdBytesMax = 256 << 20
export const backoffMsMax = 30_000
/** These are the limits of client-go's reflector. */
const rewatchLimits = { baseMs: 800, maxMs: 30_000 }
/** A fixed number of watches is opened over this time. */
const watchersStartMs = 1_000
const conflict = 409
const watchOpened: AttemptResult = { code: 200 }

/** One request, across its attempts. */
interface Call {
  readonly node: string | undefined
  readonly subject: Subject | undefined
  /** This picks the API server, and grows with each attempt. */
  turn: number
  isRetry: boolean
  /** The stream of a watch that has started. */
  source?: Source<unknown>
}

export class Flood {
  readonly tally = new Tally()
  readonly meter: FloodMeter
  readonly start = new FloodStart()
  readonly #ctx: Context<unknown>
  readonly #spec: FloodSpec
  readonly #nodeClients: NodeClients
  /** The flows that stop when the flood ends. */
  readonly #flows = new Set<FlowHandle>()
  #requests!: FloodRequests
  #subjects: readonly Subject[] = []
  #writes = 0
  #openBytes = 0
  #hasEnded = false
  readonly #nextMark = (): string => `${Math.floor(this.#ctx.clusterMs)}-${++this.#writes}`

  constructor(ctx: Context<unknown>, spec: FloodSpec, nodeClients: NodeClients) {
    this.#ctx = ctx
    this.#spec = spec
    this.#nodeClients = nodeClients
    this.meter = new FloodMeter(spec.id)
    this.#runUntilEnd(this.#run())
  }

  get hasEnded(): boolean {
    return this.#hasEnded
  }

  end(): void {
    this.#hasEnded = true
    this.start.report(undefined)
    for (const flow of this.#flows) flow.cancel()
    this.#flows.clear()
  }

  #runUntilEnd(flow: Flow<void>): void {
    const flows = this.#flows
    let handle: FlowHandle | undefined
    function* runAndForget(): Flow<void> {
      yield* flow
      if (handle !== undefined) flows.delete(handle)
    }
    handle = this.#ctx.run(runAndForget())
    if (!handle.done) flows.add(handle)
  }

  *#run(): Flow<void> {
    const subjects = yield* findSubjects(this.#spec)
    if (typeof subjects === 'string') return this.start.report(subjects)
    this.#subjects = subjects.objects
    this.#requests = new FloodRequests(this.#spec, subjects)
    this.start.report(undefined)
    const { load, nodes = [undefined] } = this.#spec
    if ('rate' in load) return yield* this.#sendAtRate(load, nodes)
    const count = load.watchers * nodes.length
    for (let index = 0; index < count; index++)
      this.#runUntilEnd(this.#keepWatching(nodes[index % nodes.length], (index * watchersStartMs) / count))
  }

  /** The clients take turns, so their requests are evenly spread. */
  *#sendAtRate(schedule: Rate, nodes: readonly (string | undefined)[]): Flow<void> {
    const ctx = this.#ctx
    const intervalMs = 1000 / (schedule.rate * nodes.length)
    const firstMs = ctx.nowMs + Math.min(1000, intervalMs) * ctx.random()
    for (let index = 0; ; index++) {
      const waitMs = firstMs + timeOfCount(schedule, index / nodes.length) - ctx.nowMs
      if (waitMs > 0) yield* sleep('monotonic', waitMs)
      const node = nodes[index % nodes.length]
      if (!this.#isRunning(node)) continue
      const limit = this.#reachedLimit()
      if (limit === undefined) ctx.run(this.#sendAndHold(node))
      else this.tally.skip(limit)
    }
  }

  #isRunning(node: string | undefined): boolean {
    return node === undefined || this.#nodeClients.isRunning(node)
  }

  #reachedLimit(): string | undefined {
    const { open, watching, sent } = this.tally
    if (open + watching >= openRequestsMax) return `${openRequestsMax} open requests`
    if (this.#openBytes >= openBytesMax) return `${openBytesMax >> 20} MiB of open requests`
    if (this.#spec.verb !== 'create') return undefined
    if (sent >= createdObjectsMax) return `${createdObjectsMax} created objects`
    return sent * this.#spec.sizeBytes >= createdBytesMax ? `${createdBytesMax >> 20} MiB of created data` : undefined
  }

  *#sendAndHold(node: string | undefined): Flow<void> {
    const source = yield* this.#send(node)
    if (source !== undefined) this.#runUntilEnd(this.#hold(source, this.#spec.timeoutMs))
  }

  *#keepWatching(node: string | undefined, delayMs: number): Flow<void> {
    const backOff = new BackOff(rewatchLimits, this.#ctx.random)
    for (yield* sleep('monotonic', delayMs); ; yield* sleep('monotonic', backOff.nextMs())) {
      const source = this.#isRunning(node) ? yield* this.#send(node) : undefined
      if (source === undefined) continue
      backOff.reset()
      yield* this.#hold(source, Number.POSITIVE_INFINITY)
    }
  }

  *#hold(source: Source<unknown>, forMs: number): Flow<void> {
    this.tally.watching++
    try {
      yield* drain(this.#ctx, source, this.#hasEnded ? 0 : forMs)
    } finally {
      this.tally.watching--
    }
  }

  /** Sends one request, with its retries. Returns the stream if it has started a watch. */
  *#send(node: string | undefined): Flow<Source<unknown> | undefined> {
    const { tally } = this
    const { retries, backoffMs } = this.#spec
    const turn = tally.sent++
    const call: Call = { node, subject: this.#subjects[turn % this.#subjects.length], turn, isRetry: false }
    const bytes = call.subject?.bytes ?? 0
    this.#openBytes += bytes
    const startedMs = this.#ctx.nowMs
    let result: AttemptResult = { code: 0, message: 'the flood ended first' }
    try {
      result = yield* this.#try(call)
      let backOff: BackOff | undefined
      for (let retry = 0; retry < retries && isRetryable(result); retry++) {
        if (backoffMs !== undefined) {
          backOff ??= new BackOff({ baseMs: backoffMs, maxMs: Math.max(backoffMs, backoffMsMax) }, this.#ctx.random)
          yield* this.#sleepUnlessEnded(Math.max(backOff.nextMs(), result.retryAfterMs ?? 0))
        }
        if (this.#hasEnded || !this.#isRunning(node)) break
        tally.retries++
        call.turn++
        call.isRetry = true
        result = yield* this.#try(call)
      }
      return call.source
    } finally {
      this.#openBytes -= bytes
      tally.finish(result, this.#ctx.nowMs - startedMs)
    }
  }

  /** Wakes once a second, so that a long back-off does not delay the results of a flood that has ended. */
  *#sleepUnlessEnded(delayMs: number): Flow<void> {
    for (let leftMs = delayMs; leftMs > 0 && !this.#hasEnded; leftMs -= 1000)
      yield* sleep('monotonic', Math.min(leftMs, 1000))
  }

  #try(call: Call): Flow<AttemptResult> {
    if (this.#spec.verb === 'update') return this.#update(call, call.subject as Subject)
    return this.#attempt(call, this.#requests.build(call.subject, this.#nextMark))
  }

  /** An update names the version that it replaces, so it never undoes another client's change. */
  *#update(call: Call, subject: Subject): Flow<AttemptResult> {
    if (subject.latest === undefined) {
      const read = yield* this.#attempt(call, this.#requests.buildRead(subject))
      if (!isSuccess(read)) return read
      recordLatest(subject, read)
    }
    const replaced = subject.latest
    const result = yield* this.#attempt(call, this.#requests.build(subject, this.#nextMark))
    if (isSuccess(result)) recordLatest(subject, result)
    else if (result.code === conflict && subject.latest === replaced) subject.latest = undefined
    return result
  }

  *#attempt(call: Call, request: ApiRequest): Flow<AttemptResult> {
    const { apiservers, timeoutMs, verb } = this.#spec
    const sent = { apiserver: apiservers[call.turn % apiservers.length] as string, request, timeoutMs }
    const startedMs = this.#ctx.nowMs
    const result = yield* verb === 'watch' ? this.#attemptWatch(call, sent) : this.#attemptRequest(call, sent)
    this.meter.observe(
      { host: machineOf(sent.apiserver), method: request.method },
      result,
      this.#ctx.nowMs - startedMs,
      call.isRetry
    )
    return result
  }

  #attemptRequest({ node }: Call, sent: Attempt): Flow<AttemptResult> {
    return node === undefined ? attempt(sent) : this.#nodeClients.attempt(node, sent)
  }

  *#attemptWatch(call: Call, sent: Attempt): Flow<AttemptResult> {
    const opened = yield* call.node === undefined ? openWatch(sent) : this.#nodeClients.openWatch(call.node, sent)
    if ('code' in opened) return opened
    call.source = opened
    return watchOpened
  }
}

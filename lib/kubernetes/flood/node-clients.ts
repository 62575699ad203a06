// Runs an actor on each node from which a flood sends. It only passes requests on, so that they use that node's links
// and die with that node. The flooder keeps the schedule and the counts.

import {
  type Actor,
  ask,
  type Context,
  type Flow,
  machineOf,
  open,
  type Ref,
  reject,
  type Source,
  type Stream,
  sleep
} from '../../runtime/actor/index.js'
import { floodClientActor } from '../names/index.js'
import { type Attempt, type AttemptResult, attempt, drain, openWatch, resultOfFailure } from './attempt.js'

interface NodeClientProtocol {
  attempt(attempt: Attempt): AttemptResult
  /** The stream has no items, and is open as long as the watch. */
  watch(attempt: Attempt): Stream<never>
}

const restartMs = 1_000
/** The node's own timeout must come first. */
const relayMs = 1_000
const unopened = 'not opened'

const nodeClient: Actor<NodeClientProtocol, undefined, null> = {
  name: floodClientActor,
  mailboxMax: 65_536,
  init: () => null,
  on: {
    attempt: (_ctx, _state, request) => attempt(request),
    *watch(ctx, _state, request) {
      const opened = yield* openWatch(request)
      if ('code' in opened) return reject(unopened, JSON.stringify(opened))
      ctx.stream()
      return yield* drain(ctx, opened, Number.POSITIVE_INFINITY)
    }
  }
}

const addressOf = (node: string) => `${node}/${floodClientActor}` as Ref<NodeClientProtocol>

export class NodeClients {
  readonly #ctx: Context<unknown>
  readonly #sharesThread: boolean
  readonly #states = new Map<string, 'running' | 'stopping' | 'dead'>()
  #wanted: ReadonlySet<string> = new Set()

  /** With `sharesThread`, the clients run in the flooder's thread, because a real thread takes much memory. */
  constructor(ctx: Context<unknown>, sharesThread: boolean) {
    this.#ctx = ctx
    this.#sharesThread = sharesThread
  }

  isRunning(node: string): boolean {
    return this.#states.get(node) === 'running'
  }

  /** Makes exactly these nodes have a client. */
  setNodes(nodes: ReadonlySet<string>): void {
    this.#wanted = nodes
    for (const node of nodes) this.#startIfWanted(node)
    for (const node of this.#states.keys()) {
      if (nodes.has(node) || !this.isRunning(node)) continue
      this.#states.set(node, 'stopping')
      this.#ctx.stopActor(addressOf(node), 'no flood is sent from this node')
    }
  }

  *handleExit(address: string): Flow<void> {
    const node = machineOf(address)
    if (this.isRunning(node)) {
      this.#states.set(node, 'dead')
      yield* sleep('monotonic', restartMs)
    }
    this.#states.delete(node)
    this.#startIfWanted(node)
  }

  *attempt(node: string, request: Attempt): Flow<AttemptResult> {
    const outcome = yield* ask(addressOf(node), request.timeoutMs + relayMs, 'attempt', request)
    return outcome.ok ? outcome.value : resultOfFailure(outcome.error)
  }

  *openWatch(node: string, request: Attempt): Flow<Source<unknown> | AttemptResult> {
    const outcome = yield* open(addressOf(node), request.timeoutMs + relayMs, 'watch', request)
    if (outcome.ok) return outcome.value
    const { error } = outcome
    return error.code === unopened ? (JSON.parse(error.detail) as AttemptResult) : resultOfFailure(error)
  }

  #startIfWanted(node: string): void {
    if (!this.#wanted.has(node) || this.#states.has(node)) return
    const address = addressOf(node)
    this.#states.set(node, 'running')
    this.#ctx.spawn(address, nodeClient, undefined, this.#sharesThread ? {} : { thread: address })
  }
}

// Provides the operations that a flow can wait for with `yield*`, and functions for failing a request. Waiting ends the
// current turn.

import type {
  AskName,
  Clock,
  Context,
  Failure,
  Flow,
  MessageBody,
  Outcome,
  Ref,
  Reply,
  Sink,
  Source,
  StreamItem,
  StreamName
} from './actor-definition.js'
import { Rejection } from './actor-definition.js'

/** The default number of items by which a producer may be ahead of its consumer. */
const streamWindowDefault = 256

/** Sends a request and waits up to `timeoutMs` for the reply. */
export function* ask<Q, K extends AskName<Q>>(
  to: Ref<Q>,
  timeoutMs: number,
  type: K,
  ...body: MessageBody<Q, K>
): Flow<Outcome<Reply<Q, K>>> {
  return yield { step: 'ask', to, type, body: body[0], timeoutMs }
}

/**
 * Opens a stream. `timeoutMs` limits the wait for the producer to accept it, and does not limit how long the stream
 * stays open.
 */
export function* open<Q, K extends StreamName<Q>>(
  to: Ref<Q>,
  timeoutMs: number,
  type: K,
  body: MessageBody<Q, K>[0],
  window: number = streamWindowDefault
): Flow<Outcome<Source<StreamItem<Q, K>>>> {
  return yield { step: 'open', to, type, body, timeoutMs, window }
}

export function* sleep(clock: Clock, delayMs: number): Flow<void> {
  yield { step: 'sleep', clock, delayMs }
}

/** Sleeps for a time that no advance shortens, because a program outside the cluster needs it. */
export function* sleepInRealTime(ctx: Pick<Context<unknown>, 'realMs'>, delayMs: number): Flow<void> {
  const untilMs = ctx.realMs + delayMs
  for (let remainingMs = delayMs; remainingMs >= 1; remainingMs = untilMs - ctx.realMs)
    yield* sleep('monotonic', remainingMs)
}

/** Sleeps on the monotonic clock until a request may be sent. The cluster is not idle meanwhile. */
export function* sleepForRateLimit(delayMs: number): Flow<void> {
  yield { step: 'sleep', clock: 'monotonic', delayMs, kind: 'rateLimit' }
}

/**
 * Sleeps on the cluster clock to simulate work, such as starting a container. It counts as a `Delay`, so a test can
 * skip it.
 */
export function* delay(delayMs: number): Flow<void> {
  yield { step: 'sleep', clock: 'cluster', delayMs, kind: 'delay' }
}

/**
 * Sleeps on the cluster clock after a failure. A test can end the wait, and does so apart from the delays of simulated
 * work.
 */
export function* sleepBeforeRetry(delayMs: number): Flow<void> {
  yield { step: 'sleep', clock: 'cluster', delayMs, kind: 'backOff' }
}

/** Waits until the consumer can accept more items. Returns false if the stream is closed. */
export function* waitForCredit(sink: Sink<any>): Flow<boolean> {
  if (!sink.open) return false
  if (sink.credit > 0) return true
  return yield { step: 'credit', sink }
}

/**
 * Rejects a request. The caller receives a definite failure with this code, which means that the request had no effect.
 */
export const reject = (code: string, detail: string): Rejection => new Rejection(code, detail)

/** Fails a request that may have taken effect or may still do so. */
export const failIndefinitely = (code: string, detail: string): Rejection => new Rejection(code, detail, false)

/** Fails a request with the failure of a downstream request, preserving whether it is definite. */
export const propagateFailure = ({ code, detail, definite }: Failure): Rejection =>
  new Rejection(code, detail, definite)

// A dummy constructor with the prototype that all generators inherit from, so that `instanceof` can detect a flow.
const GeneratorBase = function GeneratorBase() {} as unknown as new () => Flow<unknown>
Object.defineProperty(GeneratorBase, 'prototype', {
  value: Object.getPrototypeOf(Object.getPrototypeOf(function* () {}).prototype)
})
/** Returns whether a handler's result is a flow rather than a reply. */
export const isFlow = (value: unknown): value is Flow<unknown> => value instanceof GeneratorBase

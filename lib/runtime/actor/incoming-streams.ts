// Tracks the streams that an actor consumes. It buffers their items, resumes the flows that read them, and sends credit
// to their producers.

import type { Failure, Flow, Source, StreamBatch } from './actor-definition.js'
import type { Effect, Envelope } from './envelope.js'
import { type FlowRun, neverMs, type Wait, type Waits } from './pending-deadlines.js'
import { ReceiveBuffer } from './stream.js'

/** The part of a cell that is needed to send requests and consume streams. */
export interface CallerCell {
  readonly address: string
  readonly incarnation: number
  readonly effects: Effect[]
  resume(run: FlowRun, input: unknown): void
  /** Builds the envelope that cancels a request or closes a stream. */
  cancelEnvelope(to: string, id: number): Envelope
}

interface IncomingStream {
  readonly buffer: ReceiveBuffer
  reader: Wait | undefined
}

export class IncomingStreams {
  readonly #consumer: CallerCell
  readonly #waits: Waits
  readonly #streams = new Map<number, IncomingStream>()

  constructor(consumer: CallerCell, waits: Waits) {
    this.#consumer = consumer
    this.#waits = waits
  }

  get size(): number {
    return this.#streams.size
  }

  has(id: number): boolean {
    return this.#streams.has(id)
  }

  /** Registers a stream that the producer has accepted, and returns the source from which to read it. */
  register(id: number, producer: string, window: number): Source<unknown> {
    const buffer = new ReceiveBuffer(producer, window)
    this.#streams.set(id, { buffer, reader: undefined })
    return {
      next: (timeoutMs = 0) => nextBatch(id, timeoutMs),
      close: () => {
        if (!this.#streams.delete(id) || buffer.ended !== undefined) return
        this.#consumer.effects.push(this.#consumer.cancelEnvelope(producer, id))
      }
    }
  }

  receive(envelope: Envelope): void {
    const stream = this.#streams.get(envelope.id)
    if (stream === undefined || stream.buffer.ended !== undefined) return
    const { buffer } = stream
    const isEnd = envelope.kind === 'end'
    if (
      isEnd ? buffer.hasReceivedAll(envelope.count) : buffer.append(envelope.body as readonly unknown[], envelope.count)
    ) {
      if (isEnd) buffer.ended = { kind: 'end' }
    } else {
      buffer.ended = {
        kind: 'failed',
        error: { code: 'gap', definite: false, detail: 'items of the stream were lost' }
      }
      this.#consumer.effects.push(this.#consumer.cancelEnvelope(envelope.from, envelope.id))
    }
    this.#wakeReader(stream)
  }

  /** Fails a stream. Returns false if there is no stream with this ID. */
  fail(id: number, error: Failure): boolean {
    const stream = this.#streams.get(id)
    if (stream === undefined) return false
    stream.buffer.ended ??= { kind: 'failed', error }
    this.#wakeReader(stream)
    return true
  }

  failStreamsFrom(producer: string, error: Failure): void {
    for (const [id, { buffer }] of [...this.#streams]) if (buffer.producer === producer) this.fail(id, error)
  }

  /** Fails the streams of a producer that may still be alive, and so has to be told. */
  abortStreamsFrom(producer: string, error: Failure): void {
    for (const [id, { buffer }] of this.#streams)
      if (buffer.producer === producer && buffer.ended === undefined)
        this.#consumer.effects.push(this.#consumer.cancelEnvelope(producer, id))
    this.failStreamsFrom(producer, error)
  }

  /** Returns the next batch if one is available. Otherwise suspends the flow and returns undefined. */
  suspend(run: FlowRun, id: number, timeoutMs: number): StreamBatch<unknown> | undefined {
    const stream = this.#streams.get(id)
    if (stream === undefined) return { kind: 'end' }
    if (!stream.buffer.empty || stream.buffer.ended !== undefined) return this.#takeBatch(id, stream.buffer)
    run.wait = this.#waits.arm(
      'next',
      'monotonic',
      timeoutMs > 0 ? timeoutMs : neverMs,
      run,
      id,
      stream.buffer.producer
    )
    stream.reader = run.wait
    return undefined
  }

  /** Resumes a reader whose timeout expired before anything arrived. */
  handleReadTimeout(wait: Wait): void {
    const stream = this.#streams.get(wait.id)
    if (stream !== undefined) {
      stream.reader = undefined
      // Sending credit again makes up for a lost credit message, and detects a dead producer or lost items.
      this.#sendCredit(wait.id, stream.buffer, true)
    }
    this.#consumer.resume(wait.run as FlowRun, { kind: 'idle' })
  }

  /** Removes the stream's reader because its flow was cancelled. */
  cancelRead(id: number): void {
    const stream = this.#streams.get(id)
    if (stream !== undefined) stream.reader = undefined
  }

  /** Appends a cancellation for each open stream. They are sent to the producers when the consumer exits. */
  appendCancellations(out: Effect[]): void {
    for (const [id, { buffer }] of this.#streams) {
      if (buffer.ended === undefined) out.push(this.#consumer.cancelEnvelope(buffer.producer, id))
    }
  }

  #wakeReader(stream: IncomingStream): void {
    const wait = stream.reader
    // After a duplicate or an empty batch there is nothing to read, so the reader keeps waiting.
    if (wait === undefined || (stream.buffer.empty && stream.buffer.ended === undefined)) return
    stream.reader = undefined
    this.#waits.disarm(wait)
    this.#consumer.resume(wait.run as FlowRun, this.#takeBatch(wait.id, stream.buffer))
  }

  #takeBatch(id: number, buffer: ReceiveBuffer): StreamBatch<unknown> {
    if (buffer.empty) {
      this.#streams.delete(id)
      return buffer.ended ?? { kind: 'end' }
    }
    const items = buffer.take()
    if (buffer.ended === undefined && buffer.creditDue) this.#sendCredit(id, buffer)
    return { kind: 'items', items }
  }

  #sendCredit(id: number, buffer: ReceiveBuffer, isIdle?: true): void {
    const { address: from, incarnation, effects } = this.#consumer
    const count = buffer.markReported()
    effects.push({
      kind: 'credit',
      from,
      to: buffer.producer,
      incarnation,
      id,
      type: '',
      body: isIdle,
      count,
      stamp: 0
    })
  }
}

function* nextBatch(stream: number, timeoutMs: number): Flow<StreamBatch<unknown>> {
  return yield { step: 'next', stream, timeoutMs }
}

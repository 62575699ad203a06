// The baselines of the wire benchmark run in two worker threads without actors. One is a plain ping-pong, and the other
// sends msgpackr batches.

import { isMainThread, MessageChannel, type MessagePort, parentPort, Worker, workerData } from 'node:worker_threads'
import { Packr, Unpackr } from 'msgpackr'
import { creditEvery } from './cross-thread-actors.js'
import { samplePod } from './sample-pod.js'

export type BaselineRun =
  | { readonly mode: 'pingPong'; readonly count: number }
  | { readonly mode: 'asks'; readonly count: number; readonly inFlight: number }
  | { readonly mode: 'tells'; readonly count: number; readonly as: 'bytes' | 'object' }

const perBatch = 16
const creditWindow = 4 * creditEvery

interface Envelope {
  readonly from: string
  readonly to: string
  readonly type: string
  readonly body: unknown
  readonly id: number
}

const envelope = (type: string, body: unknown, id: number): Envelope => ({ from: 'm1/a', to: 'm2/b', type, body, id })

/** Sends envelopes in batches of at most 16, and flushes after each message event of the port. */
class BaselineLink {
  readonly #port: MessagePort
  readonly #packr = new Packr({ sequential: true })
  readonly #unpackr = new Unpackr({ sequential: true, structures: [] })
  #outgoing: Envelope[] = []
  receive: (envelope: Envelope) => void = () => undefined

  constructor(port: MessagePort) {
    this.#port = port
  }

  receiveBatch(bytes: Uint8Array): void {
    for (const envelope of this.#unpackr.unpack(bytes) as Envelope[]) this.receive(envelope)
    this.flush()
  }

  send(envelope: Envelope): void {
    this.#outgoing.push(envelope)
    if (this.#outgoing.length >= perBatch) this.flush()
  }

  flush(): void {
    if (this.#outgoing.length === 0) return
    const packed = this.#packr.pack(this.#outgoing)
    this.#outgoing = []
    const copy = new Uint8Array(packed.length)
    copy.set(packed)
    this.#port.postMessage(copy, [copy.buffer])
  }
}

function runPeer(port: MessagePort): void {
  const link = new BaselineLink(port)
  let received = 0
  link.receive = ({ type, body, id }) => {
    if (type === 'range') link.send(envelope('answer', { ok: 1, n: (body as { n: number }).n + 1 }, id))
    else if (++received % creditEvery === 0) link.send(envelope('credit', creditEvery, 0))
  }
  port.on('message', message => (message === 1 ? port.postMessage(1) : link.receiveBatch(message)))
}

function runDriver(port: MessagePort, commands: MessagePort): void {
  const link = new BaselineLink(port)
  const bytes = new TextEncoder().encode(JSON.stringify(samplePod(0)))
  const pods = Array.from({ length: 1024 }, (_, i) => samplePod(i))
  let onPong = (): void => undefined
  port.on('message', message => (message === 1 ? onPong() : link.receiveBatch(message)))
  commands.on('message', (run: BaselineRun) => {
    const startMs = performance.now()
    const done = (): void => commands.postMessage(performance.now() - startMs)
    if (run.mode === 'pingPong') {
      let remaining = run.count
      onPong = () => (--remaining === 0 ? done() : port.postMessage(1))
      port.postMessage(1)
    } else if (run.mode === 'asks') {
      let started = 0
      let ended = 0
      const next = (): void => link.send(envelope('range', { n: started }, ++started))
      link.receive = () => {
        if (++ended === run.count) done()
        else if (started < run.count) next()
      }
      for (let i = 0; i < run.inFlight; i++) next()
      link.flush()
    } else {
      let sent = 0
      let credit = creditWindow
      let acknowledged = 0
      const step = (): void => {
        for (let i = 0; i < 256 && sent < run.count && credit > 0; i++, credit--, sent++) {
          link.send(envelope('event', run.as === 'bytes' ? bytes : pods[sent % pods.length], 0))
        }
        link.flush()
        if (sent < run.count && credit > 0) setImmediate(step)
      }
      link.receive = () => {
        const wasBlocked = credit === 0
        credit += creditEvery
        acknowledged += creditEvery
        if (acknowledged === run.count) done()
        else if (wasBlocked) setImmediate(step)
      }
      step()
    }
  })
}

export class WireBaseline {
  readonly #driver: Worker
  readonly #peer: Worker

  constructor() {
    const { port1, port2 } = new MessageChannel()
    this.#peer = new Worker(new URL(import.meta.url), {
      workerData: { role: 'peer', port: port2 },
      transferList: [port2]
    })
    this.#driver = new Worker(new URL(import.meta.url), {
      workerData: { role: 'driver', port: port1 },
      transferList: [port1]
    })
  }

  /** Resolves to the duration of the run in milliseconds. */
  run(run: BaselineRun): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#driver.removeAllListeners('error')
      this.#driver.once('message', resolve)
      this.#driver.once('error', reject)
      this.#driver.postMessage(run)
    })
  }

  async close(): Promise<void> {
    await Promise.all([this.#driver.terminate(), this.#peer.terminate()])
  }
}

if (!isMainThread && workerData?.role === 'peer') runPeer(workerData.port)
if (!isMainThread && workerData?.role === 'driver') runDriver(workerData.port, parentPort as MessagePort)

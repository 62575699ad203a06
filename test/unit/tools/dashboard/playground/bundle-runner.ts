// Runs the playground's browser bundle in a Node worker thread that provides the globals of a web worker.

import { Worker } from 'node:worker_threads'
import type { TraceRecord } from '../../../../../lib/runtime/trace/index.js'
import type { PlaygroundRun } from '../../../../../lib/tools/dashboard/playground/index.js'

interface FromWorld {
  readonly type: string
  readonly records?: readonly TraceRecord[]
  readonly nowUs?: number
  readonly reason?: string
}

/** The script delays the schemas until the test releases them, to simulate a slow network. */
const workerScript = `
  const { parentPort, workerData } = require('node:worker_threads')
  const allowed = new Promise(resolve => parentPort.on('message', data => (data === 'arrive' ? resolve() : undefined)))
  globalThis.self = globalThis
  globalThis.postMessage = message => parentPort.postMessage(message)
  globalThis.fetch = url => allowed.then(() => ({ ok: true, arrayBuffer: async () => require('node:fs').readFileSync(url) }))
  import(workerData).then(() => {
    parentPort.on('message', data => data === 'arrive' || onmessage({ data }))
    parentPort.postMessage({ type: 'loaded' })
  })`

/**
 * Runs the bundle until it reaches `untilUs`, and returns its records. The cluster's code finishes loading after
 * `lateBatches` batches. A run without a target time then continues at real speed.
 */
export async function playFromBundle(
  run: PlaygroundRun,
  untilUs: number,
  lateBatches = 0
): Promise<readonly TraceRecord[]> {
  const worker = new Worker(workerScript, {
    eval: true,
    workerData: new URL('../../../../../resources/page/world.js', import.meta.url).href
  })
  const collected: TraceRecord[] = []
  let batches = 0
  const played = new Promise<readonly TraceRecord[]>((resolve, reject) => {
    worker.on('error', reject).on('message', ({ type, records = [], nowUs = 0, reason }: FromWorld) => {
      collected.push(...records)
      if (type === 'failed') return reject(new Error(reason))
      if (nowUs >= untilUs) return resolve([...collected])
      if (type !== 'loaded' && type !== 'batch') return
      worker.postMessage(type === 'batch' ? { type: 'taken' } : { type: 'play', piece: run })
      if (batches++ !== lateBatches) return
      if (run.at === undefined) worker.postMessage({ type: 'setSpeed', speed: 1 })
      worker.postMessage({ type: 'load' })
      worker.postMessage('arrive')
    })
  })
  return played.finally(() => worker.terminate())
}

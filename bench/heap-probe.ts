// Heap probe: loaded into a cluster by `--import`. At SIGUSR2 it collects the garbage of some threads, and writes what each still holds.
//
// It counts heap and buffers, as a thread's budget does. `kabuki status` counts garbage too, which is more than a thousand pods take.

import * as fs from 'node:fs'
import { Session } from 'node:inspector/promises'
import { isMainThread } from 'node:worker_threads'

/** Bytes, by the last part of the thread's name. */
export type Heaps = Record<string, number>

const probed = /\/(apiserver|scheduler|controller-manager)$/
const expression = '(({ heapUsed, external }) => heapUsed + external)(process.memoryUsage())'

async function probe(): Promise<Heaps> {
  const session = new Session()
  const threads = new Map<string, string>()
  let answer = (_result: { result?: { value: number } }): void => {}
  session.connect()
  session.on('NodeWorker.attachedToWorker', ({ params: { sessionId, workerInfo } }) => {
    const name = probed.exec(workerInfo.title)?.[1]
    if (name !== undefined) threads.set(name, sessionId)
  })
  session.on('NodeWorker.receivedMessageFromWorker', ({ params }) => answer(JSON.parse(params.message).result))
  await session.post('NodeWorker.enable', { waitForDebuggerOnStart: false })
  const ask = (sessionId: string, method: string, params = {}) =>
    new Promise<Parameters<typeof answer>[0]>(resolve => {
      answer = resolve
      void session.post('NodeWorker.sendMessageToWorker', { sessionId, message: JSON.stringify({ id: 1, method, params }) })
    })
  const heaps: Heaps = {}
  for (const [name, sessionId] of threads) {
    await ask(sessionId, 'HeapProfiler.collectGarbage')
    heaps[name] = (await ask(sessionId, 'Runtime.evaluate', { expression })).result?.value ?? Number.NaN
  }
  session.disconnect()
  return heaps
}

const file = process.env.KABUKI_BENCH_HEAPS
if (isMainThread && file !== undefined)
  process.on('SIGUSR2', async () => {
    fs.writeFileSync(`${file}.new`, JSON.stringify(await probe()))
    fs.renameSync(`${file}.new`, file)
  })

// Heap probe: loaded into a cluster by `--import`. At SIGUSR2 it collects the garbage of every thread, and writes what each still holds.
//
// It counts heap and buffers, as a thread's budget does. `kabuki status` counts garbage too, which is more than a thousand pods take.

import * as fs from 'node:fs'
import { Session } from 'node:inspector/promises'
import { setImmediate } from 'node:timers/promises'
import { isMainThread } from 'node:worker_threads'

/** Bytes, by the last part of the thread's name. Threads that have the same last part are added up. */
export type Heaps = Record<string, number>

const expression = '(({ heapUsed, external }) => heapUsed + external)(process.memoryUsage())'

async function probe(): Promise<Heaps> {
  const session = new Session()
  const threads = new Map<string, string>()
  const waiting = new Map<string, (value: number) => void>()
  session.connect()
  session.on('NodeWorker.attachedToWorker', ({ params: { sessionId, workerInfo } }) => {
    threads.set(sessionId, workerInfo.title.replace(/^.*[ /]/, ''))
  })
  session.on('NodeWorker.detachedFromWorker', ({ params: { sessionId } }) => {
    threads.delete(sessionId)
    waiting.get(sessionId)?.(0)
  })
  session.on('NodeWorker.receivedMessageFromWorker', ({ params: { sessionId, message } }) =>
    waiting.get(sessionId)?.(JSON.parse(message).result?.result?.value ?? Number.NaN)
  )
  await session.post('NodeWorker.enable', { waitForDebuggerOnStart: false })
  /** A thread that has ended holds nothing. */
  const ask = (sessionId: string, method: string, params = {}) =>
    new Promise<number>(resolve => {
      if (!threads.has(sessionId)) return resolve(0)
      waiting.set(sessionId, resolve)
      void session.post('NodeWorker.sendMessageToWorker', { sessionId, message: JSON.stringify({ id: 1, method, params }) })
    })
  await session.post('HeapProfiler.collectGarbage')
  await setImmediate() // The inspector holds a lock while it responds, and disconnecting would wait for it.
  const heaps: Heaps = { main: (await session.post('Runtime.evaluate', { expression })).result.value }
  for (const [sessionId, name] of [...threads]) {
    await ask(sessionId, 'HeapProfiler.collectGarbage')
    heaps[name] = (heaps[name] ?? 0) + (await ask(sessionId, 'Runtime.evaluate', { expression }))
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

// This probe is loaded into a cluster with `--import`. On SIGUSR2, it collects garbage in every thread and writes each
// thread's remaining memory use to a file.
//
// It counts the heap and buffers, as a thread's memory budget does. `kabuki status` is too imprecise here, because it
// also counts garbage, which can exceed the memory of a thousand pods.

import * as fs from 'node:fs'
import { Session } from 'node:inspector/promises'
import { setImmediate } from 'node:timers/promises'
import { isMainThread } from 'node:worker_threads'

/**
 * Memory use in bytes, keyed by the last segment of the thread's name. Threads with the same last segment are summed.
 */
export type HeapSizes = Record<string, number>

const expression = '(({ heapUsed, external }) => heapUsed + external)(process.memoryUsage())'

async function probe(): Promise<HeapSizes> {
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
  /** Calls an inspector method in a worker thread. Resolves to 0 if the thread has exited. */
  const callWorker = (sessionId: string, method: string, params = {}) =>
    new Promise<number>(resolve => {
      if (!threads.has(sessionId)) return resolve(0)
      waiting.set(sessionId, resolve)
      void session.post('NodeWorker.sendMessageToWorker', {
        sessionId,
        message: JSON.stringify({ id: 1, method, params })
      })
    })
  await session.post('HeapProfiler.collectGarbage')
  await setImmediate() // The inspector holds a lock while it responds, and disconnecting would wait for it.
  const heaps: HeapSizes = { main: (await session.post('Runtime.evaluate', { expression })).result.value }
  for (const [sessionId, name] of [...threads]) {
    await callWorker(sessionId, 'HeapProfiler.collectGarbage')
    heaps[name] = (heaps[name] ?? 0) + (await callWorker(sessionId, 'Runtime.evaluate', { expression }))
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

// This program calls one address at an even rate, whether or not it is answered. Each call has its own connection and
// no retry. Its argument is a `LoadOrder` as JSON, and it prints a `LoadResult` as JSON.

import { connect } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Load } from './cases.js'
import { type CallCounts, sampleS } from './timeline.js'

export interface LoadOrder extends Load {
  readonly host: string
  readonly port: number
  /** This is a Unix time. */
  readonly startMs: number
  readonly durationS: number
}

export interface LoadResult {
  readonly counts: readonly CallCounts[]
  /** How long after their time the calls started. */
  readonly latenessMs: { readonly p99: number; readonly max: number }
}

const { host, port, startMs, durationS, rate, ramp, timeoutS }: LoadOrder = JSON.parse(process.argv[2])
const counts = Array.from({ length: durationS / sampleS }, () => ({ ok: 0, failed: 0 }))
const elapsedS = (): number => (Date.now() - startMs) / 1000
const sleepUntil = (atS: number) => sleep(Math.max(0, atS - elapsedS()) * 1000)
const rateAt = (atS: number): number => (ramp ? rate + (ramp.toRate - rate) * Math.min(1, atS / ramp.overS) : rate)

function call(): void {
  const socket = connect(port, host)
  const timer = setTimeout(() => socket.destroy(), timeoutS * 1000)
  let result: keyof CallCounts = 'failed'
  socket.write('GET / HTTP/1.0\r\n\r\n')
  socket.once('data', data => {
    if (data.includes(' 200 OK')) result = 'ok'
    socket.destroy()
  })
  socket.on('error', () => undefined) // The `close` event below counts it.
  socket.on('close', () => {
    clearTimeout(timer)
    const interval = counts[Math.floor(Math.max(0, elapsedS()) / sampleS)]
    if (interval !== undefined) interval[result]++
  })
}

const delaysMs: number[] = []
for (let dueS = 0; dueS < durationS; dueS += 1 / rateAt(dueS)) {
  await sleepUntil(dueS)
  delaysMs.push(Math.round((elapsedS() - dueS) * 1000))
  call()
}
await sleepUntil(durationS)
delaysMs.sort((a, b) => a - b)
const latenessMs = { p99: delaysMs[Math.floor(0.99 * delaysMs.length)], max: delaysMs.at(-1) }
process.stdout.write(JSON.stringify({ counts, latenessMs }), () => process.exit(0))

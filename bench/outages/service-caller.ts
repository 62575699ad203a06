// caller ADDRESS WINDOW_MS FIRST_PORT: calls a Service at the rate and with the timeout of kabuki's probes, each time
// on a new connection.
//
// It prints `ready` if the Service is healthy, starts when its input ends, and then prints a Trial as JSON.

import { once } from 'node:events'
import * as http from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { probeIntervalMs, probeTimeoutMs } from '../../lib/tools/chaos/probe/index.js'
import type { Trial } from './disruptions.js'

const [host, windowMs, firstPort] = process.argv.slice(2)
const healthChecks = 20
// Each call uses a new source port, because connection tracking remembers an unanswered call for two minutes. A call
// from the same port would go to the same endpoint, even if the endpoint has been removed, and one such call would
// decide the length of the outage.
let nextPort = Number(firstPort)

const call = (): Promise<boolean> =>
  new Promise(resolve => {
    http
      .get({ host, localPort: nextPort++, agent: false, signal: AbortSignal.timeout(probeTimeoutMs) }, response =>
        resolve(response.resume().statusCode === 200)
      )
      .on('error', () => resolve(false))
  })

for (let check = 0; check < healthChecks; check++)
  if (!(await call())) throw new Error('the Service fails before the disruption')
console.log('ready')
await once(process.stdin.resume(), 'end')

const calls: Promise<boolean>[] = []
for (const startMs = performance.now(); calls.length * probeIntervalMs < Number(windowMs);) {
  calls.push(call())
  await sleep(Math.max(0, startMs + calls.length * probeIntervalMs - performance.now()))
}
const results = await Promise.all(calls)
const failed = results.filter(isSuccess => !isSuccess).length
const outageMs = failed === 0 ? 0 : (results.lastIndexOf(false) - results.indexOf(false) + 1) * probeIntervalMs
console.log(JSON.stringify({ calls: calls.length, failed, outageMs } satisfies Trial))

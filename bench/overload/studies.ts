// The `overload-studies` benchmark repeats the three studies of load in `examples/studies` on upstream's programs, with
// one core for the control plane.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { BackOff } from '../../lib/kubernetes/client/index.js'
import { requireSuccess } from '../http-load.js'
import { median } from '../measurement-rounds.js'
import type { Measurement, Scenario } from '../scenario.js'
import { upstreamScheduler } from '../upstream-control-plane.js'
import { controllerManager, Lab } from './lab.js'
import { hasSucceeded, sendAtRate, type UserClient } from './user-client.js'

/** These pods are as large as those of the studies' ReplicaSet. */
const pods = { shape: { resource: 'pods', size: 3 }, count: 1000 } as const
/** The studies wait until flow control has counted the pods. Here it counts more often instead. */
const countsSoon = { serverOptions: ['--etcd-count-metric-poll-period=3s'] }
const countedMs = 8000

export const overloadStudies: Scenario = {
  name: 'overload-studies',
  description: "the studies fan-out, list-flood and retry-storm on upstream's programs",
  targets: [],
  async run() {
    const measurements: Measurement[] = []
    for (const nodes of [1, 10, 30, 100]) measurements.push(await measureFanOut(nodes))
    for (const level of ['workload-low', 'catch-all']) measurements.push(await countLostLeases(160, level))
    for (const rate of [10, 20, 40]) measurements.push(await countLostLeases(rate, 'exempt'))
    for (const backoffS of [0, 30]) measurements.push(await measureRetryStorm(backoffS))
    return measurements
  }
}

/** Each node's kubelet and kube-proxy watch the Services, each over a connection of its own. */
export function measureFanOut(nodes: number): Promise<Measurement> {
  const writes = 30
  return Lab.with(1, async lab => {
    const path = '/api/v1/namespaces/default/services'
    await lab.create(path, { metadata: { name: 'web' }, spec: { ports: [{ port: 80 }] } })
    const watcher = await lab.user('watcher', 2 * nodes)
    const request = { path: await lab.watchPath('/api/v1/services'), encoding: 'protobuf' } as const
    const streams = await Promise.all(Array.from({ length: 2 * nodes }, () => watcher.watch(request)))
    const times: number[] = []
    for (let version = 0; version < writes; version++) {
      await sleep(300)
      const patch = { metadata: { labels: { version: String(version) } } }
      const startMs = performance.now()
      const deliveries = Promise.all(streams.map(stream => once(stream, 'data')))
      const written = lab.admin.request('PATCH', `${path}/web`, patch, 'application/merge-patch+json')
      await deliveries
      times.push(performance.now() - startMs)
      requireSuccess(await written)
    }
    return { name: `last watcher, ${nodes} nodes`, unit: 'ms', value: median(times) }
  })
}

/** Starts a program under its usual name, by which flow control recognizes its Lease. */
function startLeader(lab: Lab, program: typeof controllerManager | typeof upstreamScheduler): ChildProcess {
  const config = JSON.parse(readFileSync(lab.upstream.kubeconfig, 'utf8'))
  config.users[0].user.as = `system:${program}`
  const kubeconfig = join(lab.upstream.directory, `${program}.kubeconfig`)
  writeFileSync(kubeconfig, JSON.stringify(config))
  const own = program === controllerManager ? ['--use-service-account-credentials'] : []
  return lab.start(program, [`--kubeconfig=${kubeconfig}`, ...own])
}

/** A leader that loses its Lease exits. */
export function countLostLeases(rate: number, level: string): Promise<Measurement> {
  const floodS = 45
  return Lab.with(
    1,
    async lab => {
      await lab.populate('load', pods.shape, pods.count)
      const leaders = [startLeader(lab, controllerManager), startLeader(lab, upstreamScheduler)]
      const flooder = await lab.user('flood')
      await lab.assign('flood', level)
      await sleep(countedMs)
      for (const name of [controllerManager, upstreamScheduler])
        requireSuccess(
          await lab.admin.request('GET', `/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/${name}`)
        )
      const responses = await sendAtRate(rate, floodS, () => flooder.send({ path: '/api/v1/pods', timeoutS: 10 }))
      const lost = leaders.filter(({ exitCode }) => exitCode !== null).length
      const name = `lost Leases, ${rate} lists a second in ${level}`
      return { name, unit: 'of 2', value: lost, also: { succeeded: responses.filter(hasSucceeded).length } }
    },
    countsSoon
  )
}

const storm = { rate: 10, timeoutS: 1, retries: 100, beforeS: 20, outageS: 20, afterS: 80, measuredS: 10 }

/** Pauses the API server under a steady load, and returns the successful lists a second at the end. */
export function measureRetryStorm(backoffS: number): Promise<Measurement> {
  const { rate, beforeS, outageS, afterS, measuredS } = storm
  return Lab.with(
    1,
    async lab => {
      await lab.populate('load', pods.shape, pods.count)
      const client = await lab.user('flood')
      const serverPid = lab.upstream.pids[1] as number
      const endMs = performance.now() + (beforeS + outageS + afterS) * 1000
      const calls = sendAtRate(rate, beforeS + outageS + afterS, () => listWithRetries(client, backoffS, endMs))
      await sleep(beforeS * 1000)
      process.kill(serverPid, 'SIGSTOP')
      await sleep(outageS * 1000)
      process.kill(serverPid, 'SIGCONT')
      const isMeasured = (atMs = 0) => atMs > endMs - measuredS * 1000 && atMs <= endMs
      const name = `lists after the outage, back-off ${backoffS} s`
      return { name, unit: 'a second', value: (await calls).filter(isMeasured).length / measuredS }
    },
    countsSoon
  )
}

/** Retries as a flood does, and returns the time of the success. */
async function listWithRetries(client: UserClient, backoffS: number, endMs: number): Promise<number | undefined> {
  const backOff = new BackOff({ baseMs: backoffS * 1000, maxMs: 30_000 }, Math.random)
  for (let attempt = 0; attempt <= storm.retries && performance.now() < endMs; attempt++) {
    const response = await client.send({ path: '/api/v1/pods', timeoutS: storm.timeoutS })
    if (hasSucceeded(response)) return performance.now()
    if (backoffS === 0) continue
    const waitMs = Math.max(backOff.nextMs(), (response.retryAfterS ?? 0) * 1000)
    await sleep(Math.max(0, Math.min(waitMs, endMs - performance.now())))
  }
  return undefined
}

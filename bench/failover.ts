// The `failover` benchmark measures how long clients wait when the store's leader or the API server is killed.

import { setTimeout as sleep } from 'node:timers/promises'
import { machineOf } from '../lib/runtime/actor/index.js'
import { type ClusterProcess, withCluster } from './cluster-process.js'
import { type Credentials, credentialsOf, HttpLoad } from './http-load.js'
import { median } from './measurement-rounds.js'
import { configMap, createNamespace } from './sample-config-maps.js'
import type { Measurement, Scenario } from './scenario.js'
import { loadGenerator, startMember, startStore } from './start-store-and-load-generator.js'

const rounds = 5
const settleMs = 2_000 // The time for the killed component to restart and rejoin the cluster.
const retryMs = 5
const attemptMs = 250
const timeoutMs = 30_000

export const failover: Scenario = {
  name: 'failover',
  description: `from what is lost to the next answer, median of ${rounds}: over HTTPS, asked again every ${retryMs} ms; of the store alone, by message`,
  targets: [
    { measurement: 'leader killed to next acknowledged write', at: 'most', value: 2000 },
    { measurement: 'leader killed, by message', at: 'most', value: 2000 },
    { measurement: 'leader paused, by message', at: 'most', value: 2000 },
    { measurement: 'leader cut off, by message', at: 'most', value: 2000 }
  ],
  run: async () => [...(await measureOverHttps()), ...(await measureByMessage())]
}

const measureOverHttps = (): Promise<Measurement[]> =>
  withCluster([], async cluster => {
    const credentials = credentialsOf(cluster.kubeconfig)
    const load = new HttpLoad(credentials, 1)
    const base = await createNamespace(load, 'failover')
    load.close()
    let number = 0
    const write = (client: HttpLoad) => client.request('POST', base, configMap(number++))
    const read = (client: HttpLoad) => client.request('GET', `${base}/cm-0`)
    await timeUntilResponseMs(credentials, write, 201)
    const leader = await measureKills(cluster, credentials, leaderOf, write, 201)
    const apiserver = await measureKills(cluster, credentials, async () => 'control-0/apiserver', read, 200)
    return [
      toMeasurement('leader killed to next acknowledged write', leader),
      toMeasurement('apiserver killed to next answer', apiserver)
    ]
  })

async function measureByMessage(): Promise<Measurement[]> {
  const { runtime, inject, stop } = await startStore()
  const injectors: Readonly<Record<string, (member: string) => Promise<unknown>>> = {
    killed: member => inject({ action: 'kill', targets: [member] }),
    paused: member => inject({ action: 'pause', targets: [member] }),
    'cut off': member => inject({ action: 'cut', targets: [machineOf(member)] })
  }
  const healers: typeof injectors = {
    killed: member => startMember(runtime, member),
    paused: member => inject({ action: 'resume', targets: [member] }),
    'cut off': () => inject({ action: 'heal', targets: [] })
  }
  try {
    const measurements: Measurement[] = []
    for (const [faultName, startFault] of Object.entries(injectors)) {
      const tookMs: number[] = []
      for (let round = 0; round < rounds; round++) {
        const leaderReply = await runtime.call(loadGenerator, timeoutMs, 'leader')
        if (!leaderReply.ok) throw new Error(leaderReply.error.detail)
        const { leader } = leaderReply.value
        const startMs = performance.now()
        await startFault(leader)
        const written = await runtime.call(loadGenerator, timeoutMs, 'writtenWithout', { leader })
        if (!written.ok) throw new Error(written.error.detail)
        tookMs.push(performance.now() - startMs)
        await healers[faultName]?.(leader)
        await sleep(settleMs)
      }
      measurements.push(toMeasurement(`leader ${faultName}, by message`, tookMs))
    }
    return measurements
  } finally {
    await stop()
  }
}

const toMeasurement = (name: string, tookMs: readonly number[]): Measurement => ({
  name,
  unit: 'ms',
  value: median(tookMs),
  also: { mostMs: Math.max(...tookMs) }
})

type SendRequest = (load: HttpLoad) => Promise<{ readonly status: number }>

async function measureKills(
  cluster: ClusterProcess,
  credentials: Credentials,
  victimOf: (cluster: ClusterProcess) => Promise<string>,
  sendRequest: SendRequest,
  expected: number
): Promise<number[]> {
  const tookMs: number[] = []
  for (let round = 0; round < rounds; round++) {
    const victim = await victimOf(cluster)
    await cluster.kill(victim)
    tookMs.push(await timeUntilResponseMs(credentials, sendRequest, expected))
    await sleep(settleMs)
  }
  return tookMs
}

async function leaderOf(cluster: ClusterProcess): Promise<string> {
  for (;;) {
    const leader = (await cluster.status()).leaders.store
    if (leader !== undefined) return leader
    await sleep(retryMs)
  }
}

/**
 * Repeats a request until it gets the expected status. A broken connection is reopened, and its requests in flight are
 * lost.
 */
async function timeUntilResponseMs(
  credentials: Credentials,
  sendRequest: SendRequest,
  expected: number
): Promise<number> {
  const startMs = performance.now()
  let load = new HttpLoad(credentials, 1)
  try {
    for (;;) {
      const timeout = sleep(attemptMs).then(() => ({ status: 0 }))
      const { status } = await Promise.race([sendRequest(load).catch(() => ({ status: -1 })), timeout])
      if (status === expected) return performance.now() - startMs
      if (performance.now() - startMs > timeoutMs) throw new Error(`no answer in ${timeoutMs / 1000} s`)
      if (status < 0) {
        load.close()
        await sleep(retryMs)
        load = new HttpLoad(credentials, 1)
      }
    }
  } finally {
    load.close()
  }
}

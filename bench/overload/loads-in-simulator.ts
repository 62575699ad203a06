// Predicts a mixed load with an ordinary simulated experiment, in which each verb is one flood.

import { loadSimulatedExperiment } from '../../lib/hosts/simulator/node/index.js'
import type { FloodResults } from '../../lib/kubernetes/flood/index.js'
import { readExperiment } from '../../lib/tools/chaos/experiment/index.js'
import {
  bystanderRate,
  type Load,
  ratesOf,
  type Trial,
  type TrialTime,
  timeoutS,
  trialTimes,
  type Verb
} from './loads.js'
import { nameOf, objectOf } from './objects.js'

/** A rate is within the capacity if it builds up no more delay than this in a short trial. */
const sustainedMsMax = 400
const searchSteps = 5

const floodOf = (id: string, user: string, seconds: number, fields: object) => ({
  fault: {
    action: 'flood',
    id,
    targets: ['apiserver'],
    user: `system:serviceaccount:default:${user}`,
    timeout: `${timeoutS}s`,
    for: `${seconds}s`,
    ...fields
  }
})

function experimentOf(load: Load, cpus: number, rate: number, time: TrialTime): object {
  const { shape, encoding, watchers } = load
  const { resource } = shape
  const namespace = 'default'
  const requests: Record<Verb, object> = {
    get: { request: `get ${resource}`, namespace },
    list: { request: `list ${resource}`, namespace },
    select: { request: `list ${resource}`, namespace, selector: 'shard=0' },
    patch: { request: `patch ${resource}`, namespace },
    create: { request: 'create configmaps', namespace: 'kube-public' }
  }
  const objects = Array.from({ length: load.objectCount }, (_, n) => objectOf(shape, nameOf(n), n))
  const watch = { request: `watch ${resource}`, namespace, encoding, watchers }
  const read = { request: 'get namespaces/default', rate: bystanderRate }
  const floodsFor = (seconds: number, suffix = '') => ({
    together: [
      ...ratesOf(load, rate).map(([verb, share]) =>
        floodOf(verb + suffix, 'flooder', seconds, { ...requests[verb], encoding, rate: share })
      ),
      floodOf(`bystander${suffix}`, 'bystander', seconds, read)
    ]
  })
  const { leadInS, measuredS } = time
  return {
    cluster: { nodes: 0, stores: 1, cpus },
    steps: [
      { apply: objects },
      ...(watchers === 0 ? [] : [floodOf('watchers', 'watcher', 60, watch)]),
      { wait: '10s' },
      ...(leadInS === 0 ? [] : [floodsFor(leadInS, '-lead-in'), { wait: `${leadInS}s` }]),
      floodsFor(measuredS),
      { wait: `${measuredS + timeoutS}s` }
    ]
  }
}

export async function simulate(load: Load, cpus: number, rate: number, time: TrialTime) {
  const text = JSON.stringify(experimentOf(load, cpus, rate, time))
  const { runInSimulator } = await loadSimulatedExperiment()
  const report = await runInSimulator(
    readExperiment('load.json', text, () => []),
    { seed: 1 }
  )
  const resultsOf = (id: string): FloodResults => {
    const results = report.floods?.find(flood => flood.id === id)
    if (results === undefined) throw new Error(`${load.name} has no flood ${id}: ${JSON.stringify(report.errors)}`)
    return results
  }
  return { verbs: load.mix.map(([verb]) => resultsOf(verb)), bystander: resultsOf('bystander') }
}

export async function predictTrial(load: Load, cpus: number, rate: number, time: TrialTime): Promise<Trial> {
  const { verbs, bystander } = await simulate(load, cpus, rate, time)
  const total = (count: 'succeeded' | 'rejected' | 'timedOut' | 'failed') =>
    verbs.reduce((sum, results) => sum + results[count], 0)
  return {
    load: {
      succeeded: total('succeeded'),
      rejected: total('rejected'),
      timedOut: total('timedOut'),
      failed: total('failed')
    },
    bystanderMs: bystander.latencyMs?.p50 ?? Number.NaN
  }
}

/** Bisects the rates from `low` to `high`. A capacity outside of them gives a rate near that end. */
export async function predictCapacity(load: Load, cpus: number, low: number, high: number): Promise<number> {
  for (let step = 0; step < searchSteps; step++) {
    const rate = Math.sqrt(low * high)
    const { verbs } = await simulate(load, cpus, rate, trialTimes.half)
    if (verbs.every(({ sent, succeeded, latencyMs }) => sent === succeeded && (latencyMs?.p99 ?? 0) <= sustainedMsMax))
      low = rate
    else high = rate
  }
  return Math.sqrt(low * high)
}

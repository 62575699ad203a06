// Runs a mixed load on a new control plane of upstream's: first as fast as it is answered, which gives its capacity,
// and then at half and at twice that rate.

import { setTimeout as sleep } from 'node:timers/promises'
import { stolenMs } from '../process-usage.js'
import { upstreamScheduler } from '../upstream-control-plane.js'
import { controllerManager, inFlight, Lab, sharesCores } from './lab.js'
import {
  bystanderRate,
  type Load,
  type Machine,
  ratesOf,
  type Trial,
  type TrialTime,
  timeoutS,
  trialTimes,
  type Verb
} from './loads.js'
import { nameOf, objectOf } from './objects.js'
import { probeCores, speedometer } from './speedometer.js'
import {
  mediaTypes,
  outcomesOf,
  type Request,
  type Response,
  requireSucceeded,
  saturate,
  sendAtRate
} from './user-client.js'

export interface UpstreamResult {
  readonly capacity: { readonly rate: number } & Machine
  readonly half: Trial & Machine
  readonly twice: Trial & Machine
}

const startS = 2
const warmUpS = 2
const capacityS = 5
/** Multiples of the golden ratio spread the verbs evenly over the sequence of requests. */
const goldenRatio = (Math.sqrt(5) - 1) / 2

function requestsOf(load: Load, path: string): (verb: Verb) => Request {
  const common = { encoding: load.encoding, timeoutS }
  const counts = { get: 0, list: 0, select: 0, patch: 0, create: 0 }
  const objectPath = (n: number) => `${path}/${nameOf(n % load.objectCount)}`
  const requests: Record<Verb, (n: number) => Request> = {
    get: n => ({ path: objectPath(n) }),
    list: () => ({ path }),
    select: () => ({ path: `${path}?labelSelector=shard%3D0` }),
    patch: n => ({
      method: 'PATCH',
      path: objectPath(n),
      contentType: 'application/merge-patch+json',
      body: JSON.stringify({ metadata: { annotations: { version: String(n) } } })
    }),
    create: n => ({
      method: 'POST',
      path: '/api/v1/namespaces/other/configmaps',
      contentType: mediaTypes.json,
      body: JSON.stringify(objectOf({ resource: 'configmaps', size: 0 }, `new-${n}`))
    })
  }
  return verb => ({ ...common, ...requests[verb](counts[verb]++) })
}

function verbAt(load: Load, n: number): Verb {
  let point = (n * goldenRatio) % 1
  for (const [verb, share] of ratesOf(load, 1)) {
    point -= share
    if (point < 0) return verb
  }
  return verbAt(load, 0)
}

export function runOnUpstream(load: Load): Promise<UpstreamResult> {
  return Lab.with(load.cores, async lab => {
    const path = await lab.populate('load', load.shape, load.objectCount)
    await lab.create('/api/v1/namespaces', { metadata: { name: 'other' } })
    for (const program of [controllerManager, upstreamScheduler] as const) lab.start(program, ['--leader-elect=false'])
    const [flooder, watcher, bystander] = [
      await lab.user('flooder'),
      await lab.user('watcher'),
      await lab.user('bystander')
    ]
    await sleep(startS * 1000)
    const requestOf = requestsOf(load, path)

    /** Opens the load's watches for the time of `work`, and notes what the control plane has of the machine. */
    const watched = async <R extends object>(work: () => Promise<R>): Promise<R & Machine> => {
      const request = { path: await lab.watchPath(path), encoding: load.encoding }
      const streams = await Promise.all(Array.from({ length: load.watchers }, () => watcher.watch(request)))
      const [startMs, startUsage] = [performance.now(), process.cpuUsage()]
      const readProbe = speedometer.start()
      const startStolenMs = stolenMs(load.cores)
      const result = await work()
      const { user, system } = process.cpuUsage(startUsage)
      const ownMs = sharesCores(load.cores) ? (user + system) / 1000 : 0
      const lostCores = (ownMs + stolenMs(load.cores) - startStolenMs) / (performance.now() - startMs)
      for (const stream of streams) stream.close()
      return {
        ...result,
        cpus: load.cores - probeCores - lostCores,
        probeMs: readProbe()
      }
    }

    const sendNext = async (n: number) =>
      requireSucceeded(await flooder.send({ ...requestOf(verbAt(load, n)), timeoutS: 60 }))
    await saturate(inFlight, warmUpS, sendNext)
    const capacity = await watched(async () => {
      const startMs = performance.now()
      const count = await saturate(inFlight, capacityS, sendNext)
      return { rate: (count * 1000) / (performance.now() - startMs) }
    })

    const trial = (rate: number, { leadInS, measuredS }: TrialTime) =>
      watched(async () => {
        const measure = async (rate: number, send: () => Promise<Response>) =>
          (await sendAtRate(rate, leadInS + measuredS, send)).slice(Math.ceil(rate * leadInS))
        const [reads, ...responses] = await Promise.all([
          measure(bystanderRate, () => bystander.send({ path: '/api/v1/namespaces/default', timeoutS })),
          ...ratesOf(load, rate).map(([verb, share]) => measure(share, () => flooder.send(requestOf(verb))))
        ])
        return { load: outcomesOf(responses.flat()), bystanderMs: outcomesOf(reads).medianMs }
      })
    const half = await trial(capacity.rate / 2, trialTimes.half)
    return { capacity, half, twice: await trial(capacity.rate * 2, trialTimes.twice) }
  })
}

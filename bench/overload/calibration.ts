// Measures the prices on upstream's programs. Each measurement saturates one core with a single kind of request, and
// divides a program's CPU time by the number of requests. The results are scaled to the core's average speed.

import { setTimeout as sleep } from 'node:timers/promises'
import { costMs, type Price, type PricedWork, type Prices, sizeOf } from '../../lib/kubernetes/costs/index.js'
import { processCpuMs } from '../process-usage.js'
import { killAndWait, unlimitedRate, upstreamScheduler } from '../upstream-control-plane.js'
import { controllerManager, flowControlPath, inFlight, Lab } from './lab.js'
import { nameOf, objectOf, type Shape } from './objects.js'
import { speedometer } from './speedometer.js'
import { type Encoding, mediaTypes, type Request, requireSucceeded, saturate, type UserClient } from './user-client.js'

/** The CPU time of some kinds of work, for objects of one size. */
interface Sample {
  readonly kb: number
  readonly ms: Partial<Record<PricedWork, number>>
}

const shapes: readonly Shape[] = [
  { resource: 'configmaps', size: 0 },
  { resource: 'configmaps', size: 30 },
  { resource: 'pods', size: 0 },
  { resource: 'pods', size: 40 }
]
const objectCount = 400
const watcherCount = 100
const phaseS = 2
const startS = 4
const probeWarmUpS = 20
const suffixes = { json: 'Json', protobuf: 'Protobuf' } as const
const unelected = ['--leader-elect=false']

export interface Calibration {
  readonly prices: Prices
  /** The time of the speedometer's probe, at which the prices hold. */
  readonly probeMs: number
}

export const scalePrices = (prices: Prices, factor: number): Prices =>
  Object.fromEntries(
    Object.entries(prices).map(([work, price]) => [work, price.map(ms => Number((ms * factor).toPrecision(2)))])
  ) as unknown as Prices

export async function calibrate(): Promise<Calibration> {
  await sleep(probeWarmUpS * 1000)
  const readProbe = speedometer.start()
  const samples: Sample[] = []
  for (const shape of shapes) {
    console.error(`measuring the prices of ${shape.resource} of size ${shape.size}`)
    samples.push(await Lab.with(1, lab => sampleShape(lab, shape)))
  }
  const works = Object.keys(samples[0]?.ms ?? {}) as PricedWork[]
  const sized = Object.fromEntries(works.map(work => [work, fit(samples, work)]))
  const fixed = await Lab.with(1, lab => sampleFixedWork(lab, sized.informerEvent as Price))
  // One encoding is too little to measure beside its write, and is the same work as an item of a list.
  const events = { encodeEventJson: sized.listItemJson, encodeEventProtobuf: sized.listItemProtobuf }
  const probeMs = readProbe()
  return { prices: scalePrices({ ...sized, ...events, ...fixed } as Prices, probeMs), probeMs }
}

/** The ConfigMaps give the fixed part and the part for data. What the pods cost beyond that is the part for fields. */
function fit(samples: readonly Sample[], work: PricedWork): Price {
  type Point = { readonly kb: number; readonly ms: number }
  const points = samples.map(({ kb, ms }) => ({ kb, ms: Math.max(0, ms[work] ?? 0) }))
  const [small, large, smallPod, largePod] = points as [Point, Point, Point, Point]
  const perDataKb = Math.max(0, (large.ms - small.ms) / (large.kb - small.kb))
  const fixedMs = Math.max(0, small.ms - perDataKb * small.kb)
  const perFieldsKb = Math.max(0, (smallPod.ms + largePod.ms - 2 * fixedMs) / (smallPod.kb + largePod.kb))
  return [fixedMs, perFieldsKb, perDataKb]
}

/** Returns the CPU time of each process for each of the calls that `work` counts, as a multiple of the probe's. */
async function cpuMsOfEach(pids: readonly number[], work: () => Promise<number>): Promise<number[]> {
  const before = pids.map(processCpuMs)
  const readProbe = speedometer.start()
  const count = await work()
  return pids.map((pid, index) => (processCpuMs(pid) - (before[index] as number)) / count / readProbe())
}

type Send = (n: number, worker: number) => Promise<unknown>

/** Measures the two programs of a lab, and any others. */
async function measure(lab: Lab, send: Send, { others = [] as number[], countMax = Number.POSITIVE_INFINITY } = {}) {
  let count = 0
  const [storeMs = 0, serverMs = 0, ...othersMs] = await cpuMsOfEach(
    [...lab.upstream.pids.slice(0, 2), ...others],
    async () => {
      count = await saturate(inFlight, countMax === Number.POSITIVE_INFINITY ? phaseS : 60, send, countMax)
      return count
    }
  )
  return { storeMs, serverMs, othersMs, count }
}

/** Replaces text of the same length, which works in both encodings. */
const replaceIn = (body: Buffer, pattern: RegExp, text: string): Buffer =>
  Buffer.from(body.toString('latin1').replace(pattern, text), 'latin1')

const digits = (n: number): string => String(n).padStart(8, '0')

async function sampleShape(lab: Lab, shape: Shape): Promise<Sample> {
  const path = await lab.populate('prices', shape, objectCount)
  const client = await lab.user('measurer')
  const send = async (request: Request) => requireSucceeded(await client.send(request))
  const pathOf = (n: number) => `${path}/${nameOf(n % objectCount)}`
  let version = 0
  const nextVersion = () => `version-${digits(++version)}`
  const patch = (n: number, encoding: Encoding = 'json') => {
    const body = JSON.stringify({ metadata: { annotations: { version: nextVersion() } } })
    return send({ method: 'PATCH', path: pathOf(n), encoding, body, contentType: 'application/merge-patch+json' })
  }
  const patchJson = (n: number) => patch(n)
  const ms: Sample['ms'] = {}

  // The controllers' watches belong to every real API server, and make its garbage collection dearer.
  const manager = lab.start(controllerManager, unelected)
  await measure(lab, patchJson) // This warms the server up.
  await measure(lab, patchJson)
  const { body: stored } = await send({ path: pathOf(0), keepsBody: true })
  // A second API server does nothing for these writes but cache them.
  const cacheMs = await Lab.with(
    1,
    async second => {
      await sleep(1000)
      return (await measure(lab, patchJson, { others: second.upstream.pids })).othersMs[0] as number
    },
    { etcdServers: lab.upstream.etcdServers }
  )
  lab.stepAside()
  ms.cacheEvent = cacheMs

  const emptyList = await measure(lab, () =>
    send({ path: `/api/v1/namespaces/default/${shape.resource}?fieldSelector=metadata.name%3Dnone` })
  )
  const skipping = await measure(lab, () => send({ path: `${path}?labelSelector=shard%3Dnone` }))
  ms.listSkip = (skipping.serverMs - emptyList.serverMs) / objectCount

  for (const encoding of ['json', 'protobuf'] as const) {
    const suffix = suffixes[encoding]
    const contentType = mediaTypes[encoding]
    const get = await measure(lab, n => send({ path: pathOf(n), encoding }))
    ms[`get${suffix}`] = get.serverMs
    ms.storeRead = get.storeMs

    const list = await measure(lab, () => send({ path, encoding }))
    ms[`listItem${suffix}`] = (list.serverMs - emptyList.serverMs) / objectCount

    const patched = await measure(lab, n => patch(n, encoding))
    ms[`patch${suffix}`] = patched.serverMs - cacheMs
    ms.storeWrite = patched.storeMs

    const bodies: Buffer[] = []
    for (let worker = 0; worker < inFlight; worker++)
      bodies.push((await send({ path: pathOf(worker), encoding, keepsBody: true })).body)
    const updated = await measure(lab, async (_, worker) => {
      const body = replaceIn(bodies[worker] as Buffer, /version-\d{8}/, nextVersion())
      const response = await send({ method: 'PUT', path: pathOf(worker), encoding, body, contentType, keepsBody: true })
      bodies[worker] = response.body
    })
    ms[`update${suffix}`] = updated.serverMs - cacheMs

    const applied = await measure(lab, n => {
      const object = objectOf(shape, nameOf(n % objectCount), n)
      const body = JSON.stringify(object).replace(/version-\d{8}/, nextVersion())
      // The same manager owns the fields afterwards, but as `Apply`.
      const applyPath = `${pathOf(n)}?fieldManager=unknown&force=true`
      return send({ method: 'PATCH', path: applyPath, encoding, body, contentType: 'application/apply-patch+yaml' })
    })
    ms[`apply${suffix}`] = applied.serverMs - cacheMs

    // A dry run encodes the object that is then created.
    const draft = JSON.stringify(objectOf(shape, `new-${digits(0)}`))
    const dryRun = { method: 'POST', path: `${path}?dryRun=All`, body: draft, contentType: mediaTypes.json }
    const template =
      encoding === 'json' ? Buffer.from(draft) : (await send({ ...dryRun, encoding, keepsBody: true })).body
    const created = await measure(lab, n =>
      send({ method: 'POST', path, encoding, contentType, body: replaceIn(template, /new-\d{8}/, `new-${digits(n)}`) })
    )
    ms[`create${suffix}`] = created.serverMs - cacheMs

    const remove = (n: number) => send({ method: 'DELETE', path: `${path}/new-${digits(n)}`, encoding })
    ms[`delete${suffix}`] = (await measure(lab, remove, { countMax: created.count })).serverMs - cacheMs

    // The applies have added a manager to each object, which would make the later objects larger.
    const reset = JSON.stringify({ metadata: { managedFields: JSON.parse(String(stored)).metadata.managedFields } })
    const restore = (n: number) =>
      send({ method: 'PATCH', path: pathOf(n), body: reset, contentType: 'application/merge-patch+json' })
    await measure(lab, restore, { countMax: objectCount })
  }

  const unwatchedMs = (await measure(lab, patchJson)).serverMs
  const msForEachWatcher = async (selector: string, count: number) => {
    const watchPath = (await lab.watchPath(path)) + selector
    const streams = await Promise.all(Array.from({ length: count }, () => client.watch({ path: watchPath })))
    const { serverMs } = await measure(lab, patchJson)
    for (const stream of streams) stream.close()
    return (serverMs - unwatchedMs) / count
  }
  ms.sendEvent = await msForEachWatcher('', watcherCount)
  ms.skipEvent = await msForEachWatcher('&labelSelector=shard%3Dnone', 5 * watcherCount)

  ms.informerEvent = (await measure(lab, patchJson, { others: [manager.pid as number] })).othersMs[0] as number
  return { kb: stored.length / 1000, ms }
}

async function sampleFixedWork(lab: Lab, informerEvent: Price): Promise<Partial<Prices>> {
  console.error('measuring the prices of empty lists, watches, rejections and scheduling')
  const path = await lab.populate('prices', { resource: 'pods', size: 0 }, 0)
  const client = await lab.user('measurer')
  const emptyList = async () => requireSucceeded(await client.send({ path }))
  await measure(lab, emptyList) // This warms the server up.
  const list = await measure(lab, emptyList)
  const watchPath = await lab.watchPath(path)
  const watch = await measure(lab, async () => (await client.watch({ path: watchPath })).close())
  const rejectMs = await measureRejection(lab, await lab.user('prisoner'), path)

  const [fewMs, manyMs] = [await measureScheduling(lab, path, 0, 10), await measureScheduling(lab, path, 10, 100)]
  const nodeMs = Math.max(0, (manyMs - fewMs) / 90)
  // The scheduler's informer sees each pod twice: when it is new, and when it is bound.
  const informerMs = 2 * costMs(informerEvent, sizeOf('pods', 2000))
  const fixed = (ms: number): Price => [ms, 0, 0]
  return {
    informerItem: [0, await measureInformerList(lab), informerEvent[2]],
    list: fixed(list.serverMs),
    watch: fixed(watch.serverMs),
    reject: fixed(rejectMs),
    schedulePod: fixed(fewMs - 10 * nodeMs - informerMs),
    scheduleNode: fixed(nodeMs)
  }
}

/** Gives a user a priority level with one seat and no queue, and fills the seat with a request that never ends. */
async function measureRejection(lab: Lab, prisoner: UserClient, path: string): Promise<number> {
  const limited = { nominalConcurrencyShares: 0, borrowingLimitPercent: 0, limitResponse: { type: 'Reject' } }
  const jail = { metadata: { name: 'jail' }, spec: { type: 'Limited', limited } }
  await lab.create(`${flowControlPath}/prioritylevelconfigurations`, jail)
  await lab.assign('prisoner', 'jail')
  await sleep(1000)
  const endless = prisoner.open({ method: 'POST', path, contentType: mediaTypes.json })
  await sleep(200)
  const { serverMs } = await measure(lab, async () => {
    const { status } = await prisoner.send({ path })
    if (status !== 429) throw new Error(`a request that should be rejected was answered with ${status}`)
  })
  endless.close()
  return serverMs
}

/** Adds nodes up to `nodeCount`, and returns the scheduler's CPU time for each pod. */
async function measureScheduling(lab: Lab, path: string, firstNode: number, nodeCount: number): Promise<number> {
  const podCount = 800
  const capacity = { cpu: '64', memory: '256Gi', pods: '250' }
  for (let n = firstNode; n < nodeCount; n++)
    await lab.create('/api/v1/nodes', { metadata: { name: `node-${n}` }, status: { capacity, allocatable: capacity } })
  const limits = [`--kube-api-qps=${unlimitedRate}`, `--kube-api-burst=${unlimitedRate}`]
  const scheduler = lab.start(upstreamScheduler, [...unelected, ...limits])
  await sleep(startS * 1000)
  const spec = { containers: [{ name: 'main', image: 'nginx' }], tolerations: [{ operator: 'Exists' }] }
  const hasUnbound = async () => {
    const { body } = await lab.admin.request('GET', `${path}?fieldSelector=spec.nodeName%3D&limit=1`)
    return JSON.parse(String(body)).items.length > 0
  }
  const [ms] = await cpuMsOfEach([scheduler.pid as number], async () => {
    await saturate(inFlight, 60, () => lab.create(path, { metadata: { generateName: 'pod-' }, spec }), podCount)
    while (await hasUnbound()) await sleep(200)
    return podCount
  })
  await killAndWait(scheduler)
  return ms as number
}

/** Returns what each kB of pods adds to the start of the controller manager. */
async function measureInformerList(lab: Lab): Promise<number> {
  const measureStart = async () => {
    const manager = lab.start(controllerManager, unelected)
    const [ms] = await cpuMsOfEach([manager.pid as number], () => sleep(startS * 1000, 1))
    await killAndWait(manager)
    return ms as number
  }
  await measureStart() // The first start also creates service accounts and ConfigMaps.
  const beforeMs = await measureStart()
  const path = await lab.populate('many', { resource: 'pods', size: 40 }, 3000)
  const { body } = await lab.admin.request('GET', path)
  return ((await measureStart()) - beforeMs) / (body.length / 1000)
}

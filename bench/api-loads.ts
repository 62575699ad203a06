// The loads of the `api-upstream` benchmark. Each one runs every verb on one kind of object.

import { setTimeout as sleep } from 'node:timers/promises'
import { measureRequests, measureWatchFanOut, watchPathOf } from './api.js'
import { credentialsOf, HttpLoad, type HttpResponse, requireSuccess } from './http-load.js'
import { configMap, createNamespace } from './sample-config-maps.js'
import type { Measurement } from './scenario.js'

const inFlight = 32
const phaseMsMax = 120_000
const pollMs = 100
const largeKeys = 100
const largeValueLines = 24

export interface MeasuredServer {
  readonly kubeconfig: string
  cpuMs(): number
  /** Returns the CPU time of some of the server's threads or processes. */
  cpuMsByComponent(): Readonly<Record<string, number>>
}

interface Target extends MeasuredServer {
  readonly load: HttpLoad
}

interface ApiLoad {
  readonly name: string
  readonly count: number
  readonly watchers: number
  readonly events: number
  /** Creates a namespace and whatever else the objects need. Returns the path of their collection. */
  prepare(load: HttpLoad, namespace: string): Promise<string>
  object(n: number, name: string): { readonly apiVersion: string; readonly kind: string }
  /** Returns the part of an object that a patch or an apply sets. */
  change(field: 'patched' | 'applied', n: number): object
}

const configMaps: ApiLoad = {
  name: 'ConfigMaps',
  count: 3_000,
  watchers: 200,
  events: 200,
  prepare: createNamespace,
  object: configMap,
  change: (field, n) => ({ data: { [field[0] as string]: String(n) } })
}

/** Returns the lines of a configuration file. */
function settingsOf(file: number): string {
  const line = (at: number): string =>
    `  upstream-${at}.example.com: { port: ${Math.imul(file + at, 2_654_435_761) >>> 16} }\n`
  return Array.from({ length: largeValueLines }, (_, at) => line(at)).join('')
}

const largeData = (n: number): Record<string, string> =>
  Object.fromEntries(Array.from({ length: largeKeys }, (_, key) => [`key-${key}`, settingsOf(1000 * n + 25 * key)]))

const largeConfigMaps: ApiLoad = {
  ...configMaps,
  name: '100 kB',
  count: 200,
  watchers: 20,
  events: 50,
  object: (n, name) => ({ ...configMap(n, name), data: largeData(n) })
}

const string = { type: 'string' }
const port = {
  type: 'object',
  required: ['name'],
  properties: { name: string, port: { type: 'integer', minimum: 1 }, protocol: { ...string, default: 'TCP' } }
}
const widgetSpec = {
  type: 'object',
  'x-kubernetes-validations': [{ rule: 'self.replicas <= 100' }],
  properties: {
    replicas: { type: 'integer', default: 1 },
    image: { ...string, pattern: '^[a-z]' },
    patched: string,
    applied: string,
    ports: { type: 'array', items: port, 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['name'] }
  }
}
const widgetDefinition = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'widgets.example.com' },
  spec: {
    group: 'example.com',
    scope: 'Namespaced',
    names: { plural: 'widgets', kind: 'Widget' },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        schema: { openAPIV3Schema: { type: 'object', properties: { spec: widgetSpec } } }
      }
    ]
  }
}

const customResources: ApiLoad = {
  ...configMaps,
  name: 'custom',
  count: 1_500,
  async prepare(load, namespace) {
    await createNamespace(load, namespace)
    const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions'
    requireSuccess(await load.request('POST', definitions, widgetDefinition))
    const path = `/apis/example.com/v1/namespaces/${namespace}/widgets`
    while ((await load.request('GET', path)).status !== 200) await sleep(pollMs)
    return path
  },
  object: (n, name) => ({
    apiVersion: 'example.com/v1',
    kind: 'Widget',
    metadata: configMap(n, name).metadata,
    spec: { image: `web:${n}`, ports: ['http', 'https', 'metrics'].map((name, at) => ({ name, port: 8080 + at })) }
  }),
  change: (field, n) => ({ spec: { [field]: String(n) } })
}

/** Measures the small ConfigMaps on a fresh server, whose first creates count too, and then the other kinds. */
export async function measureLoads(server: MeasuredServer): Promise<Measurement[]> {
  const target = { ...server, load: new HttpLoad(credentialsOf(server.kubeconfig)) }
  try {
    return [
      ...(await measureLoad(target, configMaps, true)),
      ...(await measureLoad(target, customResources)),
      ...(await measureLoad(target, largeConfigMaps))
    ]
  } finally {
    target.load.close()
  }
}

async function measureLoad(target: Target, apiLoad: ApiLoad, isFirst = false): Promise<Measurement[]> {
  const { load } = target
  const { count, object, change } = apiLoad
  const measurements: Measurement[] = []
  const runPhase = async (
    name: string,
    requests: number,
    concurrency: number,
    sendRequest: (n: number) => Promise<HttpResponse>
  ): Promise<void> => {
    const send = async (n: number) => requireSuccess(await sendRequest(n))
    const [measurement] = await measureRequests(target, name, concurrency, send, requests, phaseMsMax)
    measurements.push(measurement)
  }
  const create = (path: string, n: number, name = `cm-${n}`) => load.request('POST', path, object(n, name))
  const readCpuMs = (): Record<string, number> => ({ 'the whole load': target.cpuMs(), ...target.cpuMsByComponent() })
  const startCpuMs = readCpuMs()
  if (isFirst) {
    const first = await apiLoad.prepare(load, 'first')
    await runPhase('first creates', count, inFlight, n => create(first, n))
  }
  const base = await apiLoad.prepare(load, `load-${count}`)
  const patch = (n: number) =>
    load.request('PATCH', `${base}/cm-${n}`, change('patched', n), 'application/merge-patch+json')
  const { apiVersion, kind } = object(0, '')
  const apply = (n: number) => {
    const config = { apiVersion, kind, metadata: { name: `cm-${n}` }, ...change('applied', n) }
    return load.request('PATCH', `${base}/cm-${n}?fieldManager=load&force=true`, config, 'application/apply-patch+yaml')
  }
  await runPhase('create', count, inFlight, n => create(base, n))
  await runPhase('get', 2 * count, inFlight, n => load.request('GET', `${base}/cm-${n % count}`))
  await runPhase('list', 20, 2, () => load.request('GET', base))
  await runPhase('list by label', 60, 4, () => load.request('GET', `${base}?labelSelector=shard%3D3`))
  await runPhase('merge-patch', count, inFlight, patch)
  await runPhase('apply', count, inFlight, apply)
  const watched = { ...target, watchPath: () => watchPathOf(load, base) }
  const triggerEvent = (n: number) => create(base, 0, `event-${n}`)
  const deliveries = await measureWatchFanOut(watched, apiLoad.watchers, triggerEvent, apiLoad.events)
  measurements.push({ ...deliveries, name: 'watch deliveries' })
  await runPhase('delete', count, inFlight, n => load.request('DELETE', `${base}/cm-${n}`))
  for (const [name, cpuMs] of Object.entries(readCpuMs()))
    measurements.push({
      name,
      unit: 's of processor',
      value: (cpuMs - (startCpuMs[name] as number)) / 1e3,
      isCost: true
    })
  return measurements.map(measurement => ({ ...measurement, name: `${apiLoad.name}: ${measurement.name}` }))
}

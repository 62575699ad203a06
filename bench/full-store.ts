// The `full-store` benchmark measures how much data a default cluster holds, and the memory and disk needed to fill,
// read, update, restart and empty it.

import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { ClusterProcess, kabukiCommand } from './cluster-process.js'
import { diskUsageBytes } from './folder-size.js'
import { credentialsOf, HttpLoad, type HttpResponse, requireSuccess } from './http-load.js'
import { peakResidentBytes, residentBytes } from './process-usage.js'
import type { Measurement, Scenario } from './scenario.js'

/**
 * The minimum memory with which a default cluster gets the full storage quota (see `lib/hosts/threads/heap-limits.ts`).
 */
const requiredMemoryBytes = 11 * 2 ** 30
const secretBytes = 200_000
const inFlight = 4
/** This many updates produce twice as much history as the store retains. */
const updates = 2_000
/** The page size that kubectl uses. */
const pageItems = 500
const retryMs = 1_000
const attemptsMax = 60
const secrets = '/api/v1/namespaces/default/secrets'

/** One phase of the benchmark. `names` lists the Secrets that have been created. */
type Step = (load: HttpLoad, names: string[]) => Promise<void>

export const fullStore: Scenario = {
  name: 'full-store',
  description:
    'a default cluster is filled with Secrets of 200 kB until it rejects one; then it is read, updated, killed, restarted and emptied',
  targets: [
    { measurement: 'stored', at: 'least', value: 2000 },
    { measurement: 'update: peak memory', at: 'most', value: Math.floor(requiredMemoryBytes / 1e6) },
    { measurement: 'delete: peak memory', at: 'most', value: Math.floor(requiredMemoryBytes / 1e6) }
  ],
  async run() {
    let cluster = await ClusterProcess.start()
    const [names, measurements]: [string[], Measurement[]] = [[], []]
    try {
      for (const step of [fill, list, update]) measurements.push(...(await measureStep(cluster, step, names)))
      await cluster.end('SIGKILL')
      cluster = await ClusterProcess.startWithCommand(kabukiCommand, [], process.env, cluster.dataDir)
      measurements.push(...stepMeasurements('restart', cluster, cluster.readyMs, cluster.cpuMs()))
      measurements.push(
        ...(await measureStep(cluster, list, names, 'list again')),
        ...(await measureStep(cluster, empty, names, 'delete'))
      )
      const stored = names.length * JSON.stringify(secret('any')).length
      return [
        { name: 'Secrets', unit: 'count', value: names.length },
        { name: 'stored', unit: 'MB', value: stored / 1e6 },
        ...measurements
      ]
    } finally {
      await cluster.stop()
    }
  }
}

async function measureStep(
  cluster: ClusterProcess,
  step: Step,
  names: string[],
  title = step.name
): Promise<Measurement[]> {
  const load = new HttpLoad(credentialsOf(cluster.kubeconfig), 1)
  const [startMs, cpuMs] = [performance.now(), cluster.cpuMs()]
  await step(load, names).finally(() => load.close())
  const measurements = stepMeasurements(title, cluster, performance.now() - startMs, cluster.cpuMs() - cpuMs)
  const restarted = (await cluster.status()).actors.filter(({ restarts }) => restarts > 0).map(({ address }) => address)
  if (restarted.length > 0) throw new Error(`these restarted during the step "${title}": ${restarted.join(', ')}`)
  console.error(measurements.map(({ name, value, unit }) => `${name} ${Math.round(value)} ${unit}`).join(', '))
  return measurements
}

const stepMeasurements = (
  title: string,
  { pid, dataDir }: ClusterProcess,
  realMs: number,
  cpuMs: number
): Measurement[] => [
  { name: `${title}: real time`, unit: 's', value: realMs / 1000 },
  { name: `${title}: processor time`, unit: 's', value: cpuMs / 1000 },
  { name: `${title}: memory`, unit: 'MB', value: residentBytes(pid) / 1e6 },
  { name: `${title}: peak memory`, unit: 'MB', value: peakResidentBytes(pid) / 1e6 },
  { name: `${title}: data directory`, unit: 'MB', value: diskUsageBytes(dataDir) / 1e6 }
]

/** The data is random, so that the store cannot compress it. */
const secret = (name: string) => ({ metadata: { name }, data: { blob: randomBytes(secretBytes).toString('base64') } })

async function fill(load: HttpLoad, names: string[]): Promise<void> {
  const write = async (writer: number): Promise<void> => {
    for (let count = 0; ; count++) {
      const name = `secret-${writer}-${count}`
      const response = await withRetries(() => load.request('POST', secrets, secret(name)))
      if (response.status === 500 && response.body.includes('database space exceeded')) return
      // A conflict is fine, because an attempt that timed out may have created the Secret.
      if (response.status !== 409) requireSuccess(response)
      names.push(name)
    }
  }
  await Promise.all(Array.from({ length: inFlight }, (_, writer) => write(writer)))
}

async function list(load: HttpLoad, names: string[]): Promise<void> {
  const missing = new Set(names)
  for (let next: string | undefined = ''; next !== undefined;) {
    const page: string = `${secrets}?limit=${pageItems}&continue=${encodeURIComponent(next)}`
    const { items, metadata } = JSON.parse(
      requireSuccess(await withRetries(() => load.request('GET', page))).body.toString()
    )
    for (const item of items)
      if (Buffer.byteLength(item.data.blob, 'base64') === secretBytes) missing.delete(item.metadata.name)
    next = metadata.continue
  }
  if (missing.size > 0) throw new Error(`${missing.size} acknowledged Secrets are missing`)
}

/** Skips most Secrets, so that live data is interleaved with freed memory. */
async function update(load: HttpLoad, names: string[]): Promise<void> {
  const put = (name: string) =>
    withRetries(() => load.request('PUT', `${secrets}/${name}`, secret(name))).then(requireSuccess)
  await load.runRequests(
    inFlight,
    Number.POSITIVE_INFINITY,
    n => put(names[Math.floor((n * names.length) / updates)] as string),
    updates
  )
}

async function empty(load: HttpLoad, names: string[]): Promise<void> {
  const remove = async (n: number): Promise<HttpResponse> => {
    const response = await withRetries(() => load.request('DELETE', `${secrets}/${names[n]}`))
    return response.status === 404 ? response : requireSuccess(response)
  }
  await load.runRequests(inFlight, Number.POSITIVE_INFINITY, remove, names.length)
  requireSuccess(await load.request('POST', secrets, secret('fits-again')))
}

/** On a busy machine a request may time out. */
async function withRetries(request: () => Promise<HttpResponse>): Promise<HttpResponse> {
  for (let attempt = 1; ; attempt++) {
    const response = await request()
    if (![429, 503, 504].includes(response.status) || attempt === attemptsMax) return response
    console.error(`a request is retried after ${response.status}`)
    await sleep(retryMs)
  }
}

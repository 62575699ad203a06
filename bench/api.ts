// The `api` benchmark measures the API over HTTP/2 and TLS. The same run measures a baseline, which is a bare server
// that returns the same bytes from memory.

import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { Worker } from 'node:worker_threads'
import { ensurePki } from '../lib/hosts/threads/index.js'
import { withCluster } from './cluster-process.js'
import type { BaselineServerSetup } from './http-baseline-server.js'
import { credentialsOf, HttpLoad, type HttpResponse, type LoadResult } from './http-load.js'
import { configMap, createNamespace } from './sample-config-maps.js'
import type { Measurement, Scenario } from './scenario.js'

const inFlight = 32
const durationMs = 2_000
/**
 * The first creates are measured separately, because JIT compilation dominates at first and test clusters only live for
 * seconds.
 */
const firstCreates = 3_000
const firstCreatesMsMax = 60_000
const listObjects = 200
const listObjectBytes = 10_000
const listInFlight = 2
const watchEvents = 100
const watchWriters = 8
const watchTimeoutMs = 30_000
const watcherCounts = [200, 1000]

/** The requests that the benchmark sends, to either kabuki or the baseline server. */
interface ApiTarget {
  readonly load: HttpLoad
  readonly cpuMs: () => number
  readonly create: (n: number) => Promise<HttpResponse>
  readonly get: (n: number) => Promise<HttpResponse>
  readonly patch: (n: number) => Promise<HttpResponse>
  readonly apply: (n: number) => Promise<HttpResponse>
  readonly remove?: (n: number) => Promise<HttpResponse>
  readonly list: () => Promise<HttpResponse>
  readonly watchPath: () => Promise<string>
  readonly triggerEvent: (n: number) => Promise<HttpResponse>
}

export const api: Scenario = {
  name: 'api',
  description: `config maps over HTTP/2 and TLS, ${inFlight} in flight on 4 connections; peer: a bare node:http2 server with the same bytes`,
  targets: [
    // For comparison, upstream's API server with one etcd member reaches between 0.09 and 0.23 of the baseline server's
    // rate, depending on the operation.
    { measurement: 'first creates', at: 'least', value: 0.2, of: 'ratio' },
    { measurement: 'create', at: 'least', value: 0.3, of: 'ratio' },
    { measurement: 'get', at: 'least', value: 0.6, of: 'ratio' },
    { measurement: 'merge-patch', at: 'least', value: 0.28, of: 'ratio' },
    { measurement: 'apply', at: 'least', value: 0.25, of: 'ratio' },
    { measurement: 'list of 2 MB', at: 'least', value: 0.8, of: 'ratio' },
    { measurement: 'watch deliveries, 200 watchers', at: 'least', value: 0.6, of: 'ratio' }
  ],
  run: () =>
    withCluster([], async cluster => {
      const load = new HttpLoad(credentialsOf(cluster.kubeconfig))
      const ours = await prepareApiTarget(load, () => cluster.cpuMs())
      const measured = await measure(ours)
      load.close()
      const baseline = await withBaselineServer(measure)
      return measured.map(measurement => {
        const peer = baseline.find(({ name }) => name === measurement.name)?.value
        return peer === undefined ? measurement : { ...measurement, peer }
      })
    })
}

export async function prepareApiTarget(load: HttpLoad, cpuMs: () => number): Promise<ApiTarget> {
  const base = await createNamespace(load, 'load')
  const listBase = await createNamespace(load, 'lists')
  for (let n = 0; n < listObjects; n++) await load.request('POST', listBase, configMap(n, `big-${n}`, listObjectBytes))
  return {
    load,
    cpuMs,
    create: n => load.request('POST', base, configMap(n)),
    get: n => load.request('GET', `${base}/cm-${n}`),
    patch: n =>
      load.request('PATCH', `${base}/cm-${n}`, { data: { patched: String(n) } }, 'application/merge-patch+json'),
    apply: n =>
      load.request(
        'PATCH',
        `${base}/cm-${n}?fieldManager=bench&force=true`,
        configMap(n, `cm-${n}`),
        'application/apply-patch+yaml'
      ),
    remove: n => load.request('DELETE', `${base}/cm-${n}`),
    list: () => load.request('GET', listBase),
    watchPath: () => watchPathOf(load, base),
    triggerEvent: n => load.request('POST', base, configMap(n, `event-${n}`))
  }
}

export async function watchPathOf(load: HttpLoad, base: string): Promise<string> {
  const { body } = await load.request('GET', `${base}?limit=1`)
  const { metadata } = JSON.parse(body.toString()) as { metadata: { resourceVersion: string } }
  return `${base}?watch=1&resourceVersion=${metadata.resourceVersion}`
}

export async function measureRequests(
  target: Pick<ApiTarget, 'load' | 'cpuMs'>,
  name: string,
  concurrency: number,
  sendRequest: (n: number) => Promise<HttpResponse>,
  countMax?: number,
  limitMs = durationMs
): Promise<[Measurement, LoadResult]> {
  const cpuMs = target.cpuMs()
  const result = await target.load.runRequests(concurrency, limitMs, sendRequest, countMax)
  const cpuUs = ((target.cpuMs() - cpuMs) / result.done) * 1e3
  const { p50Ms, p99Ms, failed } = result
  const details = { p50Ms, p99Ms, ...(Number.isNaN(cpuUs) ? {} : { cpuUs }), ...(failed === 0 ? {} : { failed }) }
  return [{ name, unit: 'per s', value: result.perSecond, also: details }, result]
}

/** Runs the creates first and the deletes last, because gets and patches need existing objects. */
async function measure(target: ApiTarget): Promise<Measurement[]> {
  let created = 0
  const [first] = await measureRequests(
    target,
    'first creates',
    inFlight,
    () => target.create(created++),
    firstCreates,
    firstCreatesMsMax
  )
  const [creates] = await measureRequests(target, 'create', inFlight, () => target.create(created++))
  const [gets] = await measureRequests(target, 'get', inFlight, n => target.get(n % created))
  const [lists, listed] = await measureRequests(target, 'list of 2 MB', listInFlight, () => target.list())
  const measurements: Measurement[] = [
    first,
    creates,
    gets,
    { ...lists, also: { ...lists.also, megabytes: listed.bytes / listed.done / 1e6 } }
  ]
  measurements.push((await measureRequests(target, 'merge-patch', inFlight, n => target.patch(n % created)))[0])
  measurements.push((await measureRequests(target, 'apply', inFlight, n => target.apply(n % created)))[0])
  let events = 0
  for (const watcherCount of watcherCounts)
    measurements.push(await measureWatchFanOut(target, watcherCount, () => target.triggerEvent(events++)))
  if (target.remove !== undefined)
    measurements.push((await measureRequests(target, 'delete', inFlight, target.remove, created))[0])
  return measurements
}

export async function measureWatchFanOut(
  target: Pick<ApiTarget, 'load' | 'cpuMs' | 'watchPath'>,
  watcherCount: number,
  event: (n: number) => Promise<HttpResponse>,
  events = watchEvents
): Promise<Measurement> {
  const watchClient = new HttpLoad(target.load.credentials)
  try {
    const watchers = await watchClient.watch(watcherCount, await target.watchPath())
    const cpuMs = target.cpuMs()
    const startMs = performance.now()
    await target.load.runRequests(watchWriters, watchTimeoutMs, event, events)
    const isComplete = await watchers.waitForLines(watcherCount * events, watchTimeoutMs)
    const tookMs = performance.now() - startMs
    const cpuUs = ((target.cpuMs() - cpuMs) / watchers.lines) * 1e3
    const details = {
      ...(Number.isNaN(cpuUs) ? {} : { cpuUs }),
      ...(isComplete ? {} : { missing: watcherCount * events - watchers.lines })
    }
    return {
      name: `watch deliveries, ${watcherCount} watchers`,
      unit: 'per s',
      value: (watchers.lines / tookMs) * 1e3,
      also: details
    }
  } finally {
    watchClient.close()
  }
}

async function withBaselineServer<R>(use: (target: ApiTarget) => Promise<R>): Promise<R> {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'kabuki-bench-'))
  const pki = await ensurePki({ directory, nowMs: Date.now() })
  fs.rmSync(directory, { recursive: true, force: true })
  const bytesOf = (value: object): Uint8Array => new TextEncoder().encode(JSON.stringify(value))
  const list = {
    kind: 'List',
    items: Array.from({ length: listObjects }, (_, n) => configMap(n, `big-${n}`, listObjectBytes))
  }
  const setup: BaselineServerSetup = { ...pki.server, object: bytesOf(configMap(0)), list: bytesOf(list) }
  const worker = new Worker(new URL('./http-baseline-server.js', import.meta.url), { workerData: setup })
  const port = await new Promise<number>((resolve, reject) => {
    worker.once('message', resolve)
    worker.once('error', reject)
  })
  const load = new HttpLoad({ server: `https://127.0.0.1:${port}`, ca: pki.caPem })
  const post = (n: number) => load.request('POST', '/objects', configMap(n))
  try {
    return await use({
      load,
      // The server's CPU time cannot be measured, because it shares this process with its clients.
      cpuMs: () => Number.NaN,
      create: post,
      get: () => load.request('GET', '/object'),
      list: () => load.request('GET', '/list'),
      patch: n => load.request('PATCH', '/objects', { data: { patched: String(n) } }),
      apply: n => load.request('PATCH', '/objects', configMap(n)),
      watchPath: async () => '/watch',
      triggerEvent: post
    })
  } finally {
    load.close()
    await worker.terminate()
  }
}

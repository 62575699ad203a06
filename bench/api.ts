// The `api` benchmark measures the API over HTTP/2 and TLS. The same run measures a baseline, which is a bare server
// that returns the same bytes from memory.

import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { Worker } from 'node:worker_threads'
import { ensurePki } from '../lib/cluster/index.js'
import { withCluster } from './cluster-process.js'
import type { FloorSetup } from './floor-server.js'
import { type Answer, credentialsOf, HttpLoad, type Load } from './http-load.js'
import { configMap, createNamespace } from './objects.js'
import type { Figure, Scenario } from './scenario.js'

const inFlight = 32
const forMs = 2_000
/** The first creates are measured separately, because JIT compilation dominates at first and test clusters only live for seconds. */
const firstCreates = 3_000
const firstMsMax = 60_000
const listObjects = 200
const listObjectBytes = 10_000
const listInFlight = 2
const watchEvents = 100
const watchWriters = 8
const watchTimeoutMs = 30_000
const crowds = [200, 1000]

/** The requests that the benchmark sends, to either kabuki or the baseline server. */
interface Target {
  readonly load: HttpLoad
  readonly cpuMs: () => number
  readonly create: (n: number) => Promise<Answer>
  readonly get: (n: number) => Promise<Answer>
  readonly patch: (n: number) => Promise<Answer>
  readonly apply: (n: number) => Promise<Answer>
  readonly remove?: (n: number) => Promise<Answer>
  readonly list: () => Promise<Answer>
  readonly watchPath: () => Promise<string>
  readonly event: (n: number) => Promise<Answer>
}

export const api: Scenario = {
  name: 'api',
  what: `config maps over HTTP/2 and TLS, ${inFlight} in flight on 4 connections; peer: a bare node:http2 server with the same bytes`,
  marks: [
    // For comparison, upstream's API server with one etcd member reaches 0.12, 0.21, 0.10, 0.10, 0.09 and 0.23 of the
    // baseline server's rates.
    { figure: 'first creates', at: 'least', value: 0.2, of: 'ratio' },
    { figure: 'create', at: 'least', value: 0.3, of: 'ratio' },
    { figure: 'get', at: 'least', value: 0.6, of: 'ratio' },
    { figure: 'merge-patch', at: 'least', value: 0.28, of: 'ratio' },
    { figure: 'apply', at: 'least', value: 0.25, of: 'ratio' },
    { figure: 'list of 2 MB', at: 'least', value: 0.8, of: 'ratio' },
    { figure: 'watch deliveries, 200 watchers', at: 'least', value: 0.6, of: 'ratio' }
  ],
  run: () =>
    withCluster([], async cluster => {
      const load = new HttpLoad(credentialsOf(cluster.kubeconfig))
      const ours = await targetOf(load, () => cluster.cpuMs())
      const measured = await measure(ours)
      load.close()
      const floor = await withFloor(measure)
      return measured.map(figure => {
        const peer = floor.find(({ name }) => name === figure.name)?.value
        return peer === undefined ? figure : { ...figure, peer }
      })
    })
}

export async function targetOf(load: HttpLoad, cpuMs: () => number): Promise<Target> {
  const base = await createNamespace(load, 'load')
  const listBase = await createNamespace(load, 'lists')
  for (let n = 0; n < listObjects; n++) await load.request('POST', listBase, configMap(n, `big-${n}`, listObjectBytes))
  return {
    load,
    cpuMs,
    create: n => load.request('POST', base, configMap(n)),
    get: n => load.request('GET', `${base}/cm-${n}`),
    patch: n => load.request('PATCH', `${base}/cm-${n}`, { data: { patched: String(n) } }, 'application/merge-patch+json'),
    apply: n =>
      load.request('PATCH', `${base}/cm-${n}?fieldManager=bench&force=true`, configMap(n, `cm-${n}`), 'application/apply-patch+yaml'),
    remove: n => load.request('DELETE', `${base}/cm-${n}`),
    list: () => load.request('GET', listBase),
    watchPath: () => watchPathOf(load, base),
    event: n => load.request('POST', base, configMap(n, `event-${n}`))
  }
}

export async function watchPathOf(load: HttpLoad, base: string): Promise<string> {
  const { body } = await load.request('GET', `${base}?limit=1`)
  const { metadata } = JSON.parse(body.toString()) as { metadata: { resourceVersion: string } }
  return `${base}?watch=1&resourceVersion=${metadata.resourceVersion}`
}

export async function timed(
  target: Pick<Target, 'load' | 'cpuMs'>,
  name: string,
  flying: number,
  ask: (n: number) => Promise<Answer>,
  countMax?: number,
  limitMs = forMs
): Promise<[Figure, Load]> {
  const cpuMs = target.cpuMs()
  const done = await target.load.pump(flying, limitMs, ask, countMax)
  const cpuUs = ((target.cpuMs() - cpuMs) / done.done) * 1e3
  const { p50Ms, p99Ms, failed } = done
  const also = { p50Ms, p99Ms, ...(Number.isNaN(cpuUs) ? {} : { cpuUs }), ...(failed === 0 ? {} : { failed }) }
  return [{ name, unit: 'per s', value: done.perSecond, also }, done]
}

/** Runs the creates first and the deletes last, because gets and patches need existing objects. */
async function measure(target: Target): Promise<Figure[]> {
  let created = 0
  const [first] = await timed(target, 'first creates', inFlight, () => target.create(created++), firstCreates, firstMsMax)
  const [creates] = await timed(target, 'create', inFlight, () => target.create(created++))
  const [gets] = await timed(target, 'get', inFlight, n => target.get(n % created))
  const [lists, listed] = await timed(target, 'list of 2 MB', listInFlight, () => target.list())
  const figures: Figure[] = [first, creates, gets, { ...lists, also: { ...lists.also, megabytes: listed.bytes / listed.done / 1e6 } }]
  figures.push((await timed(target, 'merge-patch', inFlight, n => target.patch(n % created)))[0])
  figures.push((await timed(target, 'apply', inFlight, n => target.apply(n % created)))[0])
  let events = 0
  for (const crowd of crowds) figures.push(await fanOut(target, crowd, () => target.event(events++)))
  if (target.remove !== undefined) figures.push((await timed(target, 'delete', inFlight, target.remove, created))[0])
  return figures
}

export async function fanOut(
  target: Pick<Target, 'load' | 'cpuMs' | 'watchPath'>,
  crowd: number,
  event: (n: number) => Promise<Answer>,
  events = watchEvents
): Promise<Figure> {
  const watching = new HttpLoad(target.load.credentials)
  try {
    const watchers = await watching.watch(crowd, await target.watchPath())
    const cpuMs = target.cpuMs()
    const startMs = performance.now()
    await target.load.pump(watchWriters, watchTimeoutMs, event, events)
    const whole = await watchers.reach(crowd * events, watchTimeoutMs)
    const tookMs = performance.now() - startMs
    const cpuUs = ((target.cpuMs() - cpuMs) / watchers.lines) * 1e3
    const also = { ...(Number.isNaN(cpuUs) ? {} : { cpuUs }), ...(whole ? {} : { missing: crowd * events - watchers.lines }) }
    return { name: `watch deliveries, ${crowd} watchers`, unit: 'per s', value: (watchers.lines / tookMs) * 1e3, also }
  } finally {
    watching.close()
  }
}

async function withFloor<R>(use: (target: Target) => Promise<R>): Promise<R> {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'kabuki-bench-'))
  const pki = await ensurePki({ directory, nowMs: Date.now() })
  fs.rmSync(directory, { recursive: true, force: true })
  const bytesOf = (value: object): Uint8Array => new TextEncoder().encode(JSON.stringify(value))
  const list = { kind: 'List', items: Array.from({ length: listObjects }, (_, n) => configMap(n, `big-${n}`, listObjectBytes)) }
  const setup: FloorSetup = { ...pki.server, object: bytesOf(configMap(0)), list: bytesOf(list) }
  const worker = new Worker(new URL('./floor-server.js', import.meta.url), { workerData: setup })
  const port = await new Promise<number>((resolve, reject) => {
    worker.once('message', resolve)
    worker.once('error', reject)
  })
  const load = new HttpLoad({ server: `https://127.0.0.1:${port}`, ca: pki.caPem })
  const post = (n: number) => load.request('POST', '/objects', configMap(n))
  try {
    return await use({
      load,
      cpuMs: () => Number.NaN, // The server's CPU time cannot be measured, because it shares this process with its clients.
      create: post,
      get: () => load.request('GET', '/object'),
      list: () => load.request('GET', '/list'),
      patch: n => load.request('PATCH', '/objects', { data: { patched: String(n) } }),
      apply: n => load.request('PATCH', '/objects', configMap(n)),
      watchPath: async () => '/watch',
      event: post
    })
  } finally {
    load.close()
    await worker.terminate()
  }
}

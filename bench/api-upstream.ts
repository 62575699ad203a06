// The `api-upstream` benchmark runs a fixed load against a fresh server. If upstream's kube-apiserver and etcd are on
// the PATH, it alternates between kabuki and a kube-apiserver with one etcd member.

import { measureRequests, measureWatchFanOut, watchPathOf } from './api.js'
import { warmUp, withCluster } from './cluster-process.js'
import { credentialsOf, HttpLoad, type HttpResponse, requireSuccess } from './http-load.js'
import { configMap, createNamespace } from './sample-config-maps.js'
import { type Measurement, measureInRounds, type Scenario } from './scenario.js'
import { hasUpstream, withUpstream } from './upstream-control-plane.js'

const rounds = 3
const objectCount = 3_000
const inFlight = 32
const watchers = 200
const watchEvents = 200
const phaseMsMax = 60_000

export const apiUpstream: Scenario = {
  name: 'api-upstream',
  description: `3,000 config maps over HTTP/2 and TLS, from three stores; median of ${rounds} fresh servers; peer: kube-apiserver with one etcd`,
  targets: [
    { measurement: 'first creates', at: 'least', value: 2, of: 'ratio' },
    { measurement: 'create', at: 'least', value: 2.5, of: 'ratio' },
    { measurement: 'get', at: 'least', value: 3, of: 'ratio' },
    { measurement: 'list of 2 MB', at: 'least', value: 8, of: 'ratio' },
    { measurement: 'list by label', at: 'least', value: 3, of: 'ratio' },
    { measurement: 'merge-patch', at: 'least', value: 2.5, of: 'ratio' },
    { measurement: 'apply', at: 'least', value: 2.5, of: 'ratio' },
    { measurement: `watch deliveries, ${watchers} watchers`, at: 'least', value: 2.5, of: 'ratio' },
    { measurement: 'the whole load', at: 'least', value: 3, of: 'ratio' }
  ],
  async run() {
    await warmUp()
    return measureInRounds(
      rounds,
      () => withCluster([], measure),
      hasUpstream() ? () => withUpstream(measure) : undefined
    )
  }
}

async function measure(server: { readonly kubeconfig: string; cpuMs(): number }): Promise<Measurement[]> {
  const load = new HttpLoad(credentialsOf(server.kubeconfig))
  const target = { load, cpuMs: () => server.cpuMs() }
  const measurements: Measurement[] = []
  const runPhase = async (
    name: string,
    count: number,
    concurrency: number,
    sendRequest: (n: number) => Promise<HttpResponse>
  ): Promise<void> => {
    const [measurement] = await measureRequests(
      target,
      name,
      concurrency,
      async n => requireSuccess(await sendRequest(n)),
      count,
      phaseMsMax
    )
    measurements.push(measurement)
  }
  const startCpuMs = server.cpuMs()
  try {
    const first = await createNamespace(load, 'first')
    await runPhase('first creates', objectCount, inFlight, n => load.request('POST', first, configMap(n)))
    const base = await createNamespace(load, 'load')
    const patch = (n: number) =>
      load.request('PATCH', `${base}/cm-${n}`, { data: { p: String(n) } }, 'application/merge-patch+json')
    const apply = (n: number) => {
      const appliedConfig = {
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata: { name: `cm-${n}` },
        data: { s: String(n) }
      }
      return load.request(
        'PATCH',
        `${base}/cm-${n}?fieldManager=load&force=true`,
        appliedConfig,
        'application/apply-patch+yaml'
      )
    }
    await runPhase('create', objectCount, inFlight, n => load.request('POST', base, configMap(n)))
    await runPhase('get', 2 * objectCount, inFlight, n => load.request('GET', `${base}/cm-${n % objectCount}`))
    await runPhase('list of 2 MB', 20, 2, () => load.request('GET', base))
    await runPhase('list by label', 60, 4, () => load.request('GET', `${base}?labelSelector=shard%3D3`))
    await runPhase('merge-patch', objectCount, inFlight, patch)
    await runPhase('apply', objectCount, inFlight, apply)
    const triggerEvent = (n: number) => load.request('POST', base, configMap(0, `event-${n}`))
    measurements.push(
      await measureWatchFanOut(
        { ...target, watchPath: () => watchPathOf(load, base) },
        watchers,
        triggerEvent,
        watchEvents
      )
    )
    await runPhase('delete', objectCount, inFlight, n => load.request('DELETE', `${base}/cm-${n}`))
    return [
      ...measurements,
      { name: 'the whole load', unit: 's of processor', value: (server.cpuMs() - startCpuMs) / 1e3, isCost: true }
    ]
  } finally {
    load.close()
  }
}

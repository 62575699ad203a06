// The `api-upstream` benchmark runs a fixed load against a fresh server. If upstream's kube-apiserver and etcd are on
// the PATH, it alternates between kabuki and a kube-apiserver with one etcd member.

import { setTimeout as sleep } from 'node:timers/promises'
import { fanOut, timed, watchPathOf } from './api.js'
import { warmUp, withCluster } from './cluster-process.js'
import { type Answer, answered, credentialsOf, HttpLoad } from './http-load.js'
import { configMap, createNamespace } from './objects.js'
import { type Figure, inRounds, type Scenario } from './scenario.js'
import { hasUpstream, withUpstream } from './upstream.js'

const rounds = 3
const objects = 3_000
const inFlight = 32
const watchers = 200
const watchEvents = 200
const phaseMsMax = 60_000
const pauseMs = 300

export const apiUpstream: Scenario = {
  name: 'api-upstream',
  what: `3,000 config maps over HTTP/2 and TLS, from three stores; median of ${rounds} fresh servers; peer: kube-apiserver with one etcd`,
  marks: [
    { figure: 'first creates', at: 'least', value: 2, of: 'ratio' },
    { figure: 'create', at: 'least', value: 2.5, of: 'ratio' },
    { figure: 'get', at: 'least', value: 3, of: 'ratio' },
    { figure: 'list of 2 MB', at: 'least', value: 8, of: 'ratio' },
    { figure: 'list by label', at: 'least', value: 3, of: 'ratio' },
    { figure: 'merge-patch', at: 'least', value: 2.5, of: 'ratio' },
    { figure: 'apply', at: 'least', value: 2.5, of: 'ratio' },
    { figure: `watch deliveries, ${watchers} watchers`, at: 'least', value: 2.5, of: 'ratio' },
    { figure: 'the whole load', at: 'least', value: 3, of: 'ratio' }
  ],
  async run() {
    await warmUp()
    return inRounds(rounds, () => withCluster([], measure), hasUpstream() ? () => withUpstream(measure) : undefined)
  }
}

async function measure(server: { readonly kubeconfig: string; cpuMs(): number }): Promise<Figure[]> {
  const load = new HttpLoad(credentialsOf(server.kubeconfig))
  const target = { load, cpuMs: () => server.cpuMs() }
  const figures: Figure[] = []
  const phase = async (name: string, count: number, flying: number, ask: (n: number) => Promise<Answer>): Promise<void> => {
    const [figure] = await timed(target, name, flying, async n => answered(await ask(n)), count, phaseMsMax)
    figures.push(figure)
  }
  const beganCpuMs = server.cpuMs()
  try {
    const first = await createNamespace(load, 'first')
    await phase('first creates', objects, inFlight, n => load.request('POST', first, configMap(n)))
    // Deletes the namespace, as a test would when it cleans up. Only kabuki runs a namespace controller here, which
    // deletes the contents during the next phase.
    answered(await load.request('DELETE', '/api/v1/namespaces/first'))
    await sleep(pauseMs)
    const base = await createNamespace(load, 'load')
    const patch = (n: number) => load.request('PATCH', `${base}/cm-${n}`, { data: { p: String(n) } }, 'application/merge-patch+json')
    const apply = (n: number) => {
      const wish = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: `cm-${n}` }, data: { s: String(n) } }
      return load.request('PATCH', `${base}/cm-${n}?fieldManager=load&force=true`, wish, 'application/apply-patch+yaml')
    }
    await phase('create', objects, inFlight, n => load.request('POST', base, configMap(n)))
    await phase('get', 2 * objects, inFlight, n => load.request('GET', `${base}/cm-${n % objects}`))
    await phase('list of 2 MB', 20, 2, () => load.request('GET', base))
    await phase('list by label', 60, 4, () => load.request('GET', `${base}?labelSelector=shard%3D3`))
    await phase('merge-patch', objects, inFlight, patch)
    await phase('apply', objects, inFlight, apply)
    const event = (n: number) => load.request('POST', base, configMap(0, `event-${n}`))
    figures.push(await fanOut({ ...target, watchPath: () => watchPathOf(load, base) }, watchers, event, watchEvents))
    await phase('delete', objects, inFlight, n => load.request('DELETE', `${base}/cm-${n}`))
    return [...figures, { name: 'the whole load', unit: 's of processor', value: (server.cpuMs() - beganCpuMs) / 1e3, isCost: true }]
  } finally {
    load.close()
  }
}

// Probes the NodePorts of a cluster in which the kube-proxy of `worker-1` fails.

import http from 'node:http'
import { type Experiment, inDefault, type Probes } from '../experiment.js'
import { actions, createPod, faultOn, named, pods, requireReady } from './objects.js'

const callTimeoutMs = 1000

async function createService(probe: Probes, name: string): Promise<number> {
  const spec = { type: 'NodePort', selector: { app: 'web' }, ports: [{ port: 80 }] }
  const service = await probe.request('POST', `${inDefault}/services`, { ...named(name), spec })
  return service.spec.ports[0].nodePort
}

async function nodeAddresses(probe: Probes): Promise<string[]> {
  const nodes = await probe.list('/api/v1/nodes')
  return nodes.map(({ status }) => status.addresses.find(({ type }) => type === 'InternalIP').address)
}

const responds = (host: string, port: number): Promise<boolean> =>
  new Promise(resolve => {
    const request = http.get({ host, port, agent: false, signal: AbortSignal.timeout(callTimeoutMs) }, response => {
      response.destroy()
      resolve(true)
    })
    request.on('error', () => resolve(false))
  })

const ofProxy = actions.map(
  (action): Experiment => ({
    name: `kube-proxy, ${action}`,
    nodes: 2,
    hasProxies: true,
    async run(probe) {
      const [faulty, healthy] = await nodeAddresses(probe)
      const onBothNodes = async (port: number) => ({
        faulty: await responds(faulty, port),
        healthy: await responds(healthy, port)
      })
      await createPod(probe, 'web', { nodeName: 'worker-2' })
      await requireReady(probe, 'web')
      const kept = await createService(probe, 'kept')
      const deleted = await createService(probe, 'deleted')
      for (const host of [faulty, healthy]) await probe.require('the NodePorts respond', () => responds(host, deleted))
      await probe.inject(faultOn(action, 'worker-1/kube-proxy'))
      probe.record('a call to an old Service fails', await probe.when(async () => !(await responds(faulty, kept)), 5))
      const added = await createService(probe, 'added')
      await probe.request('DELETE', `${inDefault}/services/deleted`)
      await probe.at(10)
      probe.record('new and deleted Services respond', {
        added: await onBothNodes(added),
        deleted: await onBothNodes(deleted)
      })
      await probe.heal()
      probe.record(
        'it catches up',
        await probe.when(async () => (await responds(faulty, added)) && !(await responds(faulty, deleted)), 60)
      )
    }
  })
)

const replacedPod: Experiment = {
  name: 'kube-proxy, kill and a new pod',
  nodes: 2,
  hasProxies: true,
  async run(probe) {
    const [faulty, healthy] = await nodeAddresses(probe)
    await createPod(probe, 'web', { nodeName: 'worker-2' })
    await requireReady(probe, 'web')
    const port = await createService(probe, 'web')
    for (const host of [faulty, healthy]) await probe.require('the NodePort responds', () => responds(host, port))
    await probe.inject({ action: 'kill', target: 'worker-1/kube-proxy' })
    await probe.request('DELETE', `${pods}/web`)
    await probe.require('the pod is gone', async () => (await probe.send('GET', `${pods}/web`)).status === 404)
    await createPod(probe, 'web', { nodeName: 'worker-2' })
    await requireReady(probe, 'web')
    await probe.plane.sleep(3)
    probe.record('the Service responds', {
      faulty: await responds(faulty, port),
      healthy: await responds(healthy, port)
    })
  }
}

export const kubeProxyExperiments = [...ofProxy, replacedPod]

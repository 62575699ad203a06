// Tests the `stop` fault on threads, and what a client on HTTP/1.1 or HTTP/2 sees of an API server that shuts down.

import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect } from 'node:http2'
import { Agent, get } from 'node:https'
import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { parse } from 'yaml'
import { type RunningCluster, startCluster } from '../../lib/index.js'
import { useSharedCluster } from './shared-cluster.js'

const sharedCluster = await useSharedCluster()
const watchPath = '/api/v1/namespaces/default/configmaps?watch=1'
const configMap = (name: string) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name } })

function connectionOf(cluster: RunningCluster) {
  const { clusters, users } = parse(readFileSync(cluster.kubeconfig, 'utf8'))
  const decode = (text: string) => Buffer.from(text, 'base64')
  const { user } = users[0]
  const ca = decode(clusters[0].cluster['certificate-authority-data'])
  return {
    server: clusters[0].cluster.server,
    tls: { ca, cert: decode(user['client-certificate-data']), key: decode(user['client-key-data']) }
  }
}

async function eventually(isTrue: () => unknown): Promise<void> {
  for (const deadlineMs = Date.now() + 60_000; !(await isTrue()); await sleep(50))
    if (Date.now() > deadlineMs) throw new Error(`not in a minute: ${isTrue}`)
}

t.test('a stopped API server refuses connections, keeps its watches, and ends them when it is resumed', async t => {
  const cluster = sharedCluster
  const { server, tls } = connectionOf(cluster)
  const session = connect(server, tls).on('error', () => undefined)
  const overHttp2 = session.request({ ':path': watchPath }).on('error', () => undefined)
  await once(overHttp2, 'response')
  const [overHttp1] = await once(get(server + watchPath, { agent: new Agent(tls) }), 'response')
  const watches = [overHttp2, overHttp1.on('error', () => undefined)].map(stream => stream.resume())
  const goaway = once(session, 'goaway')
  await cluster.chaos.stop('apiserver')
  await goaway
  const [error] = await once(get(`${server}/readyz`, { agent: new Agent(tls) }), 'error')
  t.equal(error.code, 'ECONNREFUSED')
  await sleep(2_500)
  t.notOk(watches.some(({ destroyed }) => destroyed))
  await cluster.chaos.resume('apiserver')
  await eventually(() => watches.every(({ destroyed }) => destroyed))
  await eventually(() => cluster.client.apply(configMap('after')).catch(() => false))
  await eventually(
    async () => (await cluster.client.request('GET', '/api/v1/namespaces/default/endpoints/kubernetes')).subsets
  )
})

t.test('a cluster works while one of each component is stopped, and again after all are resumed', async t => {
  const cluster = await startCluster({ nodes: 2, stores: 3, apiservers: 2, schedulers: 2, controllerManagers: 2 })
  t.teardown(() => cluster.stop())
  const runPod = async (name: string, nodeSelector: object) => {
    const pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name },
      spec: { nodeSelector, containers: [{ name, image: 'nginx' }] }
    }
    await eventually(() => cluster.client.apply(pod).catch(() => false))
    await cluster.client.until(pod, found => found?.status?.phase === 'Running', { timeoutMs: 60_000 })
  }
  const targets = [
    'store:leader',
    'control-0/apiserver',
    'scheduler:leader',
    'controller-manager:follower',
    'worker-1/kubelet'
  ]
  for (const target of [...targets, 'worker-1/kube-proxy']) t.match(await cluster.chaos.stop(target), /^stopping /)
  await runPod('during', { 'kubernetes.io/hostname': 'worker-2' })
  await cluster.chaos.heal({ all: true })
  await runPod('after', { 'kubernetes.io/hostname': 'worker-1' })
})

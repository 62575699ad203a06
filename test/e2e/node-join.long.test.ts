// Tests kabuki's side of joining and removing a real node. The test acts as the kubelet, in its own network namespace.
// `real-nodes.long.test.ts` uses upstream's kubelet instead.

import { execFile, execFileSync } from 'node:child_process'
import * as https from 'node:https'
import * as path from 'node:path'
import t from 'tap'
import { Lab, rerunInOwnNetwork } from '../../build/emulated-machines/index.js'
import { Client, startCluster } from '../../lib/index.js'
import { skipUnlessLong } from '../support/long.js'
import { command, until } from './cli-cluster-harness.js'

const skipReason = skipUnlessLong || Lab.unavailableReason(['openssl'])
if (skipReason !== undefined) {
  t.plan(0, skipReason)
  process.exit()
}
rerunInOwnNetwork()

const waitTimeoutMs = 60_000
const address = '198.18.0.253'
t.setTimeout(0)
const lab = await Lab.start()
lab.attachSelf()
const cluster = await startCluster({ advertiseAddress: address, nodeGraceMs: 3_600_000 })
t.teardown(async () => {
  await cluster.stop()
  await lab.stop()
})
const { client } = cluster
const kubeletClient = new Client(await cluster.kubeconfigFor({ user: 'system:node:far', groups: ['system:nodes'] }))
t.teardown(() => kubeletClient.close())

const kabuki = (...args: string[]): Promise<{ code: number; stdout: string; stderr: string }> =>
  new Promise(resolve =>
    execFile(process.execPath, [command, 'node', ...args, '--data-dir', cluster.dataDir], (error, stdout, stderr) =>
      resolve({ code: Number(error?.code ?? 0), stdout, stderr })
    )
  )
const get = (path: string): Promise<any> => client.request('GET', path)
const mergePatch = (path: string, patch: object, sender = client): Promise<any> =>
  sender.request('PATCH', path, patch, 'application/merge-patch+json')
const taintsOf = async (name: string): Promise<string[]> =>
  ((await get(`/api/v1/nodes/${name}`)).spec.taints ?? []).map(({ key }: any) => key)
const configMapsPath = '/api/v1/namespaces/kube-system/configmaps'
const pods = '/api/v1/namespaces/default/pods'
const csrPath = '/apis/certificates.k8s.io/v1/certificatesigningrequests'
const standInKey = 'kabuki.dev/stand-in'

const makeNode = (name: string, kubeletVersion = 'v1.34.3', labels = {}) => ({
  apiVersion: 'v1',
  kind: 'Node',
  metadata: { name, labels },
  status: {
    nodeInfo: { kubeletVersion },
    addresses: [address, '198.18.0.2'].map(address => ({ type: 'InternalIP', address })),
    allocatable: { cpu: '1', memory: '1Gi', pods: '10' },
    conditions: [{ type: 'Ready', status: 'True' }]
  }
})

function makeCsr(node: string, signer: string, usage: string, hosts?: string): object {
  const key = [
    '-newkey',
    'ec',
    '-pkeyopt',
    'ec_paramgen_curve:P-256',
    '-nodes',
    '-keyout',
    path.join(cluster.dataDir, 'test.key')
  ]
  const names = [
    '-subj',
    `/O=system:nodes/CN=system:node:${node}`,
    ...(hosts ? ['-addext', `subjectAltName=${hosts}`] : [])
  ]
  const request = execFileSync('openssl', ['req', '-new', ...key, ...names], { stdio: 'pipe' }).toString('base64')
  return {
    metadata: { generateName: 'csr-' },
    spec: { signerName: `kubernetes.io/${signer}`, usages: [usage], request }
  }
}

t.test('an external kubelet cannot impersonate a kabuki node, and must have a supported version', async t => {
  await t.rejects(kubeletClient.create(makeNode('far', 'v1.30.1')), /kubelet v1\.30\.1 is not supported/)
  await t.rejects(kubeletClient.create(makeNode('far', 'v1.34.3', { [standInKey]: 'true' })), /is reserved for kabuki/)
  const impostor = new Client(await cluster.kubeconfigFor({ user: 'system:node:worker-7', groups: ['system:nodes'] }))
  t.teardown(() => impostor.close())
  await t.rejects(impostor.create(makeNode('worker-7')), /reserved for kabuki's own nodes/)
  t.strictSame(await taintsOf('worker-1'), [], 'the rejected registrations do not taint the stand-in nodes')
})

t.test('the stand-in nodes are tainted once, when the first real kubelet joins', async t => {
  await kubeletClient.create(makeNode('far'))
  await until('worker-1 is tainted', async () => (await taintsOf('worker-1')).includes(standInKey), waitTimeoutMs)
  await t.rejects(
    mergePatch('/api/v1/nodes/far/status', { status: { nodeInfo: { kubeletVersion: 'v1.35.0' } } }, kubeletClient),
    /is not supported/
  )
  t.strictSame(
    await taintsOf(await cluster.nodes.add()),
    [standInKey],
    'a stand-in node added later starts with the taint'
  )
  await mergePatch('/api/v1/nodes/worker-2', { spec: { taints: null } })
  t.match(
    await kabuki('join-command', '-o', 'json'),
    { stdout: /"tainted": 1,/ },
    'a node whose taint was removed is not tainted again'
  )
  await cluster.nodes.remove('worker-2')
  await mergePatch(`${configMapsPath}/kabuki-stand-ins`, { data: { taint: 'false' } })
  t.strictSame(await taintsOf(await cluster.nodes.add()), [])
  await cluster.nodes.remove('worker-2')
})

t.test(
  'a bootstrap token can request certificates, except for reserved node names and unsupported kubelet versions',
  async t => {
    const { stdout, stderr } = await kabuki('join-command', '--ttl', '10m')
    t.match(
      stdout,
      /^kubeadm join 198\.18\.0\.253:\d+ --token \w{6}\.\w{16} --discovery-token-ca-cert-hash sha256:\w{64}\n$/
    )
    t.match(stderr, /CNI.*ip route.*NoSchedule/s)
    const { ca } = await cluster.certificate()
    const submitCsr = (node: string, version: string): Promise<string> =>
      new Promise((resolve, reject) => {
        const headers = {
          authorization: `Bearer ${stdout.split(' ')[4]}`,
          'user-agent': `kubelet/${version} (linux/amd64)`,
          'content-type': 'application/json'
        }
        https
          .request(`https://${stdout.split(' ')[2]}${csrPath}`, { method: 'POST', ca, headers }, async response =>
            resolve(`${response.statusCode} ${(await response.toArray()).join('')}`)
          )
          .on('error', reject)
          .end(JSON.stringify(makeCsr(node, 'kube-apiserver-client-kubelet', 'client auth')))
      })
    t.match(await submitCsr('m1-worker-1', 'v1.34.3'), /^403 .*--node-name/)
    t.match(await submitCsr('near', 'v1.35.1'), /^403 .*is not supported/)
    t.strictSame((await get(csrPath)).items, [])
    t.match(await submitCsr('near', 'v1.31.0'), /^201/)
    await cluster.clock.advance(11 * 60_000)
    t.match(await submitCsr('near', 'v1.34.3'), /^401/, 'the token is rejected after it expires')
  }
)

t.test('requests for serving certificates are signed, denied, or left for manual approval', async t => {
  const servingCsrOutcome = async (hosts: string, select: (request: any) => unknown): Promise<unknown> => {
    const { metadata } = await kubeletClient.request(
      'POST',
      csrPath,
      makeCsr('far', 'kubelet-serving', 'server auth', hosts)
    )
    return until(
      `the request for ${hosts} is processed`,
      async () => select(await get(`${csrPath}/${metadata.name}`)),
      waitTimeoutMs
    )
  }
  t.ok(await servingCsrOutcome('DNS:far,IP:198.18.0.2', ({ status }) => status.certificate))
  t.match(await servingCsrOutcome(`DNS:far,IP:${address}`, ({ status }) => status.conditions), [
    { type: 'Denied', message: /address of the API/ }
  ])
  t.match(
    await servingCsrOutcome('IP:198.18.0.9', ({ metadata }) => metadata.annotations?.['kabuki.dev/not-approved']),
    /not among/
  )
})

t.test('join-command preserves the changes of an administrator', async t => {
  const proxy = '/apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy'
  const approval = '/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/kubeadm:node-autoapprove-bootstrap'
  const info = '/api/v1/namespaces/kube-public/configmaps/cluster-info'
  await mergePatch(`${configMapsPath}/kubelet-config`, { data: { kubelet: 'mine' } })
  await client.request('DELETE', approval)
  await mergePatch(info, {
    data: { kubeconfig: (await get(info)).data.kubeconfig.replace(/server: .*/, 'server: https://balancer.test') }
  })
  await kabuki('join-command', '--image-repository', 'mirror.test:5000/k8s')
  t.match(await kabuki('join-command'), {
    stdout: /^kubeadm join balancer\.test:443 /,
    stderr: /mirror\.test:5000\/k8s\/kube-proxy/
  })
  t.equal((await get(`${configMapsPath}/kubelet-config`)).data.kubelet, 'mine')
  await t.rejects(get(approval), /not found/)
  await client.request('DELETE', proxy)
  t.match(await kabuki('join-command'), { code: 0, stderr: /warning: the DaemonSet kube-proxy was deleted/ })
})

t.test(
  'a DaemonSet that tolerates everything skips stand-in nodes, and a real node gets no stand-in volume',
  async t => {
    await client.apply(`
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: { name: agent }
    spec:
      selector: { matchLabels: { app: agent } }
      template:
        metadata: { labels: { app: agent } }
        spec: { tolerations: [{ operator: Exists }], containers: [{ name: c, image: nginx }] }`)
    const agent = { apiVersion: 'apps/v1', kind: 'DaemonSet', metadata: { name: 'agent' } }
    t.match(await client.until(agent, (set: any) => set.status.currentNumberScheduled > 0), {
      status: { desiredNumberScheduled: 1 }
    })
    const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } }
    const metadata = { name: 'data', annotations: { 'volume.kubernetes.io/selected-node': 'far' } }
    await client.create({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec })
    const events = async (): Promise<string> => JSON.stringify(await client.list('v1', 'Event'))
    await until(
      'an event explains why the claim is pending',
      async () => (await events()).includes('far is a real one'),
      waitTimeoutMs
    )
    t.strictSame(await client.list('v1', 'PersistentVolume'), [])
  }
)

t.test('node remove respects disruption budgets, times out, and can be forced', async t => {
  t.match(await kabuki('remove', 'nobody'), { code: 1, stderr: /runs no node "nobody"/ })
  t.match(await kabuki('remove', 'worker-1', '--force'), { code: 1, stderr: /--force only applies to real nodes/ })
  const spec = { nodeName: 'far', containers: [{ name: 'c', image: 'nginx' }] }
  await client.create({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'bare', labels: { app: 'db' } }, spec })
  t.match(await kabuki('remove', 'far'), { code: 1, stderr: /no controller would replace default\/bare/ })
  t.notOk((await get('/api/v1/nodes/far')).spec.unschedulable, 'the rejected removal does not cordon the node')

  const owner = await client.create({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'owner' } } as any)
  const ownerReferences = [
    { apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid: owner.metadata.uid, controller: true }
  ]
  await mergePatch(`${pods}/bare`, { metadata: { ownerReferences } })
  await mergePatch(`${pods}/bare/status`, {
    status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] }
  })
  const budget = { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata: { name: 'db' } }
  await client.create({ ...budget, spec: { minAvailable: 1, selector: { matchLabels: { app: 'db' } } } })
  await client.until(budget, (current: any) => current.status.currentHealthy === 1)
  t.match(await kabuki('remove', 'far', '--timeout', '1s'), {
    code: 1,
    stderr: /default\/bare: The disruption budget db .*uncordon far/s
  })
  t.equal((await get(`${pods}/bare`)).metadata.deletionTimestamp, undefined)

  await client.delete(budget)
  t.match(
    await kabuki('remove', 'far', '--timeout', '0s'),
    { code: 1, stderr: /default\/bare: it is terminating/ },
    'the pod stays terminating because no kubelet confirms its deletion'
  )
  t.match(await kabuki('remove', 'far', '--timeout', '0s', '--force'), {
    code: 0,
    stdout: /^removed far\n.*kubeadm reset/s
  })
  await t.rejects(get(`${pods}/bare`), /not found/)
  await t.rejects(get('/api/v1/nodes/far'), /not found/)
})

// Tests cluster DNS from stand-ins, from a module pod and from the host. It covers injected faults, network policies,
// and replacing the built-in DNS server with a user's own.

import { Resolver } from 'node:dns/promises'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import t from 'tap'
import { kubectlPath } from '../../build/kubectl-helm-binaries.js'
import { skipUnlessLong } from '../support/long.js'
import { kubectlEnv, portStart, run, until } from './cli-cluster-harness.js'

if (skipUnlessLong) {
  t.plan(0, skipUnlessLong)
  process.exit()
}
const { startCluster } = (await import(
  new URL('../../bundle/index.js', import.meta.url).href
)) as typeof import('../../lib/index.js')
const timeout = 600_000
const waitTimeoutMs = 60_000
t.setTimeout(0)

const folder = mkdtempSync(path.join(tmpdir(), 'kabuki-dns-'))
const name = 'kubernetes.default.svc.cluster.local.'
const customServerAddress = '192.0.2.7'
const sources = {
  // This DNS server responds to every query with one A record.
  'server.mjs': `import { createSocket } from 'node:dgram'
    const socket = createSocket('udp4').on('message', (query, { address, port }) => {
      const question = query.subarray(12, query.indexOf(0, 12) + 5)
      const record = [192, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, ${customServerAddress.split('.')}]
      socket.send(Buffer.of(query[0], query[1], 129, 128, 0, 1, 0, 1, 0, 0, 0, 0, ...question, ...record), port, address)
    }).bind(process.env.PORT, process.env.HOST)`,
  'module.mjs': `import { lookup } from 'node:dns'
    import { createServer } from 'node:http'
    createServer((_, response) => lookup('${name}', (error, address) => response.end(error?.code ?? address))).listen(80)`
}
for (const [file, source] of Object.entries(sources)) writeFileSync(path.join(folder, file), source)
const images = [{ name: 'server:1', command: [process.execPath, path.join(folder, 'server.mjs')] }]
const flags = [`--image=module=${path.join(folder, 'module.mjs')}`]
const start = (...extraArgs: string[]) =>
  startCluster({
    port: portStart,
    nodes: 2,
    stores: 1,
    dataDir: path.join(folder, 'data'),
    images,
    flags: [...flags, ...extraArgs]
  })
let cluster = await start()
t.teardown(async () => {
  await cluster.stop()
  rmSync(folder, { recursive: true, force: true })
})

const kubectl = async (line: string, ...extraArgs: string[]): Promise<string> =>
  (
    await run(
      kubectlPath(),
      [`--kubeconfig=${cluster.kubeconfig}`, ...line.split(' '), ...extraArgs],
      kubectlEnv(cluster.dataDir)
    )
  ).stdout.trim()
const fieldOf = (object: string, field: string): Promise<string> => kubectl(`get ${object} -o jsonpath={${field}}`)
const patch = (object: string, body: object) =>
  kubectl(`-n kube-system patch ${object} --type merge -p`, JSON.stringify(body))
const applyPod = (name: string, namespace: string, container: object) =>
  cluster.client.apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace, labels: { app: name } },
    spec: { nodeName: 'worker-1', containers: [{ name, ...container }] }
  })
const apiServiceIp = await fieldOf('service kubernetes', '.spec.clusterIP')
const dnsServiceIp = await fieldOf('-n kube-system service kube-dns', '.spec.clusterIP')
const hostResolver = new Resolver({ timeout: 2_000, tries: 2 })
hostResolver.setServers([dnsServiceIp, `${dnsServiceIp}:50053`])
const resolveFromHost = (): Promise<string> => hostResolver.resolve4(name).then(String, () => 'nothing')

async function resolveFromPods(): Promise<string> {
  const lookups = [
    kubectl(`exec shell -- dig +short ${name}`),
    kubectl('get --raw /api/v1/namespaces/default/pods/module:80/proxy/')
  ]
  return (await Promise.all(lookups)).join()
}
const untilHostResolvesTo = (expected: string) =>
  until(`the host resolves the name to ${expected}`, async () => (await resolveFromHost()) === expected, waitTimeoutMs)
/** Requires the expected address three times in a row, so that the test notices if two DNS servers are alternating. */
const untilPodsResolveTo = (expected: string) =>
  until(
    `pods resolve the name to ${expected}`,
    async () =>
      [await resolveFromPods(), await resolveFromPods(), await resolveFromPods()].every(
        got => got === `${expected},${expected}`
      ),
    waitTimeoutMs
  )
const untilPodLookupsFail = () =>
  until('lookups fail', async () => (await resolveFromPods()) === ',EAI_AGAIN', waitTimeoutMs)

t.test('killing or pausing DNS before its first use makes lookups fail until it is resumed', { timeout }, async t => {
  await cluster.chaos.kill('dns', { stayDown: true })
  t.equal(await resolveFromHost(), 'nothing')
  await cluster.chaos.resume('dns')
  t.ok(await untilHostResolvesTo(apiServiceIp))
  await cluster.stop()
  cluster = await start()
  await cluster.chaos.pause('*/dns')
  t.equal(await resolveFromHost(), 'nothing')
  await cluster.chaos.resume('dns')
  t.ok(await untilHostResolvesTo(apiServiceIp))
})

t.test('lookups fail while DNS is paused, but work without kube-proxy or the control plane', { timeout }, async t => {
  await applyPod('shell', 'default', { image: 'tutum/dnsutils', command: ['sleep', 'infinity'] })
  await applyPod('module', 'default', { image: 'module' })
  await applyPod('server', 'kube-system', { image: 'server:1', ports: [{ containerPort: 53, protocol: 'UDP' }] })
  t.ok(await untilPodsResolveTo(apiServiceIp))
  await cluster.chaos.pause('dns')
  t.ok(await untilPodLookupsFail())
  await cluster.chaos.resume('dns')
  await cluster.chaos.pause('*/kube-proxy')
  t.ok(await untilPodsResolveTo(apiServiceIp))
  await cluster.chaos.kill('*/kube-proxy', { stayDown: true })
  t.ok(await untilPodsResolveTo(apiServiceIp))
  await cluster.chaos.kill('control-0', { stayDown: true })
  t.ok(await untilHostResolvesTo(apiServiceIp))
  await cluster.chaos.resume('control-0,*/kube-proxy')
  t.ok(await untilPodsResolveTo(apiServiceIp))
})

t.test(
  '12,000 lookups, each from a new client, do not exhaust the UDP sessions of the cluster network',
  { timeout },
  async t => {
    for (let count = 0; count < 12_000; count++) {
      const resolver = new Resolver({ timeout: 5_000, tries: 1 })
      resolver.setServers(hostResolver.getServers())
      await resolver.resolve4(name)
    }
    t.pass()
  }
)

t.test('a stand-in receives a large DNS response over TCP', { timeout }, async t => {
  const head = { apiVersion: 'v1', metadata: { name: 'many', namespace: 'default' } }
  const addresses = Array.from({ length: 100 }, (_, at) => ({ ip: `192.0.2.${at + 1}` }))
  await cluster.client.apply({ ...head, kind: 'Service', spec: { clusterIP: 'None' } })
  await cluster.client.apply({ ...head, kind: 'Endpoints', subsets: [{ addresses, ports: [{ port: 80 }] }] })
  t.ok(
    await until(
      'all 100 addresses are resolved',
      async () => (await kubectl('exec shell -- getent hosts many')).split('\n').length === 100,
      waitTimeoutMs
    )
  )
  await kubectl('delete service many')
})

t.test('the DNS component may only read the resources that it needs', { timeout }, async t => {
  const permissions = ['watch endpointslices', 'list pods', 'update services']
  t.strictSame(await Promise.all(permissions.map(permission => kubectl(`auth can-i --as kabuki:dns ${permission}`))), [
    'yes',
    'no',
    'no'
  ])
})

t.test('egress policies apply to lookups', { timeout }, async t => {
  const head = {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { name: 'out', namespace: 'default' }
  }
  const allow = (...egress: object[]) =>
    cluster.client.apply({ ...head, spec: { podSelector: {}, policyTypes: ['Egress'], egress } })
  await allow()
  t.ok(await untilPodLookupsFail())
  await allow({ to: [{ namespaceSelector: {}, podSelector: { matchLabels: { 'k8s-app': 'kube-dns' } } }] })
  t.ok(await untilPodsResolveTo(apiServiceIp))
  await kubectl('delete networkpolicy out')
})

t.test(
  'a selector on the kube-dns Service replaces the built-in DNS server, even across a restart',
  { timeout },
  async t => {
    await cluster.chaos.kill('controller-manager', { stayDown: true })
    await patch('service kube-dns', { spec: { selector: { app: 'server' } } })
    await cluster.stop()
    cluster = await start()
    t.ok(await untilPodsResolveTo(customServerAddress))
    await patch('service kube-dns', { spec: { selector: null } })
    t.ok(await untilPodsResolveTo(apiServiceIp))
  }
)

t.test('custom endpoints for the kube-dns Service replace the built-in DNS server', { timeout }, async t => {
  const ip = await fieldOf('-n kube-system pod server', '.status.podIP')
  const ports = [{ name: 'dns', port: 53, protocol: 'UDP' }]
  const metadata = { name: 'kube-dns', namespace: 'kube-system', labels: { 'kubernetes.io/service-name': 'kube-dns' } }
  const endpoints = [{ addresses: [ip] }]
  const slice = { apiVersion: 'discovery.k8s.io/v1', kind: 'EndpointSlice', addressType: 'IPv4', endpoints, ports }
  const overrides = {
    'endpoints kube-dns': () =>
      cluster.client.apply({
        apiVersion: 'v1',
        kind: 'Endpoints',
        metadata,
        subsets: [{ addresses: [{ ip }], ports }]
      }),
    'endpointslice mine': () => cluster.client.apply({ ...slice, metadata: { ...metadata, name: 'mine' } }),
    'endpointslice kube-dns': () => patch('endpointslice kube-dns', { endpoints })
  }
  for (const [object, replace] of Object.entries(overrides)) {
    await replace()
    await cluster.chaos.kill('apiserver')
    t.ok(await untilPodsResolveTo(customServerAddress), object)
    await kubectl(`-n kube-system delete ${object}`)
    t.ok(await untilPodsResolveTo(apiServiceIp), `the built-in DNS server is used again after deleting ${object}`)
  }
})

t.test('DNS still works after the Service IP range changes', { timeout }, async t => {
  await cluster.stop()
  cluster = await start('--service-cluster-ip-range=10.97.0.0/16')
  t.ok(await untilPodsResolveTo(apiServiceIp))
})

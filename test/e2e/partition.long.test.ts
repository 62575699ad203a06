// Tests how a network partition appears to stand-ins, module pods and the host. It also tests a Service whose pod is
// not listening.

import * as fs from 'node:fs'
import * as net from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { canBindLowPorts } from '../support/host.js'
import { skipUnlessLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'
import { hostPortOf, TestCluster, until } from './cli-cluster-harness.js'

if (skipUnlessLong) {
  t.plan(0, String(skipUnlessLong))
  process.exit()
}

/** How long clients must keep waiting. It exceeds 5 s, which is when a connection dropped by a NetworkPolicy fails. */
const hangMs = 7_000
const folder = testdir(t)
fs.writeFileSync(
  `${folder}/caller.mjs`,
  `import { createSocket } from 'node:dgram'
import { connect } from 'node:net'
export default ({ http }) => http(80, request => new Promise(resolve => {
  const [, host, port] = new URL(request.url).pathname.split('/')
  if (host === 'udp') return createSocket('udp4').close(() => resolve(new Response('')))
  const socket = connect(port, host, () => resolve(new Response('connected'), socket.destroy()))
  socket.on('error', ({ code }) => resolve(new Response(code)))
})).then(() => new Promise(() => {}))`
)
const cluster = await TestCluster.up({
  args: ['--nodes', '3', '--stores', '1', '--node-grace', '10m', '--image', `caller=${folder}/caller.mjs`]
})
t.teardown(() => cluster.end())
const run = (name: string, nodeName: string, image: string, ...extraArgs: string[]) =>
  cluster.kubectlOk(
    'run',
    name,
    '--image',
    image,
    `--overrides=${JSON.stringify({ spec: { nodeName } })}`,
    ...extraArgs
  )
await run('web', 'worker-2', 'nginx')
await run('caller', 'worker-1', 'caller:1', '--port', '80', '--expose')
await run('client', 'worker-1', 'busybox', '--', 'sleep', 'infinity')
await cluster.kubectlOk('expose', 'pod', 'web', '--port', '80', '--type', 'NodePort')
await cluster.kubectlOk('expose', 'pod', 'web', '--name', 'closed', '--port', '81', '--type', 'NodePort')
await cluster.kubectlOk('create', 'ingress', 'web', '--rule', '/*=web:80')
await cluster.kubectlOk('wait', '--for=condition=Ready', 'pod', '--all')
const podIp = (await cluster.get('pod', 'web')).status.podIP
const nodePortOf = async (name: string) => (await cluster.get('service', name)).spec.ports[0].nodePort
const ingress = await until(
  'the Ingress has an address',
  async () => (await cluster.get('ingress', 'web')).status.loadBalancer.ingress?.[0].ip
)

const sh = async (script: string) =>
  (await cluster.kubectl('exec', 'client', '--', 'sh', '-c', `${script} 2>&1; echo $?`)).stdout.trim()
const inPod = (script: string) => async () => (await sh(`${script} >/dev/null`)) === '0'
const onHost = (url: string) => () =>
  fetch(url).then(
    async response => (await response.text()) !== '' && response.ok,
    () => false
  )
const paths = {
  direct: inPod(`nc -z ${podIp} 80`),
  connect: inPod('nc -z web 80'),
  service: inPod('curl -f web'),
  module: inPod('curl -s caller/web/80 | grep connected'),
  ingress: inPod(`curl -f ${ingress}`),
  hostNodePort: onHost(`http://127.0.0.1:${await hostPortOf(cluster, await nodePortOf('web'))}`),
  hostIngress: onHost(`http://${ingress}:${canBindLowPorts ? 80 : 50_080}`)
}
for (const [name, works] of Object.entries(paths)) await until(`${name} works`, works)

for (const [fault, unaffected] of [
  ['worker-2', []],
  ['worker-2 --one-way', []],
  ['pod/web', []],
  ['pod/caller pod/web', ['direct', 'connect', 'service', 'ingress', 'hostNodePort', 'hostIngress']],
  ['worker-1 worker-2', ['hostNodePort', 'hostIngress']]
] as const)
  t.test(`clients wait during \`partition ${fault}\`, and go on when it heals`, async t => {
    await cluster.kabukiOk('chaos', 'partition', ...fault.split(' '))
    const ended = new Set<string>()
    const calls = Object.entries(paths).map(([name, works]) =>
      works()
        .then(isOk => (isOk ? 'ok' : name))
        .finally(() => ended.add(name))
    )
    const [timeoutExitCode] = await Promise.all([sh('curl -s --connect-timeout 1 web'), sleep(hangMs)])
    if (!fault.includes('caller')) t.equal(timeoutExitCode, '28', 'a client with a timeout gives up')
    await until('the unaffected calls finish', async () => ended.size >= unaffected.length)
    t.strictSame([...ended].sort(), [...unaffected].sort())
    await cluster.kabukiOk('chaos', 'heal')
    t.strictSame([...new Set(await Promise.all(calls))], ['ok'])
  })

t.test('a NodePort connection stalls during a partition between that node and the node of the pod', async t => {
  const url = `${(await cluster.get('node', 'worker-3')).status.addresses[0].address}:${await nodePortOf('web')}`
  await cluster.kabukiOk('chaos', 'partition', 'worker-3', 'worker-2')
  const waiting = inPod(`curl -f ${url}`)()
  t.equal(await sh(`curl -s -m 2 ${url}`), '28')
  await cluster.kabukiOk('chaos', 'heal')
  t.ok(await waiting)
})

t.test('`chaos slow` warns that UDP is not delayed once a JS module in the pod has used UDP', async t => {
  const slow = () => cluster.kabukiOk('chaos', 'slow', 'pod/caller', '--for', '1ms')
  t.notMatch(await slow(), /warning/)
  await sh('curl -s caller/udp')
  t.match(await slow(), /warning: the fault misses datagrams.*pod\/default\/caller/s)
})

t.test('an API request sent by a pod during a partition completes when the partition ends', async t => {
  await sh(
    '(until [ "$(curl -sk -m 1 https://kubernetes >/dev/null; echo $?)" = 28 ]; do sleep 0.1; done; curl -sk https://kubernetes/version >/tmp/got) >/dev/null 2>&1 & true'
  )
  await cluster.kabukiOk('chaos', 'partition', 'worker-1', 'control-0', '--for', '8s')
  await t.resolves(
    until('the request that waited has a response', async () => (await sh('cat /tmp/got')).includes('gitVersion'))
  )
})

t.test('a Service refuses connections until its pod listens', async t => {
  const port = await hostPortOf(cluster, await nodePortOf('closed'))
  const fromHost = () =>
    new Promise(resolve => {
      const socket = net.connect(port, '127.0.0.1', () => resolve(socket.destroy() && 'connected'))
      socket.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code))
    })
  const tryAllClients = async () => [
    await sh('nc -z closed 81 >/dev/null'),
    await sh('curl -s caller/closed/81'),
    await fromHost()
  ]
  t.strictSame(await tryAllClients(), ['1', 'ECONNREFUSED0', 'ECONNREFUSED'])
  t.strictSame([await sh('curl -s closed:81'), await sh('curl -s https://closed:81')], ['7', '7'])
  await cluster.kubectlOk('exec', 'web', '--', 'sh', '-c', 'nc -lk -p 81 >/dev/null 2>&1 &')
  await until('all clients connect', async () => (await tryAllClients()).join() === '0,connected0,connected')
})

t.test('a node serves its NodePorts without its kube-proxy, but not while it is down', async t => {
  const isServed = inPod(
    `curl -f ${(await cluster.get('node', 'worker-3')).status.addresses[0].address}:${await nodePortOf('web')}`
  )
  await cluster.kabukiOk('chaos', 'kill', 'worker-3/kube-proxy', '--stay-down')
  t.equal(await isServed(), true)
  await cluster.kabukiOk('chaos', 'kill', 'worker-3', '--stay-down')
  t.strictSame([await isServed(), await paths.hostNodePort()], [false, true])
  await cluster.kabukiOk('chaos', 'resume')
  await until('the node serves again', isServed)
})

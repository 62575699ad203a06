// Tests the boundary between the host and a cluster that runs in its own Linux namespaces. It covers the relay in both
// directions, port claims, signals, and cleanup after a kill. The pods are stand-ins, so no image is needed.

import { execFileSync } from 'node:child_process'
import { createHash, randomBytes } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import * as fs from 'node:fs'
import * as https from 'node:https'
import * as net from 'node:net'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import t from 'tap'
import { startCluster } from '../../lib/index.js'
import { skipUnlessLong } from '../support/long.js'
import { skipUnlessLinux } from '../support/prerequisites.js'
import { command, hostPortOf, runNode, TestCluster, until } from './cli-cluster-harness.js'
import { containerSkipReason } from './containers/host-requirements.js'
import { reservePorts } from './host-ports.js'

const skipReason = containerSkipReason()
if (skipReason !== undefined) {
  t.plan(0, skipReason)
  process.exit()
}
const skip = skipUnlessLong
const home = fs.mkdtempSync(path.join(tmpdir(), 'kabuki-namespaces-'))
t.teardown(() => fs.rmSync(home, { recursive: true, force: true }))

const listen = async <S extends net.Server>(server: S, port: number): Promise<S> => {
  await once(server.listen(port, '127.0.0.1'), 'listening')
  return server
}

const nodePorts = { first: 30_000, last: 32_767 }

/** Listens on the first port of the NodePort range that is free on this host, and returns it. */
async function listenOnNodePort(server: net.Server): Promise<number> {
  for (let port = nodePorts.first; port <= nodePorts.last; port++) {
    if (await listen(server, port).catch(() => undefined)) return port
  }
  throw new Error('every port of the NodePort range is in use on this host')
}

/** Sends `bytes`, half-closes the connection, and returns the whole response. */
async function exchange(host: string, port: number, bytes: Uint8Array | string): Promise<Buffer> {
  return Buffer.concat(await net.connect(port, host).end(bytes).toArray())
}

async function exchangeUdp(port: number, text: string): Promise<string> {
  const socket = createSocket('udp4')
  socket.send(text, port, '127.0.0.1')
  const [response] = await once(socket, 'message', { signal: AbortSignal.timeout(2_000) }).finally(() => socket.close())
  return String(response)
}

/** Returns the PIDs of the processes whose environment contains `marker`. */
const processesWith = (marker: string): string[] =>
  fs.readdirSync('/proc').filter(pid => {
    try {
      return /^\d+$/.test(pid) && fs.readFileSync(`/proc/${pid}/environ`, 'latin1').includes(marker)
    } catch {
      return false
    }
  })

const cluster = await startCluster({ runtime: 'runc' })
t.teardown(() => cluster.stop())
const service = (name: string, spec: object) => ({ apiVersion: 'v1', kind: 'Service', metadata: { name }, spec })
const read = async (object: Parameters<typeof cluster.client.read>[0]): Promise<any> => cluster.client.read(object)

/** Waits for an Event that contains `prefix` followed by "is served on 127.0.0.1:PORT", and returns the port. */
const servedPort = (prefix: string): Promise<string> =>
  until(prefix, async () => {
    const events = JSON.stringify(await cluster.client.list('v1', 'Event'))
    return new RegExp(`${prefix} is served on 127.0.0.1:(\\d+)`).exec(events)?.[1]
  })

t.test('the host reaches load balancers and NodePorts, by TCP and UDP', async t => {
  const ports = [
    { name: 'http', port: 8080 },
    { name: 'udp', port: 8081, protocol: 'UDP' }
  ]
  const web = service('web', { type: 'LoadBalancer', selector: { app: 'web' }, ports })
  const containers = [{ name: 'main', image: 'registry.k8s.io/e2e-test-images/agnhost:2.53', args: ['netexec'] }]
  const metadata = { name: 'web', labels: { app: 'web' } }
  await cluster.client.apply([
    web,
    { apiVersion: 'v1', kind: 'Pod', metadata, spec: { runtimeClassName: 'stand-in', containers } }
  ])
  const address = await until(
    'the load balancer has an address',
    async () => (await read(web)).status.loadBalancer.ingress?.[0].ip
  )
  const [tcp, udp] = (await read(web)).spec.ports.map(({ nodePort }: { nodePort: number }) => nodePort)
  const get = async (hostAndPort: string) => (await fetch(`http://${hostAndPort}/hostname`)).text()
  t.equal(await until('the load balancer responds', () => get(`${address}:8080`)), 'web')
  t.equal(await until('the NodePort responds', async () => get(`127.0.0.1:${await hostPortOf(cluster, tcp)}`)), 'web')
  const tcpOnHost = await hostPortOf(cluster, tcp)
  t.equal(
    await until('a UDP response arrives', async () => exchangeUdp(await hostPortOf(cluster, udp, 'UDP'), 'hostname')),
    'web'
  )
  await cluster.client.delete(web)
  t.ok(
    await until('the NodePort is released on the host', async () =>
      (await listen(net.createServer(), tcpOnHost)).close()
    )
  )
})

t.test(
  'a NodePort that is in use on the host is served on another port, and can forward to a server on the host',
  async t => {
    const digestOf = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex')
    // The server sends a greeting first, and sends the digest only after the client has half-closed.
    const server = net.createServer({ allowHalfOpen: true }, socket => {
      const chunks: Buffer[] = []
      socket.on('error', () => undefined).write('hello ')
      socket.on('data', chunk => chunks.push(chunk)).on('end', () => socket.end(digestOf(Buffer.concat(chunks))))
    })
    const nodePort = await listenOnNodePort(server)
    t.teardown(() => server.close())
    const slice = {
      apiVersion: 'discovery.k8s.io/v1',
      kind: 'EndpointSlice',
      metadata: { name: 'back', labels: { 'kubernetes.io/service-name': 'back' } },
      addressType: 'IPv4',
      endpoints: [{ addresses: ['127.0.0.1'] }],
      ports: [{ port: nodePort }]
    }
    await cluster.client.apply([service('back', { type: 'NodePort', ports: [{ port: 80, nodePort }] }), slice])
    const fallbackPort = await servedPort(`Port ${nodePort} is taken by another program of this host and`)
    t.ok(
      await until(
        'the status lists the move',
        async () => (await hostPortOf(cluster, nodePort)) === Number(fallbackPort)
      )
    )
    const bytes = randomBytes(8 << 20)
    t.equal(String(await exchange('127.0.0.1', Number(fallbackPort), bytes)), `hello ${digestOf(bytes)}`)
  }
)

t.test(
  'a hostPort that asks for a privileged port or another host address gets a fallback port on 127.0.0.1',
  async t => {
    const hostPort = reservePorts()
    const ports = [
      { containerPort: 80, hostPort: 981 },
      { containerPort: 80, hostPort, hostIP: '127.0.0.77' }
    ]
    const spec = { runtimeClassName: 'stand-in', containers: [{ name: 'main', image: 'nginx', ports }] }
    await cluster.client.create({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'greedy' }, spec })
    for (const text of ['Host port 981 cannot be bound on this host and', `Port ${hostPort} of 127.0.0.77, [^"]*,`])
      t.match(await (await fetch(`http://127.0.0.1:${await servedPort(text)}`)).text(), /Welcome to nginx/)
  }
)

t.test('the apiserver reaches a webhook on the host, and reports a refused connection once it is down', async t => {
  const { cert, key, ca } = await cluster.certificate()
  const server = https.createServer({ cert, key }, async (request, response) => {
    const { request: admissionRequest, ...review } = JSON.parse(Buffer.concat(await request.toArray()).toString())
    response.setHeader('content-type', 'application/json')
    response.end(
      JSON.stringify({
        ...review,
        response: { uid: admissionRequest.uid, allowed: false, status: { message: 'the host says no' } }
      })
    )
  })
  const port = reservePorts()
  await listen(server, port)
  const clientConfig = { url: `https://127.0.0.1:${port}`, caBundle: btoa(ca) }
  const rules = [{ operations: ['CREATE'], apiGroups: [''], apiVersions: ['v1'], resources: ['secrets'] }]
  const webhooks = [
    { name: 'no.example.com', clientConfig, rules, sideEffects: 'None', admissionReviewVersions: ['v1'] }
  ]
  await cluster.client.apply({
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'ValidatingWebhookConfiguration',
    metadata: { name: 'no' },
    webhooks
  })
  const getRejection = () =>
    cluster.client
      .create({ apiVersion: 'v1', kind: 'Secret', metadata: { generateName: 's' } })
      .then(() => undefined, String)
  t.match(await until('the webhook rejects the request', getRejection), /the host says no/)
  server.close()
  t.match(await getRejection(), /connection refused/)
})

t.test('`kabuki up -- <program>` runs the program in the Linux namespaces of the host', { skip }, async t => {
  const script = 'readlink /proc/self/ns/net /proc/self/ns/user; grep -o "https.*" "$KUBECONFIG"; exit 7'
  const { port } = new URL(cluster.api)
  const { code, stdout } = await runNode([
    command,
    'up',
    '--runtime=runc',
    '--nodes=0',
    '--port',
    port,
    '--',
    'sh',
    '-c',
    script
  ])
  const [network, user, api] = stdout.split('\n')
  t.strictSame([code, network, user], [7, fs.readlinkSync('/proc/self/ns/net'), fs.readlinkSync('/proc/self/ns/user')])
  t.not(api?.replace('"', ''), cluster.api)
})

for (const victim of ['outer', 'inner'])
  t.test(`no processes or files remain after SIGKILL of the ${victim} process`, { skip }, async t => {
    const folder = fs.mkdtempSync(path.join(home, 'temporary-'))
    const killed = await TestCluster.up({
      args: ['--runtime=runc', '--nodes=1', '--ephemeral'],
      dataDir: home,
      env: { TMPDIR: folder }
    })
    const isInner = (pid: string): boolean =>
      fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('\0up\0') && Number(pid) !== killed.process.pid
    process.kill(Number(victim === 'outer' ? killed.process.pid : processesWith(folder).find(isInner)), 'SIGKILL')
    await until('all processes have exited', async () => processesWith(folder).length === 0)
    t.strictSame(fs.readdirSync(folder), [])
  })

const uid = skipUnlessLinux
  ? 0
  : Number(
      execFileSync('sh', ['-c', 'id -u "$(head -1 /etc/subuid | cut -d: -f1)" || true'], {
        encoding: 'utf8',
        stdio: 'pipe'
      })
    )
const lacksUser = (process.getuid?.() !== 0 || uid === 0) && 'ONLY AS ROOT, WITH A USER IN /etc/subuid'

t.test(
  'files owned by container users belong to the host user only while the cluster is stopped',
  { skip: skip || lacksUser },
  async t => {
    const dataDir = fs.mkdtempSync(path.join(tmpdir(), 'kabuki-owners-'))
    fs.chownSync(dataDir, uid, uid)
    const up = () => TestCluster.up({ args: ['--runtime=runc', '--nodes=0', '--stores=1'], dataDir, uid })
    const subordinateUid = Number(fs.readFileSync('/etc/subuid', 'utf8').split(':')[1]) + 998
    const ownedDir = path.join(dataDir, 'rows')
    let running = await up()
    t.teardown(() => running.end().then(() => running.remove()))
    fs.mkdirSync(ownedDir, { mode: 0o500 })
    fs.chownSync(ownedDir, subordinateUid, uid)
    for (const signal of ['SIGINT', 'SIGKILL'] as const) {
      t.equal(await running.end(signal), signal === 'SIGINT' ? 0 : null)
      await until(
        'the host user owns the directory',
        async () => fs.statSync(ownedDir).uid === uid && fs.statSync(ownedDir).mode === 0o40700
      )
      running = await up()
      t.hasStrict(fs.statSync(ownedDir), { uid: subordinateUid, mode: 0o40500 })
    }
  }
)

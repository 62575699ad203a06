// Tests two kabuki processes with --advertise-address on separate lab machines, before and after routes are added, and
// what they expose to the network. The test process is on the same LAN.

import { createSocket } from 'node:dgram'
import { Resolver } from 'node:dns/promises'
import { once } from 'node:events'
import * as fs from 'node:fs'
import * as http2 from 'node:http2'
import * as net from 'node:net'
import * as path from 'node:path'
import t from 'tap'
import { Lab, type Machine, rerunInOwnNetwork } from '../../build/emulated-machines/index.js'
import { unauthenticatedLimits } from '../../lib/io/http/node/unauthenticated-connections.js'
import { skipUnlessLong } from '../support/long.js'
import { command, run, until } from './cli-cluster-harness.js'
import { isReady, pod, service } from './real-nodes/multi-machine-cluster.js'

const skipReason = skipUnlessLong || Lab.unavailableReason(['etcd', 'kubectl', 'curl', 'setpriv', 'ss'])
if (skipReason !== undefined) {
  t.plan(0, skipReason)
  process.exit()
}
rerunInOwnNetwork()

const timeout = 300_000
const port = 6443
const self = '198.18.0.253'
const token = 'a-token-of-the-test'
t.setTimeout(0)
const lab = await Lab.start()
t.teardown(() => lab.stop())
lab.attachSelf()
const [a, b] = [await lab.machine('a'), await lab.machine('b')]
const eventually = <T>(description: string, poll: () => Promise<T | undefined | false>) =>
  until(description, poll, 60_000)

const dataOf = (machine: Machine): string => path.join(machine.directory, 'data')
const kabukiArgv = (machine: Machine, ...args: string[]): string[] => [
  process.execPath,
  command,
  ...args,
  '--data-dir',
  dataOf(machine)
]
const kabuki = (machine: Machine, ...args: string[]): Promise<string> => machine.run(kabukiArgv(machine, ...args))
const kubectlArgv = ['kubectl', `--kubeconfig=${dataOf(a)}/kubeconfig`]
const kubectl = (...args: string[]): Promise<string> => a.run([...kubectlArgv, ...args])
const get = async (...args: string[]): Promise<any> => JSON.parse(await kubectl('get', ...args, '-o', 'json'))
const apply = (...items: object[]) =>
  a.run([...kubectlArgv, 'apply', '-f', '-'], { input: JSON.stringify({ apiVersion: 'v1', kind: 'List', items }) })
const addressOf = (name: string): Promise<string> =>
  eventually(`${name} is Ready`, async () => {
    const found = await get('pod', name)
    return isReady(found) && found.status.podIP
  })
/** Fetches a URL from a machine's shell pod, through the API of the kabuki that runs that pod. */
const fetchFrom = (machine: Machine, host: string): Promise<string> =>
  machine.run([
    'kubectl',
    `--kubeconfig=${dataOf(machine)}/kubeconfig`,
    'exec',
    `shell-${machine.name}`,
    '--',
    'wget',
    '-T3',
    '-qO-',
    host
  ])
const sourceAddressOf = (response: string): string | undefined => /^RemoteAddr: ([\d.]+)/m.exec(response)?.[1]
const curl = async (...args: string[]): Promise<string> => (await run('curl', ['-sSm5', ...args], {})).stdout

t.test('an unusable --advertise-address is rejected', { timeout }, async t => {
  for (const [error, ...args] of [
    [/does not have that address/, b.address],
    [/unspecified/, '0.0.0.0'],
    [/loopback/, '127.0.0.1'],
    [/not an IP address/, 'a.example'],
    [/all rights/, a.address, '--authorization-mode', 'AlwaysAllow'],
    [/cannot reach Services/, a.address, '--service-cluster-ip-range', '127.30.0.0/16']
  ] as const)
    t.match(await a.attempt(kabukiArgv(a, 'up', '--ephemeral', '--advertise-address', ...args)), {
      status: 1,
      stderr: error
    })
  const old = [process.execPath, command, 'up', '--nodes', '0', '--stores', '1', '--data-dir', 'old']
  await a.run([...old, '--', 'true'])
  t.match(await a.attempt([...old, '--advertise-address', a.address]), {
    status: 1,
    stderr: /have permanent loopback addresses/
  })
})

t.test(
  'two machines form a cluster without IP routes for pods, and each reaches its own pods',
  { timeout },
  async t => {
    const etcd = `http://${a.address}:2379`
    a.start(['etcd', '--data-dir=etcd', `--listen-client-urls=${etcd}`, `--advertise-client-urls=${etcd}`])
    await eventually('etcd answers', async () => (await curl(`${etcd}/health`)).includes('true'))
    const [keys, tokens] = [path.join(a.directory, 'keys'), path.join(a.directory, 'tokens')]
    fs.writeFileSync(tokens, `${token},tester,1,system:masters\n`)
    const up = (machine: Machine, ...more: string[]) => {
      const flags = [
        '--etcd-servers',
        etcd,
        '--advertise-address',
        machine.address,
        '--nodes',
        '1',
        '--token-auth-file',
        tokens
      ]
      // Drop the capability to bind ports below 1024, like an ordinary user.
      const unprivileged = machine === a ? ['setpriv', '--bounding-set=-net_bind_service'] : []
      return machine
        .start([...unprivileged, ...kabukiArgv(machine, 'up', ...flags, '--node-grace', '10s', ...more)])
        .waitForOutput(/kabuki is up/)
    }
    await a.run(`echo nameserver ${self} >/etc/resolv.conf`)
    await up(a)
    await kabuki(a, 'member', 'keys', keys)
    await up(b, '--member-keys', keys, '--apiservers', '2')
    for (const [machine, nodeName, range] of [
      [a, 'worker-1', '10.208'],
      [b, 'm1-worker-1', '10.209']
    ] as const) {
      const [who, shell] = [`who-${machine.name}`, `shell-${machine.name}`]
      await apply(
        pod(who, { image: 'traefik/whoami' }, { nodeName }),
        service(who, { type: 'NodePort' }),
        pod(shell, { image: 'busybox', command: ['sleep', 'infinity'] }, { nodeName })
      )
      t.ok((await addressOf(who)).startsWith(`${range}.1.`))
      const client = await addressOf(shell)
      t.equal(sourceAddressOf(await eventually('its own Service answers', () => fetchFrom(machine, who))), client)
      t.match(await kabuki(machine, 'status'), new RegExp(`^missing +the local route ${range}.0.0/16`, 'm'))
      const trust = ['--cacert', path.join(dataOf(a), 'pki/ca.crt')]
      t.match(
        await curl(...trust, `https://${machine.address}:${port}/version`),
        /gitVersion/,
        "the API's certificate covers the advertised address"
      )
    }
    await t.rejects(fetchFrom(a, await addressOf('who-b')), /route to host|unreachable/i)
    t.match(
      (await get('-n', 'kube-public', 'configmap', 'cluster-info')).data.kubeconfig,
      `server: https://${a.address}:${port}`
    )
  }
)

t.test(
  'pods of both members reach each other once the printed routes are added, without a restart',
  { timeout },
  async t => {
    await a.run((await kabuki(a, 'node', 'routes', a.address)).replace(/^sysctl.*/m, ''))
    await eventually('status asks for low ports', async () =>
      /^missing +the right to ports below 1024/m.test(await kabuki(a, 'status'))
    )
    for (const machine of [a, b]) await machine.run(await kabuki(a, 'node', 'routes', machine.address))
    for (const [from, to] of [
      [a, b],
      [b, a]
    ] as const) {
      for (const host of [await addressOf(`who-${to.name}`), `who-${to.name}`])
        t.equal(
          sourceAddressOf(await eventually(`${host} answers`, () => fetchFrom(from, host))),
          await addressOf(`shell-${from.name}`),
          host
        )
      t.ok(await eventually('nothing is missing', async () => !/^missing/m.test(await kabuki(from, 'status'))))
    }
    t.match(
      await kubectl('get', '--raw', '/api/v1/namespaces/default/services/who-b:80/proxy/'),
      `RemoteAddr: ${a.address}`
    )

    await run('ip', ['route', 'add', '10.208.0.0/16', 'via', a.address], {})
    const { nodePort } = (await get('service', 'who-a')).spec.ports[0]
    for (const host of [await addressOf('who-a'), `10.208.1.1:${nodePort}`])
      t.equal(sourceAddressOf(await curl(`http://${host}/`)), self, host)
  }
)

t.test(
  "the cluster's DNS resolves cluster names for other machines, and forwards other names to the host's server",
  { timeout },
  async t => {
    // This server refuses every query, so its responses can be told apart from the cluster's.
    const hostDns = createSocket('udp4').on('message', (query, { address, port }) => {
      query.writeUInt16BE(0x8185, 2) // Set the response code to REFUSED.
      hostDns.send(query, port, address)
    })
    await once(hostDns.bind(53, self), 'listening')
    t.teardown(() => void hostDns.close())
    const resolver = new Resolver()
    resolver.setServers(['10.208.0.5'])
    t.strictSame(await resolver.resolve4('kubernetes.default.svc.cluster.local'), ['10.96.0.1'])
    await t.rejects(resolver.resolve4('shop.example'), { code: 'EREFUSED' })
  }
)

t.test('a NetworkPolicy applies to clients on other machines', { timeout }, async t => {
  const from = [{ podSelector: { matchLabels: { app: 'shell-a' } } }]
  const spec = { podSelector: { matchLabels: { app: 'who-b' } }, ingress: [{ from }] }
  await apply({ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata: { name: 'only' }, spec })
  // The address of machine `a` ends in .1 like a node's, but it must not be exempt from the policy.
  const direct = ['curl', '-sSm2', `http://${await addressOf('who-b')}/`]
  t.ok(await eventually('the policy blocks the machine', async () => (await a.attempt(direct)).status !== 0))
  t.match(await fetchFrom(a, 'who-b'), /Hostname: who-b/)
})

t.test(
  'only the API listens on the advertised address, and only pods, nodes and DNS listen in the pod range',
  { timeout },
  async t => {
    const listeners = (await b.run('ss -Hlntu')).split('\n').map(line => line.split(/\s+/)[4] ?? '')
    const nodePorts = (await get('services')).items.flatMap(({ spec }: any) => spec.ports[0].nodePort ?? [])
    const onNode = [10249, 10250, 10256, ...nodePorts].map(listenPort => `10.209.1.1:${listenPort}`)
    t.strictSame(
      listeners.filter(address => !/^(127\.|$)/.test(address)).sort(),
      [`${b.address}:${port}`, `${await addressOf('who-b')}:80`, '10.209.0.5:53', '10.209.0.5:53', ...onNode].sort()
    )
  }
)

async function connect({ address }: Machine): Promise<http2.ClientHttp2Session> {
  const ca = fs.readFileSync(path.join(dataOf(a), 'pki/ca.crt'))
  const session = http2.connect(`https://${address}:${port}`, { ca }).on('error', () => undefined)
  await once(session, 'connect')
  return session
}

function statusOf(session: http2.ClientHttp2Session, url: string, headers = {}): Promise<number> {
  return new Promise((resolve, reject) => {
    const stream = session.request({ ':path': url, ...headers })
    stream.on('error', reject).on('close', () => reject(new Error('closed')))
    stream.on('response', head => resolve(Number(head[':status']))).resume()
  })
}

t.test(
  'unauthenticated connections are limited and closed, and do not block authenticated clients',
  { timeout },
  async t => {
    const bearer = { authorization: `Bearer ${token}` }
    const checks = [a, b].map(async machine => {
      const authenticated = await connect(machine)
      t.equal(await statusOf(authenticated, '/api/v1/secrets', bearer), 200)
      const silent = Array.from({ length: unauthenticatedLimits.connectionsPerAddressMax + 64 }, () =>
        net.connect(port, machine.address)
      )
      for (const socket of silent) socket.on('error', () => undefined).resume()
      await eventually(
        'the oldest connections are closed',
        async () => silent.filter(({ closed }) => closed).length >= 64
      )
      const [anonymous, greedy, late] = [await connect(machine), await connect(machine), await connect(machine)]
      t.equal(
        await statusOf(late, '/api/v1/secrets', bearer),
        200,
        'an authenticated client from the same address is served'
      )
      t.equal(await statusOf(anonymous, '/api/v1/secrets'), 403)
      const sendMany = async (session: http2.ClientHttp2Session, headers = {}) => {
        for (let count = 0; count < 400; count++) await statusOf(session, '/version', headers)
      }
      await t.rejects(sendMany(greedy), 'what one stranger may ask is bounded')
      await sendMany(late, bearer)
      await eventually(
        'all unauthenticated connections are closed',
        async () => anonymous.destroyed && silent.every(({ closed }) => closed)
      )
      t.equal(await statusOf(authenticated, '/api/v1/secrets', bearer), 200, 'an authenticated connection stays open')
      for (const session of [authenticated, late]) session.destroy()
    })
    await Promise.all(checks)
  }
)

t.test('the DNS endpoints of a member that has died become not ready', { timeout }, async t => {
  const isServing = async (name: string) =>
    (await get('-n', 'kube-system', 'endpointslice', name)).endpoints[0].conditions.ready
  t.strictSame([await isServing('kube-dns'), await isServing('kube-dns-m1')], [true, true])
  await b.kill()
  await eventually("the dead member's DNS endpoint is not ready", async () => !(await isServing('kube-dns-m1')))
  t.ok(await isServing('kube-dns'))
})

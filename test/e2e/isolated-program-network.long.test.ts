// Tests what an isolated program can reach, and which of its failed calls are reported.

import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import t from 'tap'
import { explore } from '../../lib/index.js'
import { findTool } from '../../lib/io/namespace/node/index.js'
import {
  canIsolate,
  type Program,
  type RunningCluster,
  type StartOptions,
  startCluster
} from '../../lib/testing/index.js'
import { skipUnlessLong } from '../support/long.js'
import { until } from './cli-cluster-harness.js'
import { containerSkipReason } from './containers/host-requirements.js'
import { startRegistry } from './containers/registry.js'

const skip = skipUnlessLong || (!((await canIsolate()) && findTool('nft')) && 'there are no namespaces or no nftables')
const longTest = { skip, timeout: 300_000 }
const folder = mkdtempSync(`${tmpdir()}/kabuki-isolated-`)
const hostServer = createServer((_, response) => response.end('host')).listen(0, '127.0.0.1')
await once(hostServer, 'listening')
const hostPort = (hostServer.address() as AddressInfo).port
t.teardown(() => {
  hostServer.close()
  rmSync(folder, { recursive: true, force: true })
})

writeFileSync(
  `${folder}/module.mjs`,
  `import { createServer } from 'node:http'
  createServer((_, response) => response.end('module')).listen(8080)`
)
const mockScript = `require('node:http')
  .createServer(({ url }, response) => setTimeout(() => response.end('mock'), url === '/slow' ? 700 : 0))
  .listen(process.env.PORT, process.env.HOST)`
const images = [
  { name: 'example.test/mock:1', command: [process.execPath, '-e', mockScript] },
  { name: 'example.test/module', url: `${folder}/module.mjs` }
]

/** A pod with a Service on port 80, and the headless Service `pods`. */
const application = (name: string, image: string, command?: readonly string[]) => [
  {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name },
    spec: { selector: { name }, ports: [{ port: 80, targetPort: 8080 }] }
  },
  {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'pods' },
    spec: { clusterIP: 'None', selector: { app: 'all' } }
  },
  {
    ...{ apiVersion: 'v1', kind: 'Pod', metadata: { name, labels: { name, app: 'all' } } },
    spec: {
      ...{ hostname: name, subdomain: 'pods' },
      containers: [
        {
          name,
          image,
          command,
          ports: [{ containerPort: 8080 }],
          readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1 }
        }
      ]
    }
  }
]

async function start(test: Pick<typeof t, 'teardown'>, options: StartOptions): Promise<RunningCluster> {
  const cluster = await startCluster({ threads: 'one', nodeThreads: 'one', ...options })
  test.teardown(() => cluster.stop())
  return cluster
}

/** Resolves to the pod's address once it is ready. */
async function deploy(cluster: RunningCluster, ...args: Parameters<typeof application>): Promise<string> {
  await cluster.client.apply(application(...args))
  const reference = { apiVersion: 'v1', kind: 'Pod', metadata: { name: args[0] } }
  const pod = await cluster.client.until(reference, pod => pod?.status?.containerStatuses?.[0]?.ready)
  await cluster.settled()
  return pod?.status.podIP
}

/**
 * The program listens on the pods' port too, as an operator's metrics server does, and must not receive its own calls.
 */
const callerScript = `const http = require('node:http')
  const call = target => new Promise(resolve =>
    http.get('http://' + target, async response => resolve((await response.toArray()).join('').trim())).on('error', ({ code }) => resolve(code)))
  http.createServer((_, response) => response.end('itself')).listen(8080, async () => {
    const results = {}
    for (const target of process.argv.slice(1)) results[target] = await call(target)
    console.log(JSON.stringify(results))
  })`

async function assertCalls(
  test: Pick<typeof t, 'strictSame'>,
  cluster: RunningCluster,
  results: Record<string, string>
): Promise<Program> {
  const program = await cluster.run([process.execPath, '-e', callerScript, ...Object.keys(results)], { isolate: true })
  await until('the program has made its calls', async () => program.log.endsWith('\n'), 60_000)
  test.strictSame(JSON.parse(program.log), results)
  return program
}

const failuresOf = async (program: Program): Promise<string[]> =>
  (await program.failedCalls()).map(({ target, count, reason }) => `${reason} ${count} ${target}`).sort()

t.test('calls to simulated pods and out of the cluster are refused and counted', longTest, async t => {
  const cluster = await start(t, { runtime: 'simulated' })
  const podIp = await deploy(cluster, 'db', 'example.test/db')
  const program = await assertCalls(t, cluster, {
    db: 'ECONNREFUSED',
    'db.pods:8080': 'ECONNREFUSED',
    [`${podIp}:8080`]: 'ECONNREFUSED',
    [`127.0.0.1:${hostPort}`]: 'ECONNREFUSED',
    'localhost:8080': 'itself',
    ...Object.fromEntries(
      ['cloud.invalid', 'gone', 'gone.default', 'gone.default.svc', 'gone.pods'].map(name => [name, 'ENOTFOUND'])
    )
  })
  const expected = [
    `isolated 1 127.0.0.1:${hostPort}`,
    'isolated 1 lookup of cloud.invalid',
    'simulated 1 db.default:80',
    'simulated 2 pod db.default:8080'
  ]
  t.strictSame(await failuresOf(program), expected)
  program.clear()
  t.strictSame(await failuresOf(program), [])
  await program.restart()
  await until('the program has called again', async () => program.log, 60_000)
  t.strictSame(await failuresOf(program), expected)
})

const listWith = (kubeconfig: string): string => `
  const { Client } = await import('${new URL('../../lib/testing/client.js', import.meta.url)}')
  console.log((await new Client(${kubeconfig}).list('v1', 'Service', { namespace: 'default' }))[0].metadata.name)`

async function outputOf(cluster: RunningCluster, script: string): Promise<string> {
  const program = await cluster.run([process.execPath, '--input-type=module', '-e', `${script}; process.exit()`], {
    isolate: true
  })
  await until('the program has exited', async () => program.exits.length > 0, 60_000)
  return program.log
}

t.test(
  'an isolated program can listen on the ports of the API and of DNS, and still reaches both',
  longTest,
  async t => {
    const cluster = await start(t, { runtime: 'simulated' })
    const { port } = new URL(cluster.api)
    const script = `const [http, dgram, dns] = await Promise.all(['http', 'dgram', 'dns/promises'].map(name => import(name)))
    for (const port of [${port}, 53]) http.createServer((_, response) => response.end('itself')).listen(port)
    await new Promise(resolve => dgram.createSocket('udp4').bind(53, resolve))
    await dns.lookup('kubernetes.default.svc')
    console.log(await (await fetch('http://127.0.0.1:${port}')).text())
    ${listWith('process.env.KUBECONFIG')}`
    t.equal(await outputOf(cluster, script), 'itself\nkubernetes\n')
    t.equal(
      await outputOf(cluster, listWith(JSON.stringify(cluster.kubeconfig))),
      'kubernetes\n',
      "the host's kubeconfig works too"
    )
  }
)

t.test('an isolated program reaches Services and pods by name and address, and nothing else', longTest, async t => {
  const cluster = await start(t, { images, unknownImages: 'simulate' })
  const podIp = await deploy(cluster, 'mock', 'example.test/mock:1')
  await deploy(cluster, 'module', 'example.test/module')
  await deploy(cluster, 'db', 'example.test/db')
  await deploy(cluster, 'web', 'hashicorp/http-echo', ['/http-echo', '-listen=:8080', '-text=web'])
  const program = await assertCalls(t, cluster, {
    mock: 'mock',
    'mock.default.svc.cluster.local': 'mock',
    'mock.pods.default:8080': 'mock',
    [`${podIp}:8080`]: 'mock',
    'module.default': 'module',
    'web.default.svc': 'web',
    [`${podIp}:${hostPort}`]: 'ECONNRESET',
    'mock:81': 'ECONNRESET',
    db: 'ECONNRESET',
    'db.pods:8080': 'ECONNRESET',
    'kube-dns.kube-system:53': 'ECONNRESET'
  })
  t.strictSame(await failuresOf(program), [
    'isolated 1 kube-dns.kube-system:53',
    'simulated 1 db.default:80',
    'simulated 1 pod db.default:8080'
  ])

  await t.test('the cluster does not settle while a call is in flight', async t => {
    const waiting = await cluster.run([process.execPath, '-e', callerScript, 'mock/slow'], { isolate: true })
    await cluster.settled()
    t.equal(waiting.log, '{"mock/slow":"mock"}\n')
  })

  await t.test(
    'a Go program reaches a Service and the API by name',
    { skip: !findTool('kubectl') && 'there is no kubectl' },
    async t => {
      const script =
        'kubectl -s http://mock get --raw /; kubectl -s https://kubernetes.default.svc get --raw /livez; echo'
      const go = await cluster.run(['sh', '-c', script], { isolate: true })
      await until('kubectl has finished', async () => go.log.endsWith('\n'), 60_000)
      t.strictSame([go.log, await go.failedCalls()], ['mockok\n', []])
    }
  )
})

t.test(
  'an isolated program reaches real containers',
  { ...longTest, skip: skip || (containerSkipReason() ?? false) },
  async t => {
    const registry = await startRegistry(['busybox'])
    t.teardown(() => registry.stop())
    process.env.XDG_CACHE_HOME = folder
    const cluster = await start(t, { runtime: 'runc', images })
    const script = 'mkdir /www; echo real >/www/index.html; exec httpd -f -p 8080 -h /www'
    const podIp = await deploy(cluster, 'web', registry.image('busybox'), ['sh', '-c', script])
    await deploy(cluster, 'mock', 'example.test/mock:1')
    const results = {
      web: 'real',
      'web.pods:8080': 'real',
      [`${podIp}:8080`]: 'real',
      [`${podIp}:81`]: 'ECONNRESET',
      mock: 'mock'
    }
    t.strictSame(await failuresOf(await assertCalls(t, cluster, results)), [])
  }
)

t.test('explore runs a mock from `cluster.images`, and the operator gets its response', longTest, async t => {
  const operator = `const { Client } = await import('${new URL('../../lib/testing/client.js', import.meta.url)}')
    const client = new Client(process.env.KUBECONFIG)
    const ask = () => fetch('http://mock').then(response => response.text(), () => new Promise(retry => setTimeout(retry, 500)).then(ask))
    for await (const { type, object } of client.watch('v1', 'Service', { namespace: 'default' })) {
      const { name, uid } = object.metadata
      if (type !== 'ADDED' || name !== 'mock') continue
      const metadata = { name, ownerReferences: [{ apiVersion: 'v1', kind: 'Service', name, uid }] }
      await client.apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { response: await ask() } })
    }`
  const report = await explore({
    command: [process.execPath, '--input-type=module', '-e', operator],
    steps: [{ name: 'create', apply: application('mock', 'example.test/mock:1') }],
    cluster: { images },
    eventually: {
      'the response is stored': now =>
        now.list('v1', 'ConfigMap', 'default').every(({ data }) => data?.response !== 'mock') && 'it is not'
    },
    ...{ plans: ['restart:create*'], clock: true, jobs: 1, patienceMs: 5_000 }
  })
  t.ok(report.ok, report.text)
  t.match(report.plans, [{ outcome: 'passed' }])
})

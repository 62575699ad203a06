// Tests that a pod with a mock gets as far in an exploration as a simulated pod, whatever it needs from the real image.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { pathToFileURL } from 'node:url'
import t from 'tap'
import { explore } from '../../lib/testing/explore/runner/index.js'
import { ExploreWorker } from '../../lib/testing/explore/runner/operator-test-cluster.js'
import { ClusterProcess, type RunningCluster, type StartOptions } from '../../lib/testing/index.js'
import { canIsolate, findTool } from '../../lib/testing/run/linux-namespaces.js'

const timeout = 300_000
const skip = !((await canIsolate()) && findTool('nft')) && 'there are no namespaces or no nftables'
const folder = mkdtempSync(`${tmpdir()}/kabuki-mocks-`)
t.teardown(() => rmSync(folder, { recursive: true, force: true }))
writeFileSync(
  `${folder}/server.mjs`,
  `import { createServer } from 'node:http'
  createServer(({ url }, response) => response.writeHead(Number(url.slice(1))).end()).listen(process.env.PORT ?? 8080, process.env.HOST)`
)
const images = [
  { name: 'example.test/module:1', url: `${folder}/server.mjs` },
  { name: 'example.test/program:1', command: [process.execPath, `${folder}/server.mjs`] }
]
const command = ['/bin/sh', '/opt/real.sh']
const exec = { exec: { command } }
const get = (status: number) => ({ httpGet: { path: `/${status}`, port: 8080 } })
const missing = { name: 'missing' }

async function start(test: Pick<typeof t, 'teardown'>, options: StartOptions): Promise<RunningCluster> {
  const worker = await ExploreWorker.start(
    { steps: [], command: [process.execPath], cluster: options },
    new ClusterProcess()
  )
  test.teardown(() => worker.stop())
  return worker.cluster
}

const pod = (name: string, spec: object) => ({ apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec })

async function statesOf(cluster: RunningCluster): Promise<Record<string, string>> {
  await cluster.settled({ timeoutMs: timeout })
  const states = (await cluster.client.list('v1', 'Pod')).map(({ metadata, status }) => {
    const isReady = status.containerStatuses?.every((container: { ready: boolean }) => container.ready)
    return [metadata.generateName ?? metadata.name, isReady ? 'Ready' : status.phase]
  })
  return Object.fromEntries(states)
}

function podsWith(image: string) {
  const app = { name: 'app', image, ports: [{ containerPort: 8080 }] }
  const tools = [image, 'busybox', 'example.test/program:2'].map((image, at) => ({
    name: `tool-${at}`,
    image,
    command
  }))
  const volumes = [
    { name: 'data', emptyDir: {} },
    { name: 'tls', secret: { secretName: 'missing' } },
    { name: 'node', hostPath: { path: '/missing', type: 'Socket' } },
    { name: 'driver', csi: { driver: 'example.test' } }
  ]
  const volumeMounts = [
    ...volumes.map(({ name }) => ({ name, mountPath: `/${name}` })),
    { name: 'tls', mountPath: '/data/tls' },
    { name: 'tls', mountPath: '/etc/key', subPath: 'key' }
  ]
  return [
    pod('exec', { containers: [{ ...app, startupProbe: exec, readinessProbe: exec, lifecycle: { postStart: exec } }] }),
    pod('network', { containers: [{ ...app, startupProbe: { grpc: { port: 81 } }, readinessProbe: get(404) }] }),
    pod('command', { containers: [{ ...app, command, env: [{ name: 'JAVA_OPTS', value: '-Xmx1g' }] }] }),
    pod('init', { initContainers: [...tools, { name: 'plain', image }], containers: [app] }),
    pod('sidecars', { containers: [...tools, app] }),
    pod('inputs', { volumes, containers: [{ ...app, volumeMounts, envFrom: [{ secretRef: missing }] }] })
  ]
}

t.test(
  'pods with a mock become ready, and Jobs finish, unless the mock says that it is unavailable',
  { timeout },
  async t => {
    const cluster = await start(t, { images })
    for (const { name: image } of images) {
      const app = { name: 'app', image, ports: [{ containerPort: 8080 }] }
      const jobs = Object.entries({ tool: { ...app, command }, server: app }).map(([name, container]) => ({
        ...{ apiVersion: 'batch/v1', kind: 'Job', metadata: { name } },
        spec: { template: { spec: { restartPolicy: 'Never', containers: [container] } } }
      }))
      const pods = podsWith(image)
      await cluster.client.apply([
        ...pods,
        ...jobs,
        pod('unavailable', { containers: [{ ...app, command, readinessProbe: get(503) }] })
      ])
      const ready = Object.fromEntries(pods.map(({ metadata }) => [metadata.name, 'Ready']))
      t.strictSame(
        await statesOf(cluster),
        { ...ready, 'tool-': 'Succeeded', 'server-': 'Succeeded', unavailable: 'Running' },
        image
      )
      await cluster.reset()
    }
  }
)

t.test('probes run if the stand-in runtime is named', { timeout }, async t => {
  const cluster = await start(t, { images, runtime: 'stand-in' })
  const created = await cluster.client.create(
    pod('exec', { containers: [{ name: 'app', image: 'example.test/module:1', readinessProbe: exec }] })
  )
  await cluster.client.until(created, current => current?.status?.phase === 'Running')
  t.strictSame(await statesOf(cluster), { exec: 'Running' })
})

t.test('a built-in stand-in still serves beside a mock', { timeout }, async t => {
  const cluster = await start(t, { images })
  const args = ['-text=down', '-listen=:8080', '-status-code=503']
  await cluster.client.create(
    pod('echo', { containers: [{ name: 'app', image: 'hashicorp/http-echo', args, readinessProbe: get(200) }] })
  )
  t.strictSame(await statesOf(cluster), { echo: 'Running' })
})

t.test('a mock that responds with 503 only to the operator prevents a pass', { timeout, skip }, async t => {
  const app = pod('app', { containers: [{ name: 'app', image: images[0].name, ports: [{ containerPort: 8080 }] }] })
  writeFileSync(
    `${folder}/operator.mjs`,
    `import { Client } from '${pathToFileURL('dist/lib/testing/client.js')}'
    const client = new Client(process.env.KUBECONFIG)
    for await (const { object } of client.watch('v1', 'Pod', { namespace: 'default' })) {
      await client.apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'seen' } })
      if (object.status.phase !== 'Running' || object.metadata.deletionTimestamp) continue
      for (const status of process.argv.slice(2)) await fetch('http://' + object.status.podIP + ':8080/' + status).then(each => each.text())
    }`
  )
  const options = {
    steps: [{ name: 'create', apply: app }],
    cluster: { images },
    plans: ['restart:create'],
    patienceMs: 2_000,
    jobs: 2
  }
  const calling = (...statuses: string[]) =>
    explore({ ...options, command: [process.execPath, `${folder}/operator.mjs`, ...statuses] })
  const failing = await calling('200', '503')
  t.match(failing.doubts.join(), /mock at pod app.default:8080 always responds with 503/, failing.text)
  const working = await calling('200', '404')
  t.ok(working.ok, working.text)
})

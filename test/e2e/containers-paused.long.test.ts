// Pauses each kind of container, alone and with its node, and observes it from a pod on another node.

import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import t, { type Test } from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { command, runNode, TestCluster, until } from './cli-cluster-harness.js'
import { containerSkipReason } from './containers/host-requirements.js'
import { startRegistry } from './containers/registry.js'

const examples = fileURLToPath(new URL('../../../examples/own-images', import.meta.url))
const agnhost = 'registry.k8s.io/e2e-test-images/agnhost:2.53'

async function start(t: Test, args: readonly string[], env = {}): Promise<TestCluster> {
  const cluster = await TestCluster.up({ args: ['--nodes=2', '--stores=1', ...args], env })
  t.teardown(async () => {
    await cluster.end()
    cluster.remove()
  })
  return cluster
}

/**
 * Each server listens on port 8080. A copy of the first runs as the pod "neighbour", which pod faults do not target.
 */
async function checkPauses(
  t: Test,
  cluster: TestCluster,
  busybox: string,
  servers: Readonly<Record<string, object>>
): Promise<void> {
  const chaos = (...args: string[]) => cluster.kabukiOk('chaos', ...args)
  const run = (name: string, app: string, nodeName: string, container: object = {}) => {
    const containers = [{ name, image: busybox, ports: [{ containerPort: 8080 }], ...container }]
    return cluster.kubectlOk(
      'run',
      name,
      '--image=none',
      `--labels=app=${app}`,
      `--overrides=${JSON.stringify({ spec: { nodeName, containers } })}`
    )
  }
  const all = [...Object.keys(servers), 'neighbour'].sort()
  await run('client', 'other', 'worker-2', { command: ['sleep', '3600'] })
  await run('neighbour', 'other', 'worker-1', Object.values(servers)[0])
  for (const [name, container] of Object.entries(servers)) await run(name, 'victim', 'worker-1', container)
  await cluster.kubectlOk('wait', 'pods', '--all', '--for=condition=Ready', '--timeout=120s')
  const calls: string[] = []
  for (const name of all) {
    const call = `(printf 'GET / HTTP/1.0\\r\\nHost: x\\r\\n\\r\\n'; sleep 1) | timeout 2 nc ${(await cluster.get('pod', name)).status.podIP} 8080`
    calls.push(`([ -z "$( ${call})" ] || echo ${name}) &`)
  }
  const responding = async (): Promise<string[]> =>
    (await cluster.kubectlOk('exec', 'client', '--', 'sh', '-c', `${calls.join(' ')} wait`))
      .split('\n')
      .filter(Boolean)
      .sort()
  const untilResponding = (expected: readonly string[]) =>
    until(`${expected} respond`, async () => {
      const found = await responding()
      if (String(found) !== String(expected)) throw new Error(`${found} respond`)
      return true
    })
  const victims = async (): Promise<string[]> => (await responding()).filter(name => name !== 'neighbour')
  await untilResponding(all)

  await chaos('pause', 'worker-1')
  t.strictSame(await responding(), [], 'pausing a node freezes its pods')
  await chaos('resume')
  await untilResponding(all)

  await chaos('pause', 'pod/app=victim')
  t.strictSame(await victims(), [], 'pausing by label freezes the matching pods')
  await untilResponding(['neighbour'])
  t.match((await cluster.kubectl('exec', Object.keys(servers)[0], '--', 'true')).stderr, /the container is paused/)
  await chaos('pause', 'worker-1')
  await chaos('resume', 'worker-1')
  t.strictSame(await victims(), [], 'paused pods stay paused when their node resumes')
  await chaos('kill', 'worker-1/kubelet', '--stay-down')
  await chaos('resume', 'pod/app=victim')
  await chaos('resume', 'worker-1/kubelet')
  await untilResponding(all)

  await chaos('pause', 'pod/app=victim')
  await chaos('kill', 'pod/app=victim')
  for (const name of Object.keys(servers)) {
    const last = await until(
      `${name} restarts`,
      async () => (await cluster.get('pod', name)).status.containerStatuses[0].lastState.terminated
    )
    t.equal(last.exitCode, 137, `${name} can be killed while it is paused`)
  }
  await untilResponding(['neighbour'])
  await cluster.kubectlOk('delete', 'pods', '--selector=app=victim', '--grace-period=1')
}

t.test('stand-ins, shells, modules and programs can be paused and resumed', { skip: skipUnlessLong }, async t => {
  const cluster = await start(t, [`--image=plain=${examples}/plain.mjs`])
  await runNode([
    command,
    'image',
    'add',
    'app:1',
    '--data-dir',
    cluster.dataDir,
    '--cwd',
    examples,
    '--',
    process.execPath,
    'server.mjs'
  ])
  await checkPauses(t, cluster, 'busybox:1', {
    http: { image: agnhost, args: ['serve-hostname', '--port=8080'] },
    tcp: { image: agnhost, args: ['serve-hostname', '--tcp', '--http=false', '--port=8080'] },
    shell: { command: ['sh', '-c', 'while true; do echo hello | nc -l -p 8080; done'] },
    module: { image: 'plain' },
    program: { image: 'app:1' }
  })
})

t.test(
  'real containers can be paused and resumed',
  { skip: skipUnlessLong || (containerSkipReason() ?? false) },
  async t => {
    const registry = await startRegistry(['busybox'])
    const cache = fs.mkdtempSync(path.join(tmpdir(), 'kabuki-paused-'))
    t.teardown(async () => {
      await registry.stop()
      fs.rmSync(cache, { recursive: true, force: true })
    })
    await checkPauses(t, await start(t, ['--runtime=runc'], { XDG_CACHE_HOME: cache }), registry.image('busybox'), {
      first: { command: ['httpd', '-f', '-p', '8080'] },
      daemon: { command: ['sh', '-c', 'httpd -p 8080; sleep 3600'] }
    })
  }
)

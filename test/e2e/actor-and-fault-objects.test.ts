// Tests the Actor and Fault API objects with the real kubectl.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { isCollectable } from '../../lib/kubernetes/controllers/discovery.js'
import { skipUnlessLong } from '../support/long.js'
import { TestCluster, until } from './cli-cluster-harness.js'

const skip = skipUnlessLong
const waitTimeoutMs = 60_000
const cluster = await TestCluster.up({ args: ['--nodes', '1', '--stores', '1'] })
t.teardown(async () => {
  await cluster.end()
  cluster.remove()
})

function writeFaultManifest(name: string, spec: object): string {
  const file = join(cluster.dataDir, `${name}.json`)
  writeFileSync(file, JSON.stringify({ apiVersion: 'kabuki.dev/v1', kind: 'Fault', metadata: { name }, spec }))
  return `--filename=${file}`
}
const apply = (name: string, spec: object, ...flags: string[]) =>
  cluster.kubectl('apply', writeFaultManifest(name, spec), ...flags)
const getActor = async (address: string) => (await cluster.status()).actors.find(entry => entry.address === address)
const pause = { action: 'pause', targets: ['scheduler'] }

t.test('kubectl lists actors, and deleting an Actor object kills the actor', async t => {
  const table = await cluster.kubectlOk('get', 'actors')
  t.match(table, /^NAME +MACHINE +ROLE +STATE +RESTARTS +MAILBOX\n/)
  t.match(table, /^control-0\.store +control-0 +store:leader +Running +0 +\d+$/m)
  await cluster.kubectlOk('delete', 'actor', 'worker-1.kube-proxy')
  await until(
    'the actor has restarted',
    async () => (await getActor('worker-1/kube-proxy')).restarts === 1,
    waitTimeoutMs
  )
})

t.test('applying a Fault object injects the fault, and deleting it heals the fault', async t => {
  t.equal((await apply('still', pause)).stdout, 'fault.kabuki.dev/still created\n')
  t.equal((await getActor('control-0/scheduler')).state, 'paused')
  t.match(await cluster.kubectlOk('get', 'actor', 'control-0.scheduler'), / Paused +0 +<unknown>$/m)
  t.match(await cluster.kabukiOk('status', '--all'), /^control-0\/scheduler +paused +0 +unknown +[1-9]/m)
  t.match(await cluster.kubectlOk('get', 'faults'), /^still +pause +control-0\/scheduler +Active /m)
  await cluster.kubectlOk('delete', 'fault', 'still')
  t.equal((await getActor('control-0/scheduler')).state, 'running')
  const reasons = async () =>
    (await cluster.get('events', '--field-selector=involvedObject.name=still')).items.map(({ reason }) => reason)
  await until(
    'the Injected and Ended events are recorded',
    async () => String(await reasons()) === 'Injected,Ended',
    waitTimeoutMs
  )
})

t.test("`kubectl describe actor` shows the API server, the timers and how far an actor's cache is behind", async t => {
  const describe = () => cluster.kubectlOk('describe', 'actor', 'worker-1.kubelet')
  t.match(
    await describe(),
    /API Server: +control-0\/apiserver\n.*Pod \(spec.nodeName=worker-1\): 0 objects, up to date\n.*Timers:\n/s
  )
  await cluster.kabukiOk('chaos', 'partition', 'worker-1')
  for (const nodeName of ['worker-1', 'elsewhere'])
    await cluster.kubectlOk('run', nodeName, '--image=nginx', `--overrides=${JSON.stringify({ spec: { nodeName } })}`)
  await until(
    'the cache is behind',
    async () => /worker-1\): 0 objects, 1 change behind/.test(await describe()),
    waitTimeoutMs
  )
  await cluster.kabukiOk('chaos', 'heal', '--all')
  await cluster.kubectlOk('delete', 'pods', '--all', '--force')
})

t.test('the garbage collector does not watch actors or faults', async t => {
  const { resources } = JSON.parse(await cluster.kubectlOk('get', '--raw', '/apis/kabuki.dev/v1'))
  const collected = resources.map(({ name, ...resource }) => [
    name,
    isCollectable({ ...resource, group: 'kabuki.dev', plural: name })
  ])
  t.strictSame(Object.fromEntries(collected), { actors: false, faults: false })
})

t.test('an invalid Fault is rejected with the name of the field, and injects nothing', { skip }, async t => {
  const cases = [
    [{ ...pause, targets: ['sheduler'] }, /spec\.targets\[0\]: Invalid value: "sheduler": .*scheduler/s],
    [{ ...pause, for: 'soon' }, /spec\.for: Invalid value: "soon"/],
    [{ ...pause, colour: 'red' }, /spec\.colour: /],
    [{ action: 'heal', all: true }, /spec\.action: .*delete its object/],
    [{}, /spec: .*needs an action/]
  ] as const
  for (const [spec, text] of cases) t.match((await apply('bad', spec)).stderr, text)
  t.match((await apply('dry', pause, '--dry-run=server')).stdout, /created \(server dry run\)/)
  t.strictSame([(await cluster.get('faults')).items, (await cluster.status()).faults], [[], []])
  t.match((await cluster.kubectl('delete', 'actor', 'root.worker-1')).stderr, /cannot be killed/)
})

t.test(
  'only the labels and annotations of a Fault can be changed, and a watch reports its lifecycle',
  { skip },
  async t => {
    await apply('still', pause)
    const watchProcess = cluster.kubectlProcess('get', 'faults', '-w', '--output-watch-events')
    t.teardown(() => void watchProcess.kill())
    let seen = ''
    watchProcess.stdout.on('data', text => (seen += text))
    await until('the watch reports the existing fault', async () => /^ADDED +still /m.test(seen), waitTimeoutMs)
    t.match((await apply('still', pause)).stdout, /unchanged/)
    t.match((await apply('still', { ...pause, for: '1m' })).stderr, /cannot be changed/)
    await cluster.kubectlOk('label', 'fault', 'still', 'team=a')
    t.equal((await cluster.get('faults', '-l', 'team=a')).items.length, 1)
    const { id } = JSON.parse(await cluster.kabukiOk('chaos', 'cut', 'worker-1', '-o', 'json'))
    await until(
      'the watch reports the fault injected from the command line',
      async () => new RegExp(`^ADDED +${id} +cut +worker-1 +Active`, 'm').test(seen),
      waitTimeoutMs
    )
    await cluster.kabukiOk('chaos', 'heal', '--all')
    await until(
      'the watch reports that both faults ended',
      async () => /^MODIFIED +still .*Ended/m.test(seen) && seen.match(/^DELETED +cut/m) !== null,
      waitTimeoutMs
    )
    await cluster.kubectlOk('delete', 'faults', '--all')
  }
)

t.test(
  'RBAC applies to actors and faults, and the patch verb alone cannot create a Fault through apply',
  { skip },
  async t => {
    await cluster.kubectlOk('create', 'clusterrolebinding', 'ann', '--clusterrole=admin', '--user=ann')
    t.match((await cluster.kubectl('get', 'actors', '--as=ann')).stderr, /Forbidden/)
    await cluster.kubectlOk('create', 'clusterrole', 'patcher', '--verb=get,patch', '--resource=faults')
    await cluster.kubectlOk('create', 'clusterrolebinding', 'patcher', '--clusterrole=patcher', '--user=ann')
    t.match((await apply('anns', pause, '--server-side', '--as=ann')).stderr, /cannot create resource "faults"/)
    t.match((await apply('ours', pause, '--server-side')).stdout, /serverside-applied/)
    await cluster.kubectlOk('delete', 'fault', 'ours')
    t.strictSame((await cluster.get('crds')).items, [])
    t.match(await cluster.kubectlOk('explain', 'fault.spec.for'), /end\s+the\s+fault\s+after\s+this\s+time/)
  }
)

t.test(
  'creating a Fault that kills the apiserver still gets a response, and the fault ends on time',
  { skip },
  async t => {
    t.equal((await apply('dark', { action: 'kill', targets: ['apiserver'], for: '1s' })).code, 0)
    await until(
      'the fault has ended',
      async () => (await cluster.get('fault', 'dark')).status.state === 'Ended',
      waitTimeoutMs
    )
    t.equal((await getActor('control-0/apiserver')).restarts, 1)
    await until(
      'the events of the fault are recorded after the apiserver is back',
      async () => /Injected.*Ended/s.test(await cluster.kubectlOk('describe', 'fault', 'dark')),
      waitTimeoutMs
    )
  }
)

t.test(
  'an API fault rule can be created as a Fault, and its status counts the affected requests',
  { skip },
  async t => {
    await apply('once', { action: 'api', verb: 'create', resource: 'configmaps', fail: 500, times: 1 })
    t.match((await cluster.kubectl('create', 'configmap', 'a')).stderr, /Internal error/)
    await cluster.kubectlOk('create', 'configmap', 'a')
    t.equal((await cluster.get('fault', 'once')).status.hits, 1)
    await apply('all', { action: 'api', fail: 503 })
    t.not((await cluster.kubectl('get', 'configmaps')).code, 0)
    await cluster.kubectlOk('delete', 'faults', '--all')
    await cluster.kubectlOk('get', 'configmap', 'a')
  }
)

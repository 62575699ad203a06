// Tests a highly available control plane on three lab machines. Each runs a kabuki process and an etcd member, and
// their clocks differ by minutes. Clients write and watch through all three, while each machine in turn is killed and
// disconnected.
//
// `ONLY=killed` selects the faults whose titles contain one of the comma-separated strings. `LOGS=folder` saves the
// members' logs.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import t, { type Test } from 'tap'
import { ControlPlane, Lab, type Member, rerunInOwnNetwork } from '../../build/lab/index.js'
import { credentialsOf } from '../../lib/chaos/runner/credentials.js'
import { Round } from '../../lib/chaos/runner/round.js'
import { checkApi } from '../../lib/checkers/index.js'
import { unlessLong } from '../long.js'
import { Balancer } from './three-kabukis/balancer.js'
import { actsOf, auditLog, auditPolicy, roles, withoutLease } from './three-kabukis/leaders.js'

const obstacle = unlessLong || Lab.obstacle(['etcd', 'etcdctl', 'curl'])
if (obstacle !== undefined) {
  t.plan(0, obstacle)
  process.exit()
}
rerunInOwnNetwork()

const timeout = 900_000
const waitMsMax = 180_000
const requestMs = 10_000
const minuteMs = 60_000
t.setTimeout(0)

const lab = await Lab.start()
lab.attachSelf()
const policy = path.join(t.testdir({ 'policy.json': JSON.stringify(auditPolicy) }), 'policy.json')
const words = ['--nodes', '1', '--audit-policy-file', policy, '--audit-log-path', auditLog]
const plane = await ControlPlane.start(lab, { skewsMs: [0, 2 * minuteMs, -2 * minuteMs], words })
const members = plane.members as [Member, Member, Member]
const credentials = (member: Member) => credentialsOf({ api: member.url, dataDir: members[0].dataDir })
const clients = new Map(members.map(member => [member, new Balancer([credentials(member)], 'HTTP/1.1')]))
t.teardown(() => {
  const { LOGS } = process.env
  for (const { machine, dataDir } of members)
    if (LOGS !== undefined) fs.cpSync(path.join(dataDir, 'logs'), path.join(LOGS, machine.name), { recursive: true })
  for (const client of clients.values()) client.close()
  return lab.stop()
})

function ask(member: Member, method: string, path: string, body?: object) {
  const contentType = method === 'PATCH' ? 'application/merge-patch+json' : undefined
  return (clients.get(member) as Balancer).request({ method, path, body, contentType }, requestMs)
}

async function must(...args: Parameters<typeof ask>): Promise<any> {
  const result = await ask(...args)
  if (!result.ok) throw new Error(`${args[0].machine.name}: ${args[1]} ${args[2]}: ${result.error.message}`)
  return result.value
}

/** Polls until the condition is true. A condition that throws counts as not yet true. */
async function until(t: Test, what: string, holds: () => Promise<unknown>): Promise<void> {
  const startMs = performance.now()
  for (let last: unknown; ; await sleep(250)) {
    last = await holds().catch((error: Error) => error)
    if (last && !(last instanceof Error)) return void t.pass(`${what} (${((performance.now() - startMs) / 1000).toFixed(1)} s)`)
    if (performance.now() - startMs > waitMsMax) throw new Error(`never: ${what}: ${last}`)
  }
}

const own = '/api/v1/namespaces/default'
const deployments = '/apis/apps/v1/namespaces/default/deployments'
const without = (member: Member): Member[] => members.filter(one => one !== member)

async function leaders(through: Member): Promise<(Member | undefined)[]> {
  const { items } = await must(through, 'GET', '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases')
  const holders: string[] = roles.map(role => items.find(({ metadata }: any) => metadata.name === role).spec.holderIdentity)
  return holders.map(holder => (holder ? members[Number(/^m(\d)-/.exec(holder)?.[1] ?? 0)] : undefined))
}

async function isServedBy(some: readonly Member[]): Promise<boolean> {
  const slice = await must(some[0] as Member, 'GET', '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes')
  return slice.endpoints.map(({ addresses }: any) => addresses[0]).join() === some.map(({ machine }) => machine.address).join()
}

async function isRolledOut(): Promise<boolean> {
  const { metadata, spec, status } = await must(members[0], 'GET', `${deployments}/web`)
  const counts = [status.replicas, status.updatedReplicas, status.availableReplicas]
  return status.observedGeneration === metadata.generation && counts.every(count => count === spec.replicas)
}

// Without faults ------------------------------------------------------------------------------------------

t.test('three members with different clocks form one cluster', { timeout }, async t => {
  await until(t, 'the kubernetes Service lists all members', () => isServedBy(members))
  for (const [index, member] of members.entries()) {
    const made = await must(member, 'POST', `${own}/serviceaccounts`, { metadata: { name: `robot-${index}` } })
    t.equal(
      Math.round((Date.parse(made.metadata.creationTimestamp) - Date.now() - member.skewMs) / minuteMs) || 0,
      0,
      'the member takes creationTimestamp from its own clock'
    )
    const { token } = (await must(member, 'POST', `${own}/serviceaccounts/robot-${index}/token`, { spec: {} })).status
    for (const other of without(member)) {
      const { status } = await must(other, 'POST', '/apis/authentication.k8s.io/v1/tokenreviews', { spec: { token } })
      t.ok(status.authenticated, `${other.machine.name} accepts a token issued by ${member.machine.name}`)
    }
  }
  const template = { metadata: { labels: { app: 'web' } }, spec: { containers: [{ name: 'web', image: 'nginx' }] } }
  const spec = { replicas: 4, selector: { matchLabels: { app: 'web' } }, template }
  await must(members[1], 'POST', deployments, { metadata: { name: 'web' }, spec })
  await until(t, 'a Deployment runs', isRolledOut)
})

t.test('a pod reaches the API through the kubernetes Service, whichever member serves the request', { timeout }, async t => {
  const tokens = '/var/run/secrets/kubernetes.io/serviceaccount'
  const call = `curl -sS -m 10 --cacert ${tokens}/ca.crt https://kubernetes.default.svc/livez`
  const containers = [{ name: 'c', image: 'curlimages/curl', command: ['sh', '-c', `for i in 1 2 3 4 5 6 7 8 9; do ${call}; done`] }]
  await must(members[0], 'POST', `${own}/pods`, {
    metadata: { name: 'caller' },
    spec: { nodeName: 'm1-worker-1', restartPolicy: 'Never', containers }
  })
  await until(t, 'the pod terminates', async () =>
    /Succeeded|Failed/.test((await must(members[1], 'GET', `${own}/pods/caller`)).status.phase)
  )
  t.equal(await must(members[1], 'GET', `${own}/pods/caller/log`), 'ok'.repeat(9))
})

t.test('the Actor API lists only the actors of the member that serves the request', { timeout }, async t => {
  const actors = '/apis/kabuki.dev/v1/actors'
  const { metadata, items } = await must(members[1], 'GET', actors)
  t.strictSame(new Set(items.map(({ status }: any) => status.machine)), new Set(['m1-control-0', 'm1-worker-1', 'root']))
  const lines: string[] = []
  const watching = clients
    .get(members[2])
    ?.watch(`${actors}?watch=1&resourceVersion=${metadata.resourceVersion}`, requestMs, line => !lines.push(line))
  t.equal(
    (await watching)?.code ?? JSON.parse(lines[0] ?? '{}').object?.code,
    410,
    'a watch that resumes on another member gets 410 and must relist'
  )
})

t.test('concurrent requests to all members allocate no IP or port twice, and do not exceed a quota', { timeout }, async t => {
  const space = '/api/v1/namespaces/scarce'
  await must(members[0], 'POST', '/api/v1/namespaces', { metadata: { name: 'scarce' } })
  const create = async (count: number, spec: (at: number) => object, prefix: string): Promise<any[]> => {
    const one = (at: number) =>
      ask(members[at % 3] as Member, 'POST', `${space}/services`, { metadata: { name: prefix + at }, spec: spec(at) })
    const results = await Promise.all(Array.from({ length: count }, (_, at) => one(at)))
    t.strictSame(
      results.flatMap(result => (result.ok || [403, 422].includes(result.error.code) ? [] : result.error.message)),
      []
    )
    return results.flatMap(result => (result.ok ? [result.value] : []))
  }
  t.equal((await create(6, () => ({ clusterIP: '10.96.0.77', ports: [{ port: 80 }] }), 'address-')).length, 1)
  t.equal((await create(6, () => ({ type: 'NodePort', ports: [{ port: 80, nodePort: 30077 }] }), 'port-')).length, 1)
  await must(members[1], 'POST', `${space}/resourcequotas`, { metadata: { name: 'few' }, spec: { hard: { services: '14' } } })
  for (const member of members)
    await until(
      t,
      'the quota counts the existing Services',
      async () => (await must(member, 'GET', `${space}/resourcequotas/few`)).status.used.services === '2'
    )
  const made = await create(24, () => ({ type: 'NodePort', ports: [{ port: 80 }] }), 'any-')
  t.strictSame([made.length, new Set(made.map(({ spec }) => spec.ports[0].nodePort)).size], [12, 12])
  await must(members[2], 'DELETE', space)
})

// Faults --------------------------------------------------------------------------------------------------

const connect = (protocol: 'HTTP/1.1' | 'HTTP/2') => new Balancer(members.map(credentials), protocol)
const round = new Round({ credentials: credentials(members[0]), namespace: 'round', seed: 32, nodes: 3, isStopped: () => false, connect })
/**
 * The names of the ConfigMaps whose creation was acknowledged. Unlike the objects of `round`, they are never changed or
 * deleted, so each must exist at the end.
 */
const acknowledged: string[] = []
let isWriting = true

async function writeLedger(): Promise<void> {
  const client = connect('HTTP/2')
  for (let count = 0; isWriting; await sleep(100, undefined, { ref: false })) {
    const name = `entry-${count++}`
    if ((await client.request({ method: 'POST', path: `${own}/configmaps`, body: { metadata: { name } } }, 3_000)).ok)
      acknowledged.push(name)
  }
  client.close()
}

async function lostAt(member: Member): Promise<string[]> {
  const there = new Set((await must(member, 'GET', `${own}/configmaps`)).items.map(({ metadata }: any) => metadata.name))
  return acknowledged.filter(name => !there.has(name))
}

const readyz = ({ machine, dataDir }: Member): Promise<string> =>
  machine.run(`cd ${dataDir}/pki; curl -sm 10 --cacert ca.crt --cert admin.crt --key admin.key https://127.0.0.1:6443/readyz`)

interface Fault {
  readonly title: string
  readonly turns: number
  begin(member: Member): unknown
  meanwhile?(t: Test, member: Member): Promise<void>
  end(member: Member): unknown
}

async function standsBack(t: Test, member: Member): Promise<void> {
  t.match(await readyz(member), '[-]etcd failed', 'the member reports that it is not ready')
  const { actors } = JSON.parse((await member.machine.attempt(plane.command(member, 'status', '-o', 'json'))).stdout)
  t.notOk(
    actors.some(({ leader }: any) => leader === true),
    'no actor on the member is a leader'
  )
}

const blackholes = (verb: 'add' | 'delete') => (member: Member) =>
  member.machine.run(
    without(member)
      .map(({ machine }) => `ip route ${verb} blackhole ${machine.address}`)
      .join('\n')
  )

const faults: readonly Fault[] = [
  { title: 'killed', turns: 3, begin: ({ machine }) => machine.kill(), end: member => plane.boot(member) },
  { title: 'cut off', turns: 3, begin: ({ machine }) => machine.cut(), meanwhile: standsBack, end: ({ machine }) => machine.reconnect() },
  // Clients can still reach an isolated member, so there is a risk that it serves stale data.
  { title: 'isolated', turns: 1, begin: blackholes('add'), meanwhile: standsBack, end: blackholes('delete') }
]

async function play(t: Test, { begin, meanwhile, end }: Fault, victim: Member, stamp: string): Promise<void> {
  const others = without(victim)
  const through = others[0] as Member
  await begin(victim)
  const patch = { spec: { template: { metadata: { labels: { stamp } } } } }
  await until(t, 'the other members accept a write', () => must(through, 'PATCH', `${deployments}/web`, patch))
  await until(t, 'the other members hold the leader Leases', async () =>
    (await leaders(through)).every(one => one !== undefined && one !== victim)
  )
  await until(t, 'the kubernetes Service lists only the other members', () => isServedBy(others))
  const pods = `${own}/pods?labelSelector=stamp=${stamp}`
  await until(t, 'pods are created and bound', async () => (await must(through, 'GET', pods)).items.some(({ spec }: any) => spec.nodeName))
  await meanwhile?.(t, victim)
  await end(victim)
  await until(t, 'the affected member is ready again', async () => (await readyz(victim)) === 'ok')
  await until(t, 'the kubernetes Service lists all members', () => isServedBy(members))
  await until(t, 'the rollout finishes', isRolledOut)
}

t.test('the background clients start', { timeout }, async () => {
  await round.start()
  void writeLedger()
})

for (const fault of faults.filter(({ title }) => process.env.ONLY?.split(',').some(text => title.includes(text)) ?? true)) {
  const spared = new Set(members)
  for (let turn = 1; turn <= fault.turns; turn++)
    t.test(`the cluster keeps working while a machine is ${fault.title} (${turn} of ${fault.turns})`, { timeout }, async t => {
      // Target a leader if there is one that this fault has not targeted yet.
      const victim = (await leaders(members[0])).findLast(one => one !== undefined && spared.has(one)) ?? ([...spared][0] as Member)
      spared.delete(victim)
      t.comment(victim.machine.name)
      await play(t, fault, victim, `${fault.title.replace(' ', '-')}-${turn}`)
    })
}

t.test('a member releases its Leases when it is stopped', { timeout }, async t => {
  const leader = (await leaders(members[0]))[1] as Member
  const others = without(leader)
  t.equal(await leader.kabuki?.stop('SIGINT'), 0)
  t.notOk((await leaders(others[0] as Member)).includes(leader), 'the stopped member holds no leader Lease')
  await until(t, 'the kubernetes Service lists only the other members', () => isServedBy(others))
  await plane.startKabuki(leader)
})

// Final checks --------------------------------------------------------------------------------------------

t.test('the checkers pass, no acknowledged write is lost, and no component wrote without holding its Lease', { timeout }, async t => {
  isWriting = false
  t.strictSame(await round.verdict(), [])
  const answered = round.recorder.operations.filter(({ outcome }) => outcome !== undefined && outcome.kind !== 'failed')
  t.ok(
    answered.length > 100 && acknowledged.length > 20,
    `the clients made enough progress: ${answered.length} responses and ${acknowledged.length} entries`
  )
  for (const member of members) t.strictSame(await lostAt(member), [], `${member.machine.name} has every entry`)
  const acts = members.flatMap(actsOf)
  t.strictSame(withoutLease(acts), [], `all ${acts.length} writes of schedulers and controllers came from the Lease holder`)
  for (const role of roles) {
    const actors = new Set(acts.filter(act => act.role === role && !act.isOfLease).map(({ member }) => member))
    t.ok(actors.size > 1, `${actors.size} members have acted as ${role}`)
  }
})

t.test('each final check detects a planted violation', { timeout }, async t => {
  const name = acknowledged[0] as string
  await members[0].machine.run(['etcdctl', '--endpoints', plane.etcdUrls.join(), 'del', `/registry/configmaps/default/${name}`])
  t.strictSame(await lostAt(members[1]), [name], 'an entry that etcd has lost is detected')
  const acts = members.flatMap(actsOf)
  const stray = { ...(acts.findLast(({ isOfLease }) => !isOfLease) as (typeof acts)[number]), member: 'another' }
  t.strictSame(withoutLease([...acts, stray]), [stray], 'a write by a member that is not the leader is detected')
  for (const { watches } of round.recorder.sessions) for (const { events } of watches) events.splice(1, 1)
  t.match(
    checkApi(round.recorder, true)
      .map(({ guarantee }) => guarantee)
      .join(),
    'miss nothing',
    'a watch that drops an event is detected'
  )
})

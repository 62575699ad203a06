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
import { ControlPlane, type ControlPlaneMember, Lab, rerunInOwnNetwork } from '../../build/emulated-machines/index.js'
import { ChaosRound } from '../../lib/tools/chaos/runner/checked-fault-round.js'
import { readAdminCredentials } from '../../lib/tools/chaos/runner/credentials.js'
import { checkApi } from '../../lib/tools/checkers/index.js'
import { skipUnlessLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'
import {
  auditLog,
  auditPolicy,
  findWritesWithoutLease,
  leaderRoles,
  readAuditedWrites
} from './ha-control-plane/check-leaders-never-overlap.js'
import { LoadBalancingClient } from './ha-control-plane/load-balancing-client.js'

const skipReason = skipUnlessLong || Lab.unavailableReason(['etcd', 'etcdctl', 'curl'])
if (skipReason !== undefined) {
  t.plan(0, skipReason)
  process.exit()
}
rerunInOwnNetwork()

const timeout = 900_000
const waitMsMax = 180_000
const requestTimeoutMs = 10_000
const minuteMs = 60_000
t.setTimeout(0)

const lab = await Lab.start()
lab.attachSelf()
const policy = path.join(testdir(t, { 'policy.json': JSON.stringify(auditPolicy) }), 'policy.json')
const upArgs = ['--nodes', '1', '--audit-policy-file', policy, '--audit-log-path', auditLog]
const controlPlane = await ControlPlane.start(lab, { skewsMs: [0, 2 * minuteMs, -2 * minuteMs], args: upArgs })
const members = controlPlane.members as [ControlPlaneMember, ControlPlaneMember, ControlPlaneMember]
const credentials = (member: ControlPlaneMember) =>
  readAdminCredentials({ api: member.url, dataDir: members[0].dataDir })
const clients = new Map(members.map(member => [member, new LoadBalancingClient([credentials(member)], 'HTTP/1.1')]))
t.teardown(() => {
  const { LOGS } = process.env
  for (const { machine, dataDir } of members)
    if (LOGS !== undefined) fs.cpSync(path.join(dataDir, 'logs'), path.join(LOGS, machine.name), { recursive: true })
  for (const client of clients.values()) client.close()
  return lab.stop()
})

function request(member: ControlPlaneMember, method: string, path: string, body?: object) {
  const contentType = method === 'PATCH' ? 'application/merge-patch+json' : undefined
  return (clients.get(member) as LoadBalancingClient).request({ method, path, body, contentType }, requestTimeoutMs)
}

async function requestOk(...args: Parameters<typeof request>): Promise<any> {
  const result = await request(...args)
  if (!result.ok) throw new Error(`${args[0].machine.name}: ${args[1]} ${args[2]}: ${result.error.message}`)
  return result.value
}

/** Polls until the condition is true. A condition that throws counts as not yet true. */
async function until(t: Test, description: string, condition: () => Promise<unknown>): Promise<void> {
  const startMs = performance.now()
  for (let last: unknown; ; await sleep(250)) {
    last = await condition().catch((error: Error) => error)
    if (last && !(last instanceof Error))
      return void t.pass(`${description} (${((performance.now() - startMs) / 1000).toFixed(1)} s)`)
    if (performance.now() - startMs > waitMsMax) throw new Error(`never: ${description}: ${last}`)
  }
}

const defaultNamespacePath = '/api/v1/namespaces/default'
const deployments = '/apis/apps/v1/namespaces/default/deployments'
const membersExcept = (member: ControlPlaneMember): ControlPlaneMember[] => members.filter(other => other !== member)

async function getLeaders(viaMember: ControlPlaneMember): Promise<(ControlPlaneMember | undefined)[]> {
  const { items } = await requestOk(viaMember, 'GET', '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases')
  const holders: string[] = leaderRoles.map(
    role => items.find(({ metadata }: any) => metadata.name === role).spec.holderIdentity
  )
  return holders.map(holder => (holder ? members[Number(/^m(\d)-/.exec(holder)?.[1] ?? 0)] : undefined))
}

async function isServedBy(expectedMembers: readonly ControlPlaneMember[]): Promise<boolean> {
  const slice = await requestOk(
    expectedMembers[0] as ControlPlaneMember,
    'GET',
    '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes'
  )
  return (
    slice.endpoints.map(({ addresses }: any) => addresses[0]).join() ===
    expectedMembers.map(({ machine }) => machine.address).join()
  )
}

async function isRolledOut(): Promise<boolean> {
  const { metadata, spec, status } = await requestOk(members[0], 'GET', `${deployments}/web`)
  const counts = [status.replicas, status.updatedReplicas, status.availableReplicas]
  return status.observedGeneration === metadata.generation && counts.every(count => count === spec.replicas)
}

// Without faults ------------------------------------------------------------------------------------------

t.test('three members with different clocks form one cluster', { timeout }, async t => {
  await until(t, 'the kubernetes Service lists all members', () => isServedBy(members))
  for (const [index, member] of members.entries()) {
    const created = await requestOk(member, 'POST', `${defaultNamespacePath}/serviceaccounts`, {
      metadata: { name: `robot-${index}` }
    })
    t.equal(
      Math.round((Date.parse(created.metadata.creationTimestamp) - Date.now() - member.skewMs) / minuteMs) || 0,
      0,
      'the member takes creationTimestamp from its own clock'
    )
    const { token } = (
      await requestOk(member, 'POST', `${defaultNamespacePath}/serviceaccounts/robot-${index}/token`, { spec: {} })
    ).status
    for (const other of membersExcept(member)) {
      const { status } = await requestOk(other, 'POST', '/apis/authentication.k8s.io/v1/tokenreviews', {
        spec: { token }
      })
      t.ok(status.authenticated, `${other.machine.name} accepts a token issued by ${member.machine.name}`)
    }
  }
  const template = { metadata: { labels: { app: 'web' } }, spec: { containers: [{ name: 'web', image: 'nginx' }] } }
  const spec = { replicas: 4, selector: { matchLabels: { app: 'web' } }, template }
  await requestOk(members[1], 'POST', deployments, { metadata: { name: 'web' }, spec })
  await until(t, 'a Deployment runs', isRolledOut)
})

t.test(
  'a pod reaches the API through the kubernetes Service, whichever member serves the request',
  { timeout },
  async t => {
    const tokens = '/var/run/secrets/kubernetes.io/serviceaccount'
    const call = `curl -sS -m 10 --cacert ${tokens}/ca.crt https://kubernetes.default.svc/livez`
    const containers = [
      { name: 'c', image: 'curlimages/curl', command: ['sh', '-c', `for i in 1 2 3 4 5 6 7 8 9; do ${call}; done`] }
    ]
    await requestOk(members[0], 'POST', `${defaultNamespacePath}/pods`, {
      metadata: { name: 'caller' },
      spec: { nodeName: 'm1-worker-1', restartPolicy: 'Never', containers }
    })
    await until(t, 'the pod terminates', async () =>
      /Succeeded|Failed/.test((await requestOk(members[1], 'GET', `${defaultNamespacePath}/pods/caller`)).status.phase)
    )
    t.equal(await requestOk(members[1], 'GET', `${defaultNamespacePath}/pods/caller/log`), 'ok'.repeat(9))
  }
)

t.test('the Actor API lists only the actors of the member that serves the request', { timeout }, async t => {
  const actors = '/apis/kabuki.dev/v1/actors'
  const { metadata, items } = await requestOk(members[1], 'GET', actors)
  t.strictSame(
    new Set(items.map(({ status }: any) => status.machine)),
    new Set(['m1-control-0', 'm1-worker-1', 'root'])
  )
  const lines: string[] = []
  const watching = clients
    .get(members[2])
    ?.watch(
      `${actors}?watch=1&resourceVersion=${metadata.resourceVersion}`,
      requestTimeoutMs,
      line => !lines.push(line)
    )
  t.equal(
    (await watching)?.code ?? JSON.parse(lines[0] ?? '{}').object?.code,
    410,
    'a watch that resumes on another member gets 410 and must relist'
  )
})

t.test(
  'concurrent requests to all members allocate no IP or port twice, and do not exceed a quota',
  { timeout },
  async t => {
    const namespacePath = '/api/v1/namespaces/scarce'
    await requestOk(members[0], 'POST', '/api/v1/namespaces', { metadata: { name: 'scarce' } })
    const create = async (count: number, spec: (index: number) => object, prefix: string): Promise<any[]> => {
      const one = (index: number) =>
        request(members[index % 3] as ControlPlaneMember, 'POST', `${namespacePath}/services`, {
          metadata: { name: prefix + index },
          spec: spec(index)
        })
      const results = await Promise.all(Array.from({ length: count }, (_, index) => one(index)))
      t.strictSame(
        results.flatMap(result => (result.ok || [403, 422].includes(result.error.code) ? [] : result.error.message)),
        []
      )
      return results.flatMap(result => (result.ok ? [result.value] : []))
    }
    t.equal((await create(6, () => ({ clusterIP: '10.96.0.77', ports: [{ port: 80 }] }), 'address-')).length, 1)
    t.equal((await create(6, () => ({ type: 'NodePort', ports: [{ port: 80, nodePort: 30077 }] }), 'port-')).length, 1)
    await requestOk(members[1], 'POST', `${namespacePath}/resourcequotas`, {
      metadata: { name: 'few' },
      spec: { hard: { services: '14' } }
    })
    for (const member of members)
      await until(
        t,
        'the quota counts the existing Services',
        async () => (await requestOk(member, 'GET', `${namespacePath}/resourcequotas/few`)).status.used.services === '2'
      )
    const created = await create(24, () => ({ type: 'NodePort', ports: [{ port: 80 }] }), 'any-')
    t.strictSame([created.length, new Set(created.map(({ spec }) => spec.ports[0].nodePort)).size], [12, 12])
    await requestOk(members[2], 'DELETE', namespacePath)
  }
)

// Faults --------------------------------------------------------------------------------------------------

const connect = (protocol: 'HTTP/1.1' | 'HTTP/2') => new LoadBalancingClient(members.map(credentials), protocol)
const round = new ChaosRound({
  credentials: credentials(members[0]),
  namespace: 'round',
  seed: 32,
  nodes: 3,
  isStopped: () => false,
  connect
})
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
    if (
      (
        await client.request(
          { method: 'POST', path: `${defaultNamespacePath}/configmaps`, body: { metadata: { name } } },
          3_000
        )
      ).ok
    )
      acknowledged.push(name)
  }
  client.close()
}

async function findLostWrites(member: ControlPlaneMember): Promise<string[]> {
  const existing = new Set(
    (await requestOk(member, 'GET', `${defaultNamespacePath}/configmaps`)).items.map(
      ({ metadata }: any) => metadata.name
    )
  )
  return acknowledged.filter(name => !existing.has(name))
}

const readyz = ({ machine, dataDir }: ControlPlaneMember): Promise<string> =>
  machine.run(
    `cd ${dataDir}/pki; curl -sm 10 --cacert ca.crt --cert admin.crt --key admin.key https://127.0.0.1:6443/readyz`
  )

interface Fault {
  readonly title: string
  readonly repetitions: number
  inject(member: ControlPlaneMember): unknown
  checkWhileActive?(t: Test, member: ControlPlaneMember): Promise<void>
  heal(member: ControlPlaneMember): unknown
}

async function assertSteppedDown(t: Test, member: ControlPlaneMember): Promise<void> {
  t.match(await readyz(member), '[-]etcd failed', 'the member reports that it is not ready')
  const { actors } = JSON.parse(
    (await member.machine.attempt(controlPlane.command(member, 'status', '-o', 'json'))).stdout
  )
  t.notOk(
    actors.some(({ leader }: any) => leader === true),
    'no actor on the member is a leader'
  )
}

const blackholes = (verb: 'add' | 'delete') => (member: ControlPlaneMember) =>
  member.machine.run(
    membersExcept(member)
      .map(({ machine }) => `ip route ${verb} blackhole ${machine.address}`)
      .join('\n')
  )

const faults: readonly Fault[] = [
  {
    title: 'killed',
    repetitions: 2,
    inject: ({ machine }) => machine.kill(),
    heal: member => controlPlane.boot(member)
  },
  {
    title: 'cut off',
    repetitions: 2,
    inject: ({ machine }) => machine.cut(),
    checkWhileActive: assertSteppedDown,
    heal: ({ machine }) => machine.reconnect()
  },
  // Clients can still reach an isolated member, so there is a risk that it serves stale data.
  {
    title: 'isolated',
    repetitions: 1,
    inject: blackholes('add'),
    checkWhileActive: assertSteppedDown,
    heal: blackholes('delete')
  }
]

async function runFault(
  t: Test,
  { inject, checkWhileActive, heal }: Fault,
  victim: ControlPlaneMember,
  stamp: string
): Promise<void> {
  const others = membersExcept(victim)
  const viaMember = others[0] as ControlPlaneMember
  await inject(victim)
  const patch = { spec: { template: { metadata: { labels: { stamp } } } } }
  await until(t, 'the other members accept a write', () => requestOk(viaMember, 'PATCH', `${deployments}/web`, patch))
  await until(t, 'the other members hold the leader Leases', async () =>
    (await getLeaders(viaMember)).every(leader => leader !== undefined && leader !== victim)
  )
  await until(t, 'the kubernetes Service lists only the other members', () => isServedBy(others))
  const pods = `${defaultNamespacePath}/pods?labelSelector=stamp=${stamp}`
  await until(t, 'pods are created and bound', async () =>
    (await requestOk(viaMember, 'GET', pods)).items.some(({ spec }: any) => spec.nodeName)
  )
  await checkWhileActive?.(t, victim)
  await heal(victim)
  await until(t, 'the affected member is ready again', async () => (await readyz(victim)) === 'ok')
  await until(t, 'the kubernetes Service lists all members', () => isServedBy(members))
  await until(t, 'the rollout finishes', isRolledOut)
}

t.test('the background clients start', { timeout }, async () => {
  await round.start()
  void writeLedger()
})

for (const fault of faults.filter(
  ({ title }) => process.env.ONLY?.split(',').some(text => title.includes(text)) ?? true
)) {
  const notYetTargeted = new Set(members)
  for (let repetition = 1; repetition <= fault.repetitions; repetition++)
    t.test(
      `the cluster keeps working while a machine is ${fault.title} (${repetition} of ${fault.repetitions})`,
      { timeout },
      async t => {
        // Target a leader if there is one that this fault has not targeted yet.
        const victim =
          (await getLeaders(members[0])).findLast(one => one !== undefined && notYetTargeted.has(one)) ??
          ([...notYetTargeted][0] as ControlPlaneMember)
        notYetTargeted.delete(victim)
        t.comment(victim.machine.name)
        await runFault(t, fault, victim, `${fault.title.replace(' ', '-')}-${repetition}`)
      }
    )
}

t.test('a member releases its Leases when it is stopped', { timeout }, async t => {
  const leader = (await getLeaders(members[0]))[1] as ControlPlaneMember
  const others = membersExcept(leader)
  t.equal(await leader.kabuki?.stop('SIGINT'), 0)
  t.notOk(
    (await getLeaders(others[0] as ControlPlaneMember)).includes(leader),
    'the stopped member holds no leader Lease'
  )
  await until(t, 'the kubernetes Service lists only the other members', () => isServedBy(others))
  await controlPlane.startKabuki(leader)
})

// Final checks --------------------------------------------------------------------------------------------

t.test(
  'every acknowledged write is kept, and components only write while they hold their Lease',
  { timeout },
  async t => {
    isWriting = false
    t.strictSame(await round.verdict(), [])
    const completed = round.recorder.operations.filter(
      ({ outcome }) => outcome !== undefined && outcome.kind !== 'failed'
    )
    t.ok(
      completed.length > 100 && acknowledged.length > 20,
      `the clients made enough progress: ${completed.length} responses and ${acknowledged.length} entries`
    )
    for (const member of members)
      t.strictSame(await findLostWrites(member), [], `${member.machine.name} has every entry`)
    const writes = members.flatMap(readAuditedWrites)
    t.strictSame(
      findWritesWithoutLease(writes),
      [],
      `all ${writes.length} writes of schedulers and controllers came from the Lease holder`
    )
    for (const role of leaderRoles) {
      const actors = new Set(
        writes.filter(write => write.role === role && !write.isLeaseWrite).map(({ member }) => member)
      )
      t.ok(actors.size > 1, `${actors.size} members have acted as ${role}`)
    }
  }
)

t.test(
  'the final checks of this file detect deliberate violations, such as a lost write or a write by a non-leader',
  { timeout },
  async t => {
    const name = acknowledged[0] as string
    await members[0].machine.run([
      'etcdctl',
      '--endpoints',
      controlPlane.etcdUrls.join(),
      'del',
      `/registry/configmaps/default/${name}`
    ])
    t.strictSame(await findLostWrites(members[1]), [name], 'an entry that etcd has lost is detected')
    const writes = members.flatMap(readAuditedWrites)
    const nonLeaderWrite = {
      ...(writes.findLast(({ isLeaseWrite }) => !isLeaseWrite) as (typeof writes)[number]),
      member: 'another'
    }
    t.strictSame(
      findWritesWithoutLease([...writes, nonLeaderWrite]),
      [nonLeaderWrite],
      'a write by a member that is not the leader is detected'
    )
    for (const { watches } of round.recorder.sessions) for (const { events } of watches) events.splice(1, 1)
    t.match(
      checkApi(round.recorder, true)
        .map(({ guarantee }) => guarantee)
        .join(),
      'miss nothing',
      'a watch that drops an event is detected'
    )
  }
)

// Tests the `kabuki` command end to end. It covers invalid input, two clusters side by side, faults, the clock,
// starting and stopping, DNS names, a user's module, and running without root.

import { spawnSync } from 'node:child_process'
import { chownSync, mkdirSync, readdirSync, readFileSync } from 'node:fs'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { kubectlPath } from '../../build/kubectl-helm-binaries.js'
import type { ActorLine, ClusterStatus } from '../../lib/kubernetes/health/index.js'
import { isAlive, tempFolderEnv } from '../support/host.js'
import { isLong, skipUnlessLong } from '../support/long.js'
import { skipUnlessLinux } from '../support/prerequisites.js'
import { testdir } from '../support/testdir.js'
import {
  command,
  hostPortOf,
  type Output,
  portStart,
  runNode,
  storeLeaderOf,
  TestCluster,
  until
} from './cli-cluster-harness.js'

const nobody = 65_534
const minuteMs = 60_000
const hourMs = 3_600_000
const hours = isLong ? 13 * 24 : 2 // Above one hour, the clock advances in larger steps.
const kabuki = (...args: string[]) => runNode([command, ...args])
const isGone = (pid: number): boolean => !isAlive(pid)
const ready = async (cluster: TestCluster, node: string): Promise<boolean> =>
  /^\S+ +Ready /m.test(await cluster.kubectlOk('get', 'node', node, '--no-headers'))
const actorOf = async (cluster: TestCluster, address: string): Promise<ActorLine | undefined> =>
  (await cluster.status()).actors.find(actor => actor.address === address)

t.test('invalid usage fails with an explanation and advice', async t => {
  const nowhere = '/tmp/kabuki/nowhere'
  const mistakes: [args: string[], says: RegExp][] = [
    [['up', 'nodes'], /unexpected argument nodes: to run a program, put it after --/],
    [['up', '--nope'], /unknown option '--nope'/],
    [['nope'], /unknown command 'nope'/],
    [['up', '--stores', '2'], /an odd number, because the store needs a majority/],
    [['up', '--nodes', 'x'], /a whole number from 0 to 5000/],
    [['up', '--port', '70000'], /a whole number from 1 to 65535/],
    [['up', '--time-scale', '100'], /above 0 and up to 60/],
    [['up', '--node-grace', '5'], /a duration such as 500ms/],
    [['up', '--runtime', 'docker'], /Allowed choices are stand-in, runc, simulated/],
    [['up', '--kube-api-qps', '0'], /'--kube-api-qps <n>' argument '0' is invalid: expected a number from 0\.01/],
    [
      ['up', '--kube-api-qps', '50', '--controller-managers', '0'],
      /--kube-api-qps configures a component that --controller-managers 0 turns off/
    ],
    [['up', '--nodes', ''], /a whole number from 0 to 5000/],
    [['up', '--data-dir', ''], /expected a file or directory name/],
    [['store', 'save', ''], /a file or directory name/],
    [['up', '--node-grace', '1ms'], /at least 1000 ms/],
    [['chaos', 'kill', 'x', '--for', '30d'], /at most 24 days/],
    [['sim', '--workload', 'nope'], /one of kv, txn/],
    [['chaos', 'run', '--faults', 'nope'], /a list of kill/],
    [['up', '--image', 'hello'], /takes NAME=PATH, where PATH is a JS module/],
    [['up', '--image', `hello=${nowhere}.mjs`], /nowhere\.mjs does not exist/],
    [['up', '--detach', '--ephemeral'], /remove --ephemeral/],
    [['up', '--etcd-insecure'], /requires --etcd-port/],
    [['up', '--service-cluster-ip-range', '10.0.0.0/4'], /a range such as 10\.0\.0\.0\/24/],
    [['up', '--tls-cert-file', nowhere], /--tls-private-key-file must be used together/],
    [['up', '--client-ca-file', nowhere], /nowhere does not exist/],
    [
      ['up', '--etcd-port', '2379', '--etcd-servers', 'http://127.0.0.1:1'],
      /'--etcd-servers <urls>' cannot be used with option '--etcd-port <port>'/
    ],
    [['up', '--data-dir', path.join(command, 'x')], /cannot be used as a data directory \(ENOTDIR\): choose another/],
    [['status', '--data-dir', nowhere], /no cluster is running in .*nowhere: start one with `kabuki up --data-dir/],
    [['down', '--data-dir', nowhere], /no cluster is running in/],
    [['chaos', 'kill', 'control-0/store', '--data-dir', nowhere], /no cluster is running in/],
    [['dashboard', '--data-dir', nowhere], /no cluster is running in/],
    [['trace', 'save', 'x', '--data-dir', nowhere], /no cluster is running in/],
    [['trace', 'save', ''], /a file or directory name/],
    [['trace', 'save', 'x', '--for', '11m'], /at most 10m/],
    [['chaos', 'kill'], /missing required argument/],
    [['clock', 'advance', 'soon', '--data-dir', nowhere], /a duration such as/],
    [['kubectl', '--data-dir', nowhere, 'get', 'nodes'], /nowhere[\\/]kubeconfig does not exist: `kabuki up/]
  ]
  const brokenDataDir = testdir(t, { kubeconfig: {} })
  mistakes.push([['up', '--data-dir', brokenDataDir, '--port', String(portStart)], /kubeconfig is a directory/])
  const results = await Promise.all(mistakes.map(([args]) => kabuki(...args)))
  for (const [at, [args, expectedError]] of mistakes.entries()) {
    const { code, stdout, stderr } = results[at] as Output
    t.equal(code, /^(nope|sim|chaos run)/.test(args.join(' ')) ? 2 : 1, args.join(' '))
    t.match(stderr, expectedError)
    if (!expectedError.source.startsWith('kubeconfig')) t.equal(stdout, '')
    t.notMatch(stderr, /\n\s+at /, 'the error has no stack trace')
  }
})

/** Returns a result with the times at which the call started and ended. The result reflects some moment in between. */
async function timed<T>(
  request: () => Promise<T>
): Promise<{ readonly value: T; readonly beganMs: number; readonly endedMs: number }> {
  const beganMs = performance.now()
  const value = await request()
  return { value, beganMs, endedMs: performance.now() }
}

/** Returns the bounds of how far the cluster's clock is ahead of the machine's. */
async function clockLeadOf(cluster: TestCluster): Promise<{ readonly leastMs: number; readonly mostMs: number }> {
  const askedMs = Date.now()
  const clusterMs = Date.parse((await cluster.status()).clusterTime)
  return { leastMs: clusterMs - Date.now(), mostMs: clusterMs - askedMs }
}

t.test('the kabuki commands work on two clusters that run side by side', async t => {
  const dataDir = testdir(t, {
    'hello.mjs': `export default async ({ args, env, pod, http, log, signal }) => {
      await http(8080, request => {
        const { pathname, searchParams } = new URL(request.url)
        return searchParams.has('to') ? fetch(searchParams.get('to')) : new Response([env.GREETING, pod.name, ...args, pathname].join(' '))
      })
      log('serving')
      await new Promise(resolve => signal.addEventListener('abort', resolve))
      log('bye')
    }`
  })
  const module = path.join(dataDir, 'hello.mjs')
  const ranges = '10.96.0.0/16,fd00:10:96::/112' // The host has no address in these ranges.
  const args = ['--image', `example.com/hello=${module}`, '--service-cluster-ip-range', ranges]
  const cluster = await TestCluster.up({ dataDir: path.join(dataDir, 'one'), args })
  t.teardown(() => cluster.end('SIGKILL'))

  await t.test('`kabuki status` lists the leaders and the actors on each machine', async t => {
    const overview = await until('nothing is wrong', async () => {
      const text = await cluster.kabukiOk('status')
      return /^problems +none$/m.test(text) && text
    })
    const status = await until('no election is under way', async () => {
      const current: ClusterStatus = JSON.parse(await cluster.kabukiOk('status', '-o', 'json'))
      const terms = new Set(current.actors.filter(({ actor }) => actor === 'store').map(({ term }) => term))
      const isCampaigning = current.actors.some(({ role }) => /candidate/i.test(String(role)))
      return current.leaders.store !== undefined && terms.size === 1 && !isCampaigning && current
    })
    for (const { address, thread, state } of status.actors)
      t.ok(address.includes('/') && thread.includes('/') && typeof state === 'string', address)
    const stores = status.actors.filter(({ actor }) => actor === 'store')
    t.strictSame(stores.map(({ role }) => role).sort(), ['follower', 'follower', 'leader'])
    t.ok(stores.every(({ term }) => term === stores[0]?.term && Number(term) >= 1))
    t.match(status.leaders, { store: /control-\d\/store/, scheduler: 'control-0/scheduler' })
    t.match(overview, /^leaders .*store control-\d[\s\S]*^problems +none\n\n[\s\S]*^control-1 +up +store$/m)
    const details = await cluster.kabukiOk('status', '--all')
    t.match(details, /control-0\/store +running/)
    for (const text of [overview, details]) t.match(text, /^timing +quick: /m)
  })

  await t.test('a second start in the same data directory is rejected without affecting the first', async t => {
    const second = await cluster.kabuki('up')
    t.equal(second.code, 1)
    t.match(second.stderr, /a cluster already runs on .* \(pid \d+\): `kabuki status --data-dir/)
    await until('its nodes are ready', () => ready(cluster, 'worker-1'))
  })

  await t.test('kabuki kubectl runs the kubectl on the PATH', async t => {
    const env = { PATH: `${path.dirname(kubectlPath())}${path.delimiter}${process.env.PATH}` }
    const inner = (...args: string[]) => runNode([command, 'kubectl', '--data-dir', cluster.dataDir, ...args], env)
    t.match(await inner('get', 'nodes', '-o', 'name'), {
      code: 0,
      stdout: /node\/worker-1\nnode\/worker-2\nnode\/worker-3\n/
    })
    t.match(await inner('config', 'current-context'), { code: 0, stdout: /kabuki/ })
    t.match(
      await inner('get', 'pod', 'nobody'),
      { code: 1, stderr: /NotFound/ },
      "kubectl's exit code and stderr are passed through"
    )
    const without = await runNode([command, 'kubectl', '--data-dir', cluster.dataDir, 'version'], { PATH: '/nowhere' })
    t.match(without, { code: 1, stderr: /kubectl was not found on PATH.*KUBECONFIG ?=/ })
  })

  await t.test("a user's module runs as an image, and pods resolve Services by name", async t => {
    const bothFamilies = '--overrides={"spec":{"ipFamilyPolicy":"RequireDualStack"}}'
    await cluster.kubectlOk(
      'run',
      'hello',
      '--image=example.com/hello:v1',
      '--env=GREETING=hi',
      '--port=8080',
      '--',
      'there'
    )
    await cluster.kubectlOk('wait', '--for=condition=Ready', 'pod/hello')
    await cluster.kubectlOk('expose', 'pod', 'hello', '--port=80', '--target-port=8080', bothFamilies)
    await cluster.kubectlOk('expose', 'pod', 'hello', '--name=peers', '--port=8080', '--cluster-ip=None')
    const service = await cluster.get('service', 'hello')
    const pod = await cluster.get('pod', 'hello')
    await until('the headless service has its endpoint', async () =>
      (await cluster.kubectlOk('get', 'endpointslices')).includes('peers')
    )
    const names = ['hello', 'hello.default', 'hello.default.svc', 'hello.default.svc.cluster.local']
    const [ipv4, ipv6] = service.spec.clusterIPs as string[]
    const urls = [`http://${ipv4}`, `http://[${ipv6}]`, ...names.map(name => `http://${name}`), 'http://peers:8080']
    // The module also reaches pods by name, even if their ports are remapped on the host.
    urls.push('http://hello/?to=http://peers:8080')
    const lines = [
      ...['hello', `[${ipv6}]`, 'peers:8080'].map(
        host => `until wget -qO- http://${host}/up; do sleep 0.1; done; echo`
      ),
      ...urls.map(url => `wget -qO- ${url}/x; echo`),
      ...[...names, 'peers', 'nobody'].map(name => `nslookup ${name}`)
    ]
    await cluster.kubectlOk('run', 'caller', '--image=busybox', '--restart=Never', '--', 'sh', '-c', lines.join('\n'))
    await cluster.kubectlOk(
      'wait',
      '--for=jsonpath={.status.containerStatuses[0].state.terminated.reason}',
      'pod/caller'
    )
    const log = await cluster.kubectlOk('logs', 'caller')
    t.equal(log.match(/^hi hello there \/x$/gm)?.length, urls.length, log)
    const found = [...log.matchAll(/^Name:\t(\S+)\nAddress: (\S+)$/gm)].map(([, name, address]) => `${name} ${address}`)
    t.strictSame(found, [
      ...names.flatMap(() => [ipv4, ipv6].map(address => `hello.default.svc.cluster.local ${address}`)),
      `peers.default.svc.cluster.local ${pod.status.podIP}`
    ])
    t.match(log, /\*\* server can't find nobody: NXDOMAIN/)
    t.match(await cluster.kubectlOk('logs', 'hello'), /serving/)
    t.match(await cluster.kubectlOk('logs', 'hello'), /^serving$/m)
    await cluster.kubectlOk('delete', 'pod', 'hello', 'caller')
  })

  await t.test(
    '`kabuki status` works while the API server is held down, and `chaos resume` restarts the server',
    async t => {
      await cluster.kabukiOk('chaos', 'kill', 'control-0/apiserver', '--stay-down')
      t.not((await cluster.kubectl('get', 'nodes', '--request-timeout=1s')).code, 0)
      t.equal((await actorOf(cluster, 'control-0/apiserver'))?.state, 'held')
      await cluster.kabukiOk('chaos', 'resume', 'control-0/apiserver')
      await until(
        'the API server responds',
        async () => (await cluster.kubectl('get', 'nodes', '--request-timeout=60s')).code === 0
      )
    }
  )

  await t.test(
    "writes continue while the store's leader is paused, and it resumes as a follower",
    { skip: skipUnlessLong },
    async t => {
      const { address: leader } = await storeLeaderOf(cluster)
      await cluster.kabukiOk('chaos', 'pause', leader)
      const startedMs = performance.now()
      await until('a write succeeds', async () => {
        const write = await cluster.kubectl(
          'create',
          'configmap',
          'paused',
          '--from-literal=a=b',
          '--request-timeout=60s'
        )
        return write.code === 0 || write.stderr.includes('already exists')
      })
      t.comment(
        `writes went on ${Math.round(performance.now() - startedMs)} ms after the pause (kubectl's own time included)`
      )
      t.equal((await actorOf(cluster, leader))?.state, 'paused')
      await cluster.kabukiOk('chaos', 'resume', leader)
      await until('the old leader is a follower', async () => (await actorOf(cluster, leader))?.role === 'follower')
    }
  )

  await t.test('store members can be added on new machines, promoted and removed', async t => {
    const members = async (...args: string[]) => {
      const { members } = JSON.parse(await cluster.kabukiOk('store', ...args, '-o', 'json')) as {
        members: { address: string; isLearner: boolean }[]
      }
      return members.map(({ address, isLearner }) => (isLearner ? `${address} (learner)` : address)).sort()
    }
    const three = ['control-0/store', 'control-1/store', 'control-2/store']
    t.strictSame(await members('members'), three)
    t.strictSame(await members('add', '--learner'), [...three, 'control-3/store (learner)'])
    await until(
      'the learner has caught up',
      async () => (await cluster.kabuki('store', 'promote', 'control-3/store')).code === 0
    )
    t.strictSame(await members('members'), [...three, 'control-3/store'])
    t.ok((await cluster.status()).machines.some(({ name, state }) => name === 'control-3' && state === 'up'))
    await members('move-leader', 'control-3/store')
    t.ok(
      await until('the new member leads', async () => (await actorOf(cluster, 'control-3/store'))?.role === 'leader')
    )
    t.strictSame(await members('remove', 'control-3/store'), three)
    await until('its store has stopped', async () => (await actorOf(cluster, 'control-3/store')) === undefined)
    const { code, stderr } = await cluster.kabuki('store', 'add', 'control-3/store')
    t.match([code, stderr], [1, /an address that was removed is never used again/])
    t.strictSame(
      await members('add', '--learner'),
      [...three, 'control-4/store (learner)'],
      'the next member gets an unused address'
    )
    t.strictSame(await members('remove', 'control-4'), three, "a member can be removed by its machine's name")
    t.match(await cluster.kabuki('store', 'remove', 'control-9'), {
      code: 1,
      stderr: /member not found: .*`kabuki store members --data-dir [^`]+` lists them/
    })
  })

  await t.test('a request waits while the API server is paused, and completes after resume', async t => {
    await cluster.kabukiOk('chaos', 'pause', 'control-0/apiserver')
    const waiting = cluster.kubectl('get', 'nodes')
    t.equal(await Promise.race([waiting, sleep(700, 'silence')]), 'silence')
    await cluster.kabukiOk('chaos', 'resume', 'control-0/apiserver')
    t.match(await waiting, { code: 0, stdout: /worker-1/ })
  })

  await t.test(
    'kill --for and pause --for end by themselves, and an actor in a shared thread can be paused',
    { skip: skipUnlessLong },
    async t => {
      let heldS = 1
      await until('kube-proxy is reported as held down', async () => {
        heldS *= 2
        await cluster.kabukiOk('chaos', 'kill', 'worker-3/kube-proxy', '--for', `${heldS}s`)
        return (await actorOf(cluster, 'worker-3/kube-proxy'))?.state === 'held'
      })
      await until(
        'kube-proxy is running again',
        async () => (await actorOf(cluster, 'worker-3/kube-proxy'))?.state === 'running'
      )
      await cluster.kabukiOk('chaos', 'pause', 'worker-3', '--for', '500ms')
      await until('the machine resumes', async () =>
        (await cluster.status()).machines.every(({ state }) => state === 'up')
      )
      await cluster.kabukiOk('chaos', 'pause', 'root/worker-3')
      t.equal((await actorOf(cluster, 'root/worker-3'))?.state, 'paused')
      await cluster.kabukiOk('chaos', 'resume', 'root/worker-3')
      t.equal((await actorOf(cluster, 'root/worker-3'))?.state, 'running')
      const nobody = await cluster.kabuki('chaos', 'kill', 'nobody')
      t.match(nobody, {
        code: 1,
        stderr:
          /there is no actor, thread or machine "nobody": the nearest .+; `kabuki chaos list --data-dir [^`]+` shows all/
      })
      t.match(await cluster.kabuki('chaos', 'cut', 'worker-9'), {
        code: 1,
        stderr: /there is no machine "worker-9": control-0/
      })
    }
  )

  const cut = cluster.kabukiOk('chaos', 'cut', 'worker-2')
  const two = await TestCluster.up({
    dataDir: path.join(dataDir, 'two'),
    args: ['--node-grace', '30s', '--stores', '1'], // Without Raft's heartbeats, an advance is much cheaper.
    port: portOf(cluster)
  })
  let second = two
  t.teardown(() => second.end('SIGKILL'))

  await t.test('two clusters have separate ports, addresses and objects', async t => {
    t.match(two.output, new RegExp(`port ${portOf(cluster)} is taken: the API is on ${portOf(two)}`))
    await two.kubectlOk('create', 'configmap', 'of-two', '--from-literal=a=b')
    t.equal((await cluster.kubectl('get', 'configmap', 'of-two')).code, 1)
    const [one, other] = [await cluster.get('nodes'), await two.get('nodes')]
    t.not(one.items[0].status.addresses[0].address, other.items[0].status.addresses[0].address)
  })

  await t.test('a node that is cut off becomes NotReady, and Ready again after heal', async t => {
    await cut
    // A grace period that is short enough to wait for would also expire for healthy nodes on a busy machine.
    await cluster.kabukiOk('clock', 'advance', '1m')
    await until('NotReady', async () => !(await ready(cluster, 'worker-2')))
    t.ok((await cluster.status()).cuts.includes('worker-2>control-0'))
    await cluster.kabukiOk('chaos', 'heal')
    await until('Ready', () => ready(cluster, 'worker-2'))
    t.strictSame((await cluster.status()).cuts, [])
  })

  await t.test(
    '`chaos exhaust` causes MemoryPressure, and `chaos resume` brings back a node that was shut down',
    { skip: skipUnlessLong },
    async t => {
      t.match(await cluster.kabuki('chaos', 'exhaust', 'control-0', 'memory'), {
        code: 1,
        stderr: /control-0 is not a node/
      })
      await cluster.kabukiOk('chaos', 'exhaust', 'worker-2', 'memory')
      await cluster.kubectlOk('wait', 'node/worker-2', '--for=condition=MemoryPressure')
      await cluster.kabukiOk('chaos', 'heal', 'worker-2')
      t.match(
        await cluster.kabukiOk('chaos', 'shutdown', 'worker-2', '--grace', '0=5s'),
        /its pods have 5 s to terminate/
      )
      await until('the node is down', async () =>
        (await cluster.status()).machines.some(({ name, state }) => name === 'worker-2' && state === 'down')
      )
      await cluster.kabukiOk('chaos', 'resume', 'worker-2')
      await until('Ready', () => ready(cluster, 'worker-2'))
    }
  )

  await t.test('advancing the clock evicts a pod whose toleration expires, and nodes stay Ready', async t => {
    // The toleration is too long to expire in real time.
    const tolerations = [{ key: 'test', operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 600 }]
    const overrides = JSON.stringify({ spec: { nodeName: 'worker-1', tolerations } })
    await two.kubectlOk('run', 'patient', '--image=pause', `--overrides=${overrides}`)
    await two.kubectlOk('run', 'calm', '--image=pause', '--overrides={"spec":{"nodeName":"worker-2"}}')
    await two.kubectlOk('wait', '--for=condition=Ready', 'pod', '--all')
    await two.kubectlOk('taint', 'node', 'worker-1', 'test=x:NoExecute')
    const startedMs = performance.now()
    const before = Date.parse((await two.status()).clusterTime)
    await two.kabukiOk('clock', 'advance', '1m')
    t.equal((await two.kubectl('get', 'pod', 'patient')).code, 0, 'the pod tolerates the taint for ten minutes')
    await two.kabukiOk('clock', 'advance', '9m')
    const elapsedMs = Date.parse((await two.status()).clusterTime) - before
    t.ok(
      elapsedMs >= 10 * minuteMs && elapsedMs <= 10 * minuteMs + performance.now() - startedMs,
      `the clock advanced by ten minutes, plus the real time around the advances (${elapsedMs} ms)`
    )
    await until('the pod is evicted', async () => (await two.kubectl('get', 'pod', 'patient')).code === 1)
    t.equal((await two.kubectl('get', 'pod', 'calm')).code, 0)
    for (const node of ['worker-1', 'worker-2', 'worker-3']) t.ok(await ready(two, node), node)
    const { items } = await two.get('events', '--field-selector=reason=NodeNotReady')
    t.strictSame(
      items.map(({ message }: any) => message),
      [],
      'no node became NotReady'
    )
    t.match(await two.kabuki('clock', 'advance', `${hours}h`), { code: 0, stdout: /cluster time is/ })
    t.ok(Date.parse((await two.status()).clusterTime) - before >= hours * hourMs)
    for (const node of ['worker-1', 'worker-2', 'worker-3'])
      t.ok(await ready(two, node), `${node} is Ready after ${hours} hours`)
  })

  await t.test('`kabuki clock scale` makes cluster time run faster', async t => {
    await two.kabukiOk('clock', 'scale', '20')
    const before = await timed(() => two.status())
    await sleep(300)
    const after = await timed(() => two.status())
    t.equal(after.value.timeScale, 20)
    const passedMs = Date.parse(after.value.clusterTime) - Date.parse(before.value.clusterTime)
    const [leastMs, mostMs] = [after.beganMs - before.endedMs, after.endedMs - before.beganMs]
    t.ok(
      passedMs >= 20 * leastMs - 100 && passedMs <= 20 * mostMs + 100,
      `cluster time runs 20 times as fast (${passedMs} ms in ${leastMs} to ${mostMs} ms of real time)`
    )
    await two.kabukiOk('clock', 'scale', '1')
  })

  await t.test('a cluster keeps its objects and clock after Ctrl-C and a restart with --detach', async t => {
    const before = await clockLeadOf(two)
    t.equal(await two.end('SIGINT'), 0)
    t.match(await two.kabuki('status'), { code: 1, stderr: /no cluster is running in/ })
    t.match(await runNode([command, 'kubectl', '--data-dir', two.dataDir, 'get', 'pods']), {
      code: 1,
      stderr: /^kabuki: no cluster is running in/
    })
    const detached = await two.kabuki('up', '--detach', '--stores', '1', '--port', String(portStart + 5))
    t.equal(detached.code, 0, detached.stderr)
    const pid = Number(/pid (\d+)/.exec(detached.stdout)?.[1])
    t.teardown(() => isGone(pid) || process.kill(pid, 'SIGKILL'))
    t.equal((await two.kubectl('get', 'configmap', 'of-two')).code, 0)
    const after = await clockLeadOf(two)
    t.ok(
      after.mostMs > before.leastMs - 100 && after.leastMs < before.mostMs + 1_000,
      `the clock keeps its lead (${before.leastMs} ms before, and ${after.leastMs} ms after)`
    )
    second = cluster
    t.match(await two.kabuki('down'), { code: 0, stdout: /stopped/ })
    await until('its process is gone', async () => isGone(pid))
    t.match(await two.kabuki('down'), { code: 1, stderr: /no cluster is running in/ })
  })
  t.equal(await cluster.end('SIGINT'), 0)
})

t.test('kabuki demo and --ephemeral leave no files behind', async t => {
  const directory = testdir(t, { demo: {}, ephemeral: {} })
  const demo = runNode([command, 'demo'], tempFolderEnv(path.join(directory, 'demo')))
  const temporary = path.join(directory, 'ephemeral')
  const cluster = await TestCluster.up({ args: ['--ephemeral'], env: tempFolderEnv(temporary) })
  t.teardown(() => cluster.end('SIGKILL'))
  t.ok(readdirSync(temporary).length > 0)
  t.equal(await cluster.end('SIGINT'), 0)
  t.strictSame(readdirSync(temporary), [])
  cluster.remove()
  const { code, stdout, stderr } = await demo
  t.equal(code, 0, stderr)
  t.match(stdout, /rolled out[\s\S]*is Ready again[\s\S]*its data is deleted/)
  t.strictSame(readdirSync(path.join(directory, 'demo')), [])
})

const skip = unprivilegedSkip()
t.test(
  'a pod can serve port 80 when the cluster runs as a non-root user',
  { skip: skipUnlessLong || skip },
  async t => {
    const dataDir = path.join(testdir(t), 'data')
    mkdirSync(dataDir, { mode: 0o700 })
    const root = process.getuid?.() === 0
    if (root) chownSync(dataDir, nobody, nobody)
    const cluster = await TestCluster.up({ dataDir, ...(root ? { uid: nobody } : {}) })
    t.teardown(() => cluster.end('SIGKILL'))
    await cluster.kubectlOk('create', 'deployment', 'web', '--image=nginx', '--port=80')
    await cluster.kubectlOk('expose', 'deployment', 'web', '--type=NodePort', '--port=80')
    await cluster.kubectlOk('rollout', 'status', 'deployment/web')
    const service = await cluster.get('service', 'web')
    const page = await until('the NodePort answers', async () => {
      const response = await fetch(`http://127.0.0.1:${await hostPortOf(cluster, service.spec.ports[0].nodePort)}/`)
      return response.ok && response.text()
    })
    t.match(page, /Welcome to nginx/)
    const script = `until wget -qO- http://${service.spec.clusterIP}/; do sleep 0.1; done; wget -qO- http://web/`
    await cluster.kubectlOk('run', 'caller', '--image=busybox', '--restart=Never', '--', 'sh', '-c', script)
    await cluster.kubectlOk('wait', '--for=jsonpath={.status.phase}=Succeeded', 'pod/caller')
    t.equal((await cluster.kubectlOk('logs', 'caller')).match(/<h1>Welcome to nginx/g)?.length, 2)
    const { items } = await cluster.get('events')
    const isRestricted = Number(readFileSync('/proc/sys/net/ipv4/ip_unprivileged_port_start', 'latin1')) > 80
    t.equal(
      items.some(({ message }) =>
        message.includes('Port 80 of container nginx cannot be bound on this host and is served on')
      ),
      isRestricted
    )
    t.equal(await cluster.end('SIGINT'), 0)
  }
)

function portOf(cluster: TestCluster): number {
  return Number(/api +https:\/\/127\.0\.0\.1:(\d+)/.exec(cluster.output)?.[1])
}

/**
 * Returns a reason to skip the non-root test, or false. Under root the test runs as the user "nobody", who must be able
 * to read this checkout.
 */
function unprivilegedSkip(): string | false {
  if (skipUnlessLinux) return skipUnlessLinux
  if (process.getuid?.() !== 0) return false
  const tried = spawnSync(process.execPath, [command, '--version'], {
    uid: nobody,
    gid: nobody,
    cwd: '/',
    env: { PATH: process.env.PATH }
  })
  return tried.status === 0 ? false : 'this host cannot run this checkout as the user nobody'
}

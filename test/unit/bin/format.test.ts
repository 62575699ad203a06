import t from 'tap'
import { changesBetween } from '../../../bin/format/status-changes.js'
import { renderOverview } from '../../../bin/format/status-overview.js'
import { withNpxPrefix } from '../../../bin/npx-prefix.js'
import { addDataDirToCommands, kabukiCommand, quoteShellArg } from '../../../lib/hosts/threads/index.js'
import {
  type ActorLine,
  type ClusterStatusReport,
  overloadedPodProblems
} from '../../../lib/kubernetes/health/index.js'
import {
  formatDuration,
  formatWrappedList,
  parseDuration,
  truncateToWidth,
  wrapText
} from '../../../lib/runtime/std/index.js'

t.test('durations are parsed and formatted', async t => {
  const cases: [text: string, ms: number | undefined, again?: string][] = [
    ['250ms', 250, '250ms'],
    ['90s', 90_000, '1m30s'],
    ['1h30m', 5_400_000, '1h30m'],
    ['13d', 1_123_200_000, '13d'],
    ['5', undefined],
    ['', undefined],
    ['-5s', undefined]
  ]
  for (const [text, ms, formatted] of cases) {
    t.equal(parseDuration(text), ms, text)
    if (ms !== undefined) t.equal(formatDuration(ms), formatted, text)
  }
})

t.test('suggested commands are shell-quoted and include the data directory', async t => {
  const cases = [
    ['/tmp/a-b_c.1', '/tmp/a-b_c.1'],
    ['my data', "'my data'"],
    ["it's", "'it'\"'\"'s'"],
    ['', "''"],
    ['$(rm)', "'$(rm)'"],
    ['~', "'~'"]
  ] as const
  for (const [text, quoted] of cases) t.equal(quoteShellArg(text), quoted)
  t.equal(kabukiCommand('down', './.kabuki'), 'kabuki down')
  t.equal(kabukiCommand('down', 'a b'), "kabuki down --data-dir 'a b'")
  t.equal(
    addDataDirToCommands('see `kabuki status`, `kubectl get`', 'x'),
    'see `kabuki status --data-dir x`, `kubectl get`'
  )
  t.equal(addDataDirToCommands('`kabuki down --data-dir y`', 'x'), '`kabuki down --data-dir y`')
})

t.test('text is truncated or wrapped to the given width', async t => {
  t.equal(truncateToWidth('12345', 5), '12345')
  t.equal(truncateToWidth('123456', 5), '1234…')
  t.equal(wrapText('one two three', 8), 'one two\nthree')
  t.equal(wrapText('try `kabuki status --all`, or not', 12), 'try\n`kabuki status --all`,\nor not')
  t.equal(wrapText('a lone ` stays', 80), 'a lone ` stays')
  t.equal(wrapText('one\ntwo\n', 80), 'one\ntwo\n')
  t.equal(formatWrappedList('runs  ', ['one', 'two', 'three'], 14), 'runs  one,\n      two,\n      three')
  t.equal(formatWrappedList('runs  ', ['one', 'two', 'three'], 15), 'runs  one, two,\n      three')
  t.equal(formatWrappedList('runs  ', [], 15), 'runs')
})

const zeroCounters = { restarts: 0, mailbox: 0, turns: 0, busyMs: 0 }
const actor = (address: string, state: ActorLine['state'] = 'running', facts: object = {}): ActorLine =>
  ({
    address,
    actor: address.slice(address.indexOf('/') + 1),
    thread: address,
    state,
    ...zeroCounters,
    ...facts
  }) as ActorLine
const machine = (name: string, state: 'up' | 'down' | 'paused' = 'up') => ({ name, state, threads: 1 })

const healthy: ClusterStatusReport = {
  id: 'x',
  pid: 7,
  dataDir: '/d',
  kubeconfig: '/d/kubeconfig',
  api: 'https://127.0.0.1:6443',
  etcd: [],
  keptIn: '',
  uptimeMs: 61_000,
  clusterUptimeMs: 61_000,
  kubernetesVersion: '1.34',
  faults: [],
  clusterTime: '2026-01-01T00:00:00.000Z',
  timeScale: 1,
  memory: { rssBytes: 300 << 20 },
  machines: [machine('control-0'), machine('worker-1'), machine('worker-2')],
  threads: [],
  actors: [
    actor('control-0/store'),
    actor('control-0/apiserver', 'running', { ready: true }),
    actor('worker-1/kubelet', 'running', { ready: true, runtime: 'stand-in' }),
    actor('worker-1/containers', 'down', { onDemand: true }),
    actor('worker-1/c-1', 'running', { actor: 'container' }),
    actor('worker-2/kubelet', 'running', { ready: true, runtime: 'simulated', pods: 2, restarts: 2 })
  ],
  leaders: { store: 'control-0/store' },
  cuts: [],
  problems: []
}

t.test('the status overview shows leaders, problems and what runs on each machine', async t => {
  t.equal(
    renderOverview(healthy),
    `cluster      x, up 1m1s, pid 7, 300 MiB
kubernetes   1.34
api          https://127.0.0.1:6443
kubeconfig   /d/kubeconfig
cluster time 2026-01-01T00:00:00.000Z
leaders      store control-0
problems     none

MACHINE     STATE    RUNS
control-0   up       store, apiserver
worker-1    up       kubelet, 1 container
worker-2    up       kubelet (restarted 2 times), 2 pods`
  )
  const problems = [
    { subject: '', level: 'bad', text: 'worker-1/kube-proxy is held down', resume: 'worker-1/kube-proxy' },
    {
      subject: '',
      level: 'bad',
      text: 'Pod default/web: \x1b[2J',
      detail: `one\nwrong  nothing ${'word '.repeat(12)}${'x'.repeat(200)}`
    }
  ] as const
  const withProblems = renderOverview({ ...healthy, problems })
  t.equal(
    withProblems.slice(withProblems.indexOf('problems'), withProblems.indexOf('\n\n')),
    `problems     worker-1/kube-proxy is held down:
               \`kabuki chaos resume worker-1/kube-proxy\`
             Pod default/web: \\u001b[2J
               one wrong nothing word word word word word word word word word
               word word word
               ${'x'.repeat(64)}…`,
    'problems fit in 80 columns, with control characters escaped'
  )
  const fabric = actor('root/fabric', 'running', {
    moved: 'TCP 127.9.0.5:8080 at 127.9.0.5:58080, TCP 127.9.0.5:80 at 127.9.0.5:50080'
  })
  t.match(
    renderOverview({ ...healthy, actors: [fabric] }),
    'moved ports  TCP 127.9.0.5:8080 at 127.9.0.5:58080,\n             TCP 127.9.0.5:80 at 127.9.0.5:50080\n'
  )
  const many = Array.from({ length: 100 }, (_, at) => machine(`worker-${at + 1}`))
  const text = renderOverview({ ...healthy, machines: many, actors: many.map(({ name }) => actor(`${name}/kubelet`)) })
  t.match(text, /^worker-1 to worker-100 +up +kubelet$/m, 'identical machines share one line')
  const simulated = many.map(({ name }, at) =>
    actor(`${name}/kubelet`, 'running', { runtime: 'simulated', pods: at % 3 })
  )
  t.match(
    renderOverview({ ...healthy, machines: many, actors: simulated }),
    /^worker-1 to worker-100 +up +kubelet, 0 to 2 pods$/m
  )
  const down = renderOverview({
    ...healthy,
    problems: many.map(({ name }) => ({ subject: name, level: 'bad', text: `${name} is down` }))
  })
  t.match(
    down,
    'worker-20 is down\n             and 80 more: `kabuki status --all`\n',
    'a long list of problems is truncated'
  )
  const crowded = renderOverview({
    ...healthy,
    problems: [
      ...many.map(({ name }) => ({ kind: 'component', subject: name, level: 'bad', text: `${name} is down` })),
      { kind: 'workload', subject: 'pods/default/web', level: 'bad', text: 'Pod default/web: CrashLoopBackOff' }
    ]
  })
  t.match(
    crowded,
    /worker-19 is down\n +Pod default\/web: CrashLoopBackOff\n +and 81 more/,
    'no kind of problem hides another'
  )
})

t.test('the status overview groups nodes by pool, zone and state, within 80 columns', async t => {
  const node = (name: string, pool: string, zone?: string, state?) => ({ ...machine(name, state), pool, zone })
  const general = Array.from({ length: 300 }, (_, at) =>
    node(`ip-10-0-${at}-1.region-1.compute.internal`, 'general', `region-1${'ab'[at % 2]}`, at === 2 ? 'down' : 'up')
  )
  const nodes = [node('gpu-1', 'a-pool-with-a-long-name-and-gpus'), ...general]
  const actors = nodes.map(({ name, state }, at) =>
    actor(`${name}/kubelet`, state === 'up' ? 'running' : 'held', {
      runtime: 'simulated',
      pods: 2,
      restarts: +(at === 0)
    })
  )
  const text = renderOverview({ ...healthy, machines: [machine('control-0'), ...nodes], actors })
  t.equal(
    text.slice(text.indexOf('MACHINE')),
    `MACHINE     STATE    RUNS
control-0   up

POOL                   ZONE        STATE   RUNS                NODES
a-pool-wi…e-and-gpus   -           up      2 pods, 1 restart   gpu-1
general                region-1a   up      298 pods            149 nodes
general                region-1a   down    -                   1 node
general                region-1b   up      300 pods            150 nodes`
  )
})

t.test('the status overview reports a zone that is down as one problem', async t => {
  const states = { 'a-1': 'down', 'a-2': 'down', 'b-1': 'down', 'b-2': 'up' } as const
  const machines = Object.entries(states).map(([name, state]) => ({
    ...machine(name, state),
    pool: 'p',
    zone: name[0]
  }))
  const problems = ['a-1', 'a-2', 'b-1'].flatMap(name => [
    { kind: 'component', subject: name, level: 'bad', text: `${name} is down`, resume: name },
    { kind: 'node', subject: `minions/${name}`, level: 'bad', text: `Node ${name}: NotReady` }
  ])
  const text = renderOverview({ ...healthy, machines, problems })
  t.equal(
    text.slice(text.indexOf('problems'), text.indexOf('\n\n')),
    `problems     all 2 nodes of zone/a are down: \`kabuki chaos resume zone/a\`
             b-1 is down: \`kabuki chaos resume b-1\`
             Node b-1: NotReady`
  )
})

t.test('under npx, the status overview leaves room for the prefix of its commands', async t => {
  t.intercept(process, 'env', { value: { ...process.env, npm_lifecycle_script: 'kabuki' } })
  const problems = [{ subject: '', level: 'bad', text: 'worker-1 is held down', resume: 'worker-1' }] as const
  t.match(
    withNpxPrefix(renderOverview({ ...healthy, problems })),
    'worker-1 is held down:\n               `npx --no-install kabuki chaos resume worker-1`\n'
  )
})

t.test('forty overloaded replicas are one problem, which shows its numbers', async t => {
  const pods = [...Array.from({ length: 40 }, (_, index) => `default/web-${index}`), 'default/db-0', 'default/db-0']
  const reasons = pods.map(() => 'it got 140 calls a second and can serve 100')
  const facts = { overloadedPods: pods.join('\n'), overloadReasons: reasons.join('\n') }
  const problems = overloadedPodProblems([{ address: 'w/shim', actor: 'shim', state: 'running', facts }])
  t.equal(problems.length, 41, 'the JSON has each pod once')
  const text = renderOverview({ ...healthy, problems })
  t.equal(
    text.slice(text.indexOf('problems'), text.indexOf('\n\n')),
    `problems     Pod default/web-0 is overloaded, and so are 39 more like it
               It got 140 calls a second and can serve 100. Add replicas, raise
               its CPU limit or request, or send fewer calls.
             Pod default/db-0 is overloaded
               It got 140 calls a second and can serve 100. Add replicas, raise
               its CPU limit or request, or send fewer calls.`
  )
  t.strictSame(changesBetween(healthy, { ...healthy, problems: problems.slice(0, 40) }), [
    'Pod default/web-0 is overloaded, and so are 39 more like it. It got 140 calls a second and can serve 100'
  ])
})

// Table-driven tests of the kubelet's pure logic: plans, phases, conditions, back-off, probes, environment, volumes and
// logs.

import t from 'tap'
import { LogBuffer, logBytesMax } from '../../../../lib/containers/runtime/log-buffer.js'
import { cgroupFiles } from '../../../../lib/containers/stand-in/cgroup.js'
import { containerSystemFiles } from '../../../../lib/containers/stand-in/etc-and-proc-files.js'
import {
  buildEnvironment,
  expandVariables,
  resolvConf,
  resourceValue,
  serviceVariables
} from '../../../../lib/kubernetes/container-environment/index.js'
import { resizeStrategy } from '../../../../lib/kubernetes/kinds/core/pod-resize.js'
import {
  beforeSubresourceUpdate,
  type Container,
  type Pod,
  type PodSpec,
  type Probe,
  podKind
} from '../../../../lib/kubernetes/kinds/index.js'
import {
  type ContainerConfig,
  type ContainerResize,
  resolvedFlow
} from '../../../../lib/kubernetes/kubelet/container-runtime-interface.js'
import {
  type ContainerView,
  newContainerView,
  type PodView
} from '../../../../lib/kubernetes/kubelet/container-state-snapshot.js'
import { resourcesOf } from '../../../../lib/kubernetes/kubelet/containers/cgroup-resources.js'
import { oomScore } from '../../../../lib/kubernetes/kubelet/containers/oom-score.js'
import { recoverContainerViews } from '../../../../lib/kubernetes/kubelet/containers/pod-state-recovery.js'
import {
  type BackOffConfig,
  type BackOffEntry,
  defaultBackOff,
  formatGoDuration,
  nextBackOffEntry,
  reducedBackOff,
  retryAtMs
} from '../../../../lib/kubernetes/kubelet/crash-back-off.js'
import { checkStorageLimits, limitedVolumes } from '../../../../lib/kubernetes/kubelet/eviction/local-storage.js'
import { PodAddressAllocator } from '../../../../lib/kubernetes/kubelet/index.js'
import { planPod } from '../../../../lib/kubernetes/kubelet/pod-sync-plan.js'
import { PodAllocation, type ResizeRejection } from '../../../../lib/kubernetes/kubelet/pods/resize.js'
import {
  dueProbes,
  healthOf,
  markProbeStarted,
  newProbeStates,
  recordProbeResult
} from '../../../../lib/kubernetes/kubelet/probes/probe-state.js'
import { statusPatch } from '../../../../lib/kubernetes/kubelet/status/patch.js'
import { podStatus } from '../../../../lib/kubernetes/kubelet/status/pod-status.js'

const nowMs = 1_800_000_000_000

const podOf = (spec: Partial<PodSpec>, metadata: Pod['metadata'] = {}): Pod => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'web', namespace: 'default', uid: 'u1', ...metadata },
  spec: { restartPolicy: 'Always', containers: [{ name: 'app' }], ...spec }
})

const run = (phase: 'running' | 'exited', exitCode = 0) => ({
  id: 'kabuki://1',
  attempt: 0,
  phase,
  image: 'i',
  imageId: 'i',
  startedAtMs: nowMs - 5000,
  ...(phase === 'exited' ? { finishedAtMs: nowMs - 1000, exitCode } : {})
})

const views = {
  new: {},
  running: { run: run('running'), started: true, ready: true },
  unstarted: { run: run('running') },
  unready: { run: run('running'), started: true },
  sick: { run: run('running'), started: true, failedProbe: 'liveness' },
  done: { run: run('exited') },
  failed: { run: run('exited', 1) },
  backOff: { run: run('exited', 1), retryAtMs: nowMs + 5000, waiting: { reason: 'CrashLoopBackOff' } },
  starting: { pendingOperation: 'starting' },
  stopping: { run: run('running'), pendingOperation: 'stopping' },
  old: { run: { ...run('running'), imageAsked: 'nginx:1' }, started: true }
} satisfies Record<string, Partial<ContainerView>>

type State = keyof typeof views

const viewOf = (states: Record<string, State>, more: Partial<PodView> = {}): PodView => ({
  containers: new Map(Object.entries(states).map(([name, state]) => [name, { ...newContainerView, ...views[state] }])),
  podIp: '127.9.2.2',
  startedAtMs: nowMs - 10_000,
  termination: undefined,
  ...more
})

/** Returns a pod spec whose container restarts on exit code 1 (`In`) or on any other code (`NotIn`). */
const restarts = (operator: string): Partial<PodSpec> => ({
  containers: [
    {
      name: 'app',
      restartPolicy: 'Never',
      restartPolicyRules: [{ action: 'Restart', exitCodes: { operator, values: [1] } }]
    }
  ]
})

t.test('the kubelet chooses the right containers to start and stop for each state of a pod', async t => {
  const init: Partial<PodSpec> = {
    initContainers: [{ name: 'a' }, { name: 'side', restartPolicy: 'Always' }, { name: 'b' }]
  }
  const deleted = { termination: { cause: 'deleted' as const } }
  const cases: [
    string,
    Partial<PodSpec>,
    Record<string, State>,
    Partial<PodView>,
    { start?: string; stop?: string; over?: boolean; wake?: number }
  ][] = [
    ['new', {}, {}, {}, { start: 'app' }],
    ['a running container is left alone', {}, { app: 'running' }, {}, {}],
    ['a starting container is not started again', {}, { app: 'starting' }, {}, {}],
    ['exited, Always', {}, { app: 'done' }, {}, { start: 'app' }],
    ['succeeded, OnFailure', { restartPolicy: 'OnFailure' }, { app: 'done' }, {}, { over: true }],
    ['failed, OnFailure', { restartPolicy: 'OnFailure' }, { app: 'failed' }, {}, { start: 'app' }],
    ['failed, Never', { restartPolicy: 'Never' }, { app: 'failed' }, {}, { over: true }],
    ['back-off', {}, { app: 'backOff' }, {}, { wake: nowMs + 5000 }],
    ['a container that fails its liveness probe is stopped', {}, { app: 'sick' }, {}, { stop: 'app liveness' }],
    [
      'a container is stopped when its image changes',
      { containers: [{ name: 'app', image: 'nginx:2' }], restartPolicy: 'Never' },
      { app: 'old' },
      {},
      { stop: 'app image' }
    ],
    [
      'a container with an unchanged image is left alone',
      { containers: [{ name: 'app', image: 'nginx:1' }] },
      { app: 'old' },
      {},
      {}
    ],
    [
      'a running init container is not stopped when its image changes',
      { initContainers: [{ name: 'a', image: 'nginx:2' }] },
      { a: 'old' },
      {},
      {}
    ],
    ['the first init container starts first', init, {}, {}, { start: 'a' }],
    ['nothing else starts while an init container runs', init, { a: 'running' }, {}, {}],
    ['a failed init container is restarted', init, { a: 'failed' }, {}, { start: 'a' }],
    [
      'a failed init container ends a pod with restartPolicy Never',
      { ...init, restartPolicy: 'Never' },
      { a: 'failed' },
      {},
      { over: true }
    ],
    ['a sidecar starts after the preceding init container', init, { a: 'done' }, {}, { start: 'side' }],
    ['nothing else starts until the sidecar has started', init, { a: 'done', side: 'unstarted' }, {}, {}],
    ['the next init container starts after the sidecar', init, { a: 'done', side: 'running' }, {}, { start: 'b' }],
    [
      'the main container starts after all init containers',
      init,
      { a: 'done', side: 'running', b: 'done' },
      {},
      { start: 'app' }
    ],
    [
      'a sidecar that exited is restarted',
      init,
      { a: 'done', side: 'failed', b: 'done', app: 'running' },
      {},
      { start: 'side' }
    ],
    [
      'sidecars are stopped after the main container has finished',
      { ...init, restartPolicy: 'Never' },
      { a: 'done', side: 'running', b: 'done', app: 'done' },
      {},
      { stop: 'side pod' }
    ],
    [
      'all containers of a deleted pod are stopped',
      init,
      { a: 'done', side: 'running', b: 'done', app: 'running' },
      deleted,
      { stop: 'side pod app pod' }
    ],
    [
      'deleted, stopping',
      init,
      { a: 'done', side: 'running', b: 'done', app: 'stopping' },
      deleted,
      { stop: 'side pod' }
    ],
    ['a deleted pod is finished once its containers have exited', {}, { app: 'failed' }, deleted, { over: true }],
    ['a pod that is deleted before it starts is finished', {}, {}, deleted, { over: true }],
    [
      'a matching restart rule restarts the container',
      { ...restarts('In'), restartPolicy: 'Never' },
      { app: 'failed' },
      {},
      { start: 'app' }
    ],
    [
      "the container's own policy applies if no rule matches",
      { ...restarts('NotIn'), restartPolicy: 'Always' },
      { app: 'failed' },
      {},
      { over: true }
    ],
    [
      'a restart rule also applies to an init container',
      { initContainers: restarts('In').containers ?? [], containers: [{ name: 'b' }], restartPolicy: 'Never' },
      { app: 'failed' },
      {},
      { start: 'app' }
    ],
    [
      'a sync is scheduled for the active deadline',
      { activeDeadlineSeconds: 20 },
      { app: 'running' },
      {},
      { wake: nowMs + 10_000 }
    ]
  ]
  for (const [name, spec, states, more, expected] of cases) {
    const plan = planPod(podOf(spec), viewOf(states, more), nowMs)
    t.strictSame(
      {
        start: plan.start.map(item => item.name).join(' '),
        stop: plan.stop.map(({ container, stopReason }) => `${container.name} ${stopReason}`).join(' '),
        over: plan.isTerminated,
        wake: plan.wakeAtMs
      },
      { start: '', stop: '', over: false, wake: Number.POSITIVE_INFINITY, ...expected },
      name
    )
  }
})

t.test("a pod's phase and conditions follow from its containers' states", async t => {
  const init: Partial<PodSpec> = { initContainers: [{ name: 'a' }] }
  const two: Partial<PodSpec> = { containers: [{ name: 'app' }, { name: 'other' }] }
  const cases: [string, Partial<PodSpec>, Record<string, State>, boolean, string, string][] = [
    ['new', {}, {}, false, 'Pending', 'True True False:ContainersNotReady False:ContainersNotReady True'],
    ['running', {}, { app: 'running' }, false, 'Running', 'True True True True True'],
    [
      'not ready',
      {},
      { app: 'unready' },
      false,
      'Running',
      'True True False:ContainersNotReady False:ContainersNotReady True'
    ],
    [
      'initializing',
      init,
      { a: 'running' },
      false,
      'Pending',
      'True False:ContainersNotInitialized False:ContainersNotReady False:ContainersNotReady True'
    ],
    [
      'one of two containers runs',
      two,
      { app: 'running' },
      false,
      'Pending',
      'True True False:ContainersNotReady False:ContainersNotReady True'
    ],
    [
      'crash loop',
      {},
      { app: 'backOff' },
      false,
      'Running',
      'True True False:ContainersNotReady False:ContainersNotReady True'
    ],
    [
      'succeeded',
      { restartPolicy: 'Never' },
      { app: 'done' },
      true,
      'Succeeded',
      'True True False:PodCompleted False:PodCompleted True'
    ],
    [
      'failed',
      { restartPolicy: 'Never' },
      { app: 'failed' },
      true,
      'Failed',
      'True True False:PodFailed False:PodFailed True'
    ],
    [
      'an init container failed permanently',
      { ...init, restartPolicy: 'Never' },
      { a: 'failed' },
      true,
      'Failed',
      'True False:ContainersNotInitialized False:PodFailed False:PodFailed True'
    ],
    [
      'one failed, one runs',
      { ...two, restartPolicy: 'Never' },
      { app: 'failed', other: 'running' },
      false,
      'Running',
      'True True False:ContainersNotReady False:ContainersNotReady True'
    ]
  ]
  for (const [name, spec, states, isFinished, phase, conditions] of cases) {
    const status = podStatus(podOf(spec), viewOf(states), { hostIp: '127.9.2.1', nowMs, isFinished })
    t.equal(status.phase, phase, name)
    t.equal(
      status.conditions?.map(item => item.status + (item.reason === undefined ? '' : `:${item.reason}`)).join(' '),
      conditions,
      name
    )
  }
  const gated = podOf({ readinessGates: [{ conditionType: 'example.com/gate' }] })
  const status = podStatus(gated, viewOf({ app: 'running' }), { hostIp: 'h', nowMs, isFinished: false })
  t.hasStrict(status.conditions?.[2], {
    status: 'False',
    reason: 'ReadinessGatesNotReady',
    message: 'corresponding condition of pod readiness gate "example.com/gate" does not exist.'
  })
  const open: Pod = { ...gated, status: { conditions: [{ type: 'example.com/gate', status: 'True' }] } }
  t.equal(
    podStatus(open, viewOf({ app: 'running' }), { hostIp: 'h', nowMs, isFinished: false }).conditions?.[2]?.status,
    'True'
  )
})

t.test('a status patch contains only the fields that changed', async t => {
  const before = podStatus(podOf({}), viewOf({}), { hostIp: 'h', nowMs, isFinished: false })
  t.equal(statusPatch(before, before), undefined)
  const conditions = ['PodResizePending', 'PodResizeInProgress', 'example.com/theirs'].map(type => ({
    type,
    status: 'True' as const
  }))
  const deletions = [
    { $patch: 'delete', type: 'PodResizePending' },
    { $patch: 'delete', type: 'PodResizeInProgress' }
  ]
  t.strictSame(
    statusPatch({ conditions }, { conditions: [] }),
    { conditions: deletions },
    'the resize conditions are deleted when the resize has finished'
  )
  const after = podStatus({ ...podOf({}), status: before }, viewOf({ app: 'running' }, { podIp: '127.9.2.3' }), {
    hostIp: 'h',
    nowMs: nowMs + 1000,
    isFinished: false
  })
  const patch = statusPatch(before, after)
  t.strictSame(Object.keys(patch ?? {}).sort(), ['conditions', 'containerStatuses', 'phase', 'podIP', 'podIPs'])
  t.strictSame(patch?.podIPs, [{ $patch: 'replace' }, { ip: '127.9.2.3' }])
  const changed = patch?.conditions as { type: string }[] | undefined
  const ready = changed?.find(({ type }) => type === 'Ready')
  t.hasStrict(ready, { status: 'True', reason: null, message: null })
})

t.test('the crash back-off doubles up to its maximum', async t => {
  const schedules: [BackOffConfig, seconds: readonly number[]][] = [
    [defaultBackOff, [0, 10, 20, 40, 80, 160, 300, 300]],
    [reducedBackOff, [0, 1, 2, 4, 8, 16, 32, 60, 60]]
  ]
  for (const [schedule, seconds] of schedules) {
    let entry: BackOffEntry | undefined
    let atMs = nowMs
    for (const expected of seconds) {
      const dueMs = retryAtMs(entry, atMs, schedule)
      t.equal(dueMs - atMs, expected * 1000)
      entry = nextBackOffEntry(entry, atMs, schedule)
      atMs = dueMs + 1000
    }
    t.equal(
      retryAtMs(entry, atMs + 700_000, schedule),
      atMs + 700_000,
      'the back-off resets after a long successful run'
    )
  }
  t.strictSame([10_000, 80_000, 300_000, 3_600_000, 250, 1500].map(formatGoDuration), [
    '10s',
    '1m20s',
    '5m0s',
    '1h0m0s',
    '250ms',
    '1.5s'
  ])
})

t.test('probes respect their thresholds and delays, and the startup probe runs first', async t => {
  const probe: Probe = { exec: {}, initialDelaySeconds: 3, periodSeconds: 2, failureThreshold: 2, successThreshold: 2 }
  const container: Container = {
    name: 'app',
    startupProbe: { exec: {}, failureThreshold: 2 },
    readinessProbe: probe,
    livenessProbe: { ...probe, successThreshold: 1 }
  }
  let probes = newProbeStates(container, nowMs, { nowMs, waitMsMax: 0 }, () => nowMs + 60_000)
  t.strictSame(dueProbes(probes, nowMs).due, ['startup'])
  t.hasStrict(healthOf(probes), { started: false, ready: false, failedProbe: undefined })
  probes = recordProbeResult(markProbeStarted(probes, 'startup', {}, nowMs), 'startup', {}, true)
  t.strictSame(dueProbes(probes, nowMs), { due: [], wakeAtMs: nowMs + 3000 })
  t.strictSame(dueProbes(probes, nowMs + 3000).due, ['readiness', 'liveness'])
  const results: [('readiness' | 'liveness')[], boolean, boolean, string | undefined][] = [
    [['readiness'], true, false, undefined],
    [['readiness'], true, true, undefined],
    [['readiness'], false, true, undefined],
    [['readiness'], true, true, undefined],
    [['readiness', 'readiness'], false, false, undefined],
    [['liveness'], false, false, undefined],
    [['liveness'], true, false, undefined],
    [['liveness', 'liveness'], false, false, 'liveness']
  ]
  for (const [kinds, success, ready, failedProbe] of results) {
    for (const kind of kinds)
      probes = recordProbeResult(
        probes,
        kind,
        kind === 'readiness' ? probe : { ...probe, successThreshold: 1 },
        success
      )
    t.hasStrict(healthOf(probes), { started: true, ready, failedProbe }, `${kinds} ${success}`)
  }
  t.strictSame(
    dueProbes(probes, nowMs + 60_000).due,
    ['readiness'],
    'a liveness probe stops after reaching its failure threshold'
  )
})

t.test("a container's environment resolves references, pod fields, Secrets and Services", async t => {
  const env = { A: '1', B: '' }
  const texts = { '$(A)': '1', '$$(A)': '$(A)', '$(C)': '$(C)', 'x$(B)y': 'xy', '$A $(A)$(A)': '$A 11', '$$$(A)': '$1' }
  for (const [text, expected] of Object.entries(texts)) t.equal(expandVariables(text, env), expected, text)
  const facts = { nodeName: 'n', hostIp: 'h', podIp: 'p', allocatable: { cpu: '8', memory: '1Gi' } }
  const container: Container = {
    name: 'app',
    resources: { limits: { cpu: '1500m' } },
    env: [
      { name: 'IP', valueFrom: { fieldRef: { fieldPath: 'status.podIP' } } },
      { name: 'LABEL', valueFrom: { fieldRef: { fieldPath: "metadata.labels['app']" } } },
      { name: 'CPU', valueFrom: { resourceFieldRef: { resource: 'limits.cpu' } } },
      { name: 'KEY', valueFrom: { secretKeyRef: { name: 's', key: 'k' } } },
      { name: 'NONE', valueFrom: { secretKeyRef: { name: 's', key: 'absent', optional: true } } }
    ]
  }
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata: {}, data: { k: btoa('value') } }
  const sources = { configMap: () => undefined, secret: (name: string) => (name === 's' ? secret : undefined) }
  const pod = podOf({}, { labels: { app: 'web' } })
  t.strictSame(buildEnvironment(pod, container, {}, sources, facts), {
    ok: true,
    env: { IP: 'p', LABEL: 'web', CPU: '2', KEY: 'value' }
  })
  const missing: [Container, string][] = [
    [{ name: 'app', envFrom: [{ configMapRef: { name: 'c' } }] }, 'configmap "c" not found'],
    [
      { name: 'app', env: [{ name: 'X', valueFrom: { secretKeyRef: { name: 's', key: 'z' } } }] },
      "couldn't find key z in Secret default/s"
    ]
  ]
  for (const [item, message] of missing)
    t.strictSame(buildEnvironment(pod, item, {}, sources, facts), { ok: false, message })
  t.equal(resourceValue(container, 'limits.memory', '1Mi', facts.allocatable), '1024')
  const limited = podOf({ resources: { limits: { memory: '64Mi' } } })
  const limitVariables = ['cpu', 'memory'].map(name => ({
    name,
    valueFrom: { resourceFieldRef: { resource: `limits.${name}` } }
  }))
  const known = buildEnvironment(limited, { name: 'app', env: limitVariables }, {}, sources, facts)
  t.strictSame(
    known,
    { ok: true, env: { cpu: '8', memory: '67108864' } },
    "a pod-level limit takes precedence over the node's capacity"
  )
  const service = (name: string, namespace: string) => ({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name, namespace },
    spec: { clusterIP: '127.10.0.1', ports: [{ name: 'https', port: 443, protocol: 'TCP' }] }
  })
  const all = [service('kubernetes', 'default'), service('my-db', 'apps')]
  t.strictSame(Object.keys(serviceVariables(all, false, 'apps')), [
    'KUBERNETES_SERVICE_HOST',
    'KUBERNETES_SERVICE_PORT',
    'KUBERNETES_SERVICE_PORT_HTTPS',
    'KUBERNETES_PORT',
    'KUBERNETES_PORT_443_TCP',
    'KUBERNETES_PORT_443_TCP_PROTO',
    'KUBERNETES_PORT_443_TCP_PORT',
    'KUBERNETES_PORT_443_TCP_ADDR'
  ])
  t.equal(serviceVariables(all, true, 'apps').MY_DB_PORT, 'tcp://127.10.0.1:443')
})

t.test('pod addresses are unique, and released addresses are reused last', async t => {
  const addresses = new PodAddressAllocator('127.9.2')
  t.equal(addresses.adopt('127.9.2.3', 'old'), true)
  t.equal(addresses.adopt('127.9.2.3', 'other'), false)
  t.equal(addresses.adopt('127.9.3.3', 'old'), false)
  t.equal(addresses.allocate('a'), '127.9.2.2')
  t.equal(addresses.allocate('b'), '127.9.2.4')
  addresses.release('127.9.2.2', 'a')
  const rest = new Set<string | undefined>()
  for (let i = 5; i <= 254; i++) rest.add(addresses.allocate(`p${i}`))
  t.equal(rest.size, 250)
  t.equal(addresses.allocate('z'), '127.9.2.2')
  t.equal(addresses.allocate('too many'), undefined)
})

t.test('the log buffer splits output into lines and limits its size', async t => {
  const log = new LogBuffer()
  log.append('stdout', 'one\ntw', 1)
  log.append('stderr', 'oops\n', 2)
  log.append('stdout', 'o\nrest', 3)
  log.finish(4)
  const all = log.read(0, 10).lines
  t.strictSame(
    all.map(({ text, whole }) => [text, whole]),
    [
      ['one', true],
      ['oops', true],
      ['two', true],
      ['rest', false]
    ]
  )
  t.strictSame(
    log.read(log.findStart({ tailLines: 2 }), 10).lines.map(({ text }) => text),
    ['two', 'rest']
  )
  t.strictSame(
    log.read(log.findStart({ sinceMs: 3 }), 10).lines.map(({ text }) => text),
    ['two', 'rest']
  )
  for (let i = 0; i < 3000; i++) log.append('stdout', `${'x'.repeat(1000)}\n`, 5)
  const { lines } = log.read(0, 10_000)
  t.ok(lines.length * 1000 < logBytesMax && lines.length > 900, `${lines.length} lines`)
  t.equal(lines.at(-1)?.text.length, 1000)
})

t.test('a running container that is missing after a kubelet restart is recovered as exited with code 137', async t => {
  const running = (restartCount: number) => ({
    name: 'app',
    image: 'i',
    imageID: 'i',
    ready: true,
    restartCount,
    containerID: 'kabuki://9',
    state: { running: { startedAt: '2026-01-01T00:00:00Z' } }
  })
  const recoverWith = (policy: string) =>
    recoverContainerViews(
      { ...podOf({ restartPolicy: policy }), status: { containerStatuses: [running(2)] } },
      [],
      nowMs
    ).get('app')
  t.hasStrict(recoverWith('Always'), {
    run: undefined,
    restartCount: 3,
    previousRun: { exitCode: 137, reason: 'ContainerStatusUnknown' }
  })
  t.hasStrict(recoverWith('Never'), { restartCount: 2, run: { phase: 'exited', exitCode: 137 } })
})

t.test("resolv.conf follows the pod's dnsPolicy and dnsConfig", t => {
  const cluster =
    'search shop.svc.cluster.local svc.cluster.local cluster.local\nnameserver 127.9.2.1\noptions ndots:5\n'
  const dnsConfig = {
    nameservers: ['10.0.0.1'],
    searches: ['shop.example'],
    options: [{ name: 'ndots', value: '2' }, { name: 'edns0' }]
  }
  const cases: [spec: Partial<PodSpec>, expected: string][] = [
    [{}, cluster],
    [{ dnsPolicy: 'ClusterFirst' }, cluster],
    [{ dnsPolicy: 'ClusterFirst', hostNetwork: true }, 'nameserver 127.9.2.1\n'],
    [{ dnsPolicy: 'ClusterFirstWithHostNet', hostNetwork: true }, cluster],
    [{ dnsPolicy: 'Default' }, 'nameserver 127.9.2.1\n'],
    [{ dnsPolicy: 'None', dnsConfig: dnsConfig }, 'search shop.example\nnameserver 10.0.0.1\noptions ndots:2 edns0\n'],
    [
      { dnsConfig: dnsConfig },
      'search shop.svc.cluster.local svc.cluster.local cluster.local shop.example\nnameserver 127.9.2.1\nnameserver 10.0.0.1\noptions ndots:2 edns0\n'
    ]
  ]
  for (const [spec, expected] of cases) {
    const pod = { metadata: { name: 'web', namespace: 'shop' }, spec: { containers: [], ...spec } } as unknown as Pod
    t.equal(resolvConf(pod, '127.9.2.1'), expected, JSON.stringify(spec))
  }
  t.end()
})

t.test('a pod is evicted when its emptyDir volumes exceed a storage limit', t => {
  const limited = (bytes: string | undefined) => ({
    name: 'app',
    ...(bytes !== undefined && { resources: { limits: { 'ephemeral-storage': bytes } } })
  })
  const rows: [volume: object, limit: string | undefined, bytes: number, message: string | undefined][] = [
    [{ sizeLimit: '1Mi' }, undefined, 1 << 20, undefined],
    [{ sizeLimit: '1Mi' }, undefined, (1 << 20) + 1, 'Usage of EmptyDir volume "v" exceeds the limit "1Mi". '],
    [{ sizeLimit: '1Mi', medium: 'Memory' }, '1', 2 << 20, undefined],
    [{}, '2Ki', 2049, 'Pod ephemeral local storage usage exceeds the total limit of containers 2Ki. '],
    [{}, undefined, 1 << 30, undefined]
  ]
  for (const [emptyDir, limit, bytes, message] of rows) {
    const pod = podOf({ volumes: [{ name: 'v', emptyDir }], containers: [limited(limit)] })
    t.equal(checkStorageLimits(pod, { 'u1/v': bytes }), message, JSON.stringify([emptyDir, limit]))
    t.equal(limitedVolumes(pod).length > 0, message !== undefined || bytes === 1 << 20)
  }
  t.end()
})

t.test('a pod is evicted when its containers exceed their ephemeral storage limits', t => {
  const rows: [limits: readonly (string | undefined)[], disk: readonly number[], message: string | undefined][] = [
    [['2Ki'], [2048], undefined],
    [['2Ki'], [2049], 'Pod ephemeral local storage usage exceeds the total limit of containers 2Ki. '],
    [['2Ki', '4Ki'], [3000, 0], 'Container c0 exceeded its local ephemeral storage limit "2Ki". '],
    [['2Ki', undefined], [0, 2049], 'Pod ephemeral local storage usage exceeds the total limit of containers 2Ki. '],
    [['2Ki', undefined], [2000, 0], undefined],
    [[undefined], [1 << 30], undefined]
  ]
  for (const [limits, disk, message] of rows) {
    const containers = limits.map((limit, i) => ({
      name: `c${i}`,
      ...(limit && { resources: { limits: { 'ephemeral-storage': limit } } })
    }))
    const used = new Map(disk.map((bytes, i) => [`c${i}`, { disk: bytes }]))
    t.equal(checkStorageLimits(podOf({ containers }), {}, used), message, JSON.stringify([limits, disk]))
  }
  const unlimited = podOf({ volumes: [{ name: 'v', emptyDir: { sizeLimit: '0' } }] })
  t.equal(checkStorageLimits(unlimited, { 'u1/v': 1 }), undefined, 'a size limit of 0 means no limit')
  t.end()
})

t.test("a container's cgroup files reflect its requests and limits", async t => {
  const rows: [
    of: Container['resources'],
    cpuMax: string,
    weight: string,
    memoryMax: string,
    pod?: Container['resources']
  ][] = [
    [undefined, 'max 100000', '1', 'max'],
    [{ requests: { cpu: '1' }, limits: { cpu: '1500m', memory: '64Mi' } }, '150000 100000', '39', '67108864'],
    [{ limits: { cpu: '500m' } }, '50000 100000', '20', 'max'],
    [{ limits: { cpu: '1m' } }, '1000 100000', '1', 'max'],
    [{ limits: { cpu: '1' } }, '100000 100000', '39', '1024', { limits: { cpu: '2', memory: '1Ki' } }]
  ]
  for (const [resources, ...expected] of rows) {
    const [cpuMax, weight, memoryMax, pod] = expected
    const files = cgroupFiles(
      resourcesOf(podOf({ containers: [], ...(pod !== undefined && { resources: pod }) }), {
        ...(resources && { resources })
      })
    )
    const lines = { 'cpu.max': `${cpuMax}\n`, 'cpu.weight': `${weight}\n`, 'memory.max': `${memoryMax}\n` }
    t.hasStrict(files, lines, JSON.stringify(resources))
  }
})

t.test("a container's OOM score depends on its QoS class and memory request", async t => {
  const requesting = (memory: string): NonNullable<Container['resources']> => ({ requests: { memory } })
  const limits = { memory: '1Gi', cpu: '1' }
  const rows: [spec: Partial<PodSpec>, score: number][] = [
    [{}, 1000],
    [{ priorityClassName: 'system-node-critical' }, -997],
    [{ containers: [{ name: 'app', resources: { limits } }] }, -997],
    [{ containers: [{ name: 'app', resources: requesting('1Gi') }] }, 900],
    [{ containers: [{ name: 'app', resources: requesting('1Ki') }] }, 999],
    [{ containers: [{ name: 'app', resources: requesting('10Gi') }] }, 3],
    [
      { resources: requesting('4Gi'), containers: [{ name: 'app', resources: requesting('1Gi') }, { name: 'other' }] },
      750
    ],
    [
      {
        containers: [{ name: 'other', resources: requesting('2Gi') }],
        initContainers: [{ name: 'app', restartPolicy: 'Always' }]
      },
      800
    ]
  ]
  for (const [spec, score] of rows) {
    const pod = podOf({ containers: [{ name: 'app' }], ...spec })
    const container = [...pod.spec.containers, ...(pod.spec.initContainers ?? [])].find(
      ({ name }) => name === 'app'
    ) as Container
    t.equal(oomScore(pod, container, 10 * 2 ** 30), score, JSON.stringify(spec))
  }
})

t.test('a pod with a user namespace gets its own UID range', async t => {
  const mapOf = (uid: string, hasOwnUsers: boolean): string[] => {
    const config = {
      pod: { uid },
      hasOwnUsers,
      runAs: {},
      sysctls: [],
      mounts: [],
      volumes: []
    } as unknown as ContainerConfig
    return (containerSystemFiles(config)['/proc/self/uid_map'] ?? '').trim().split(/ +/)
  }
  t.strictSame(mapOf('a', false), ['0', '0', '4294967295'], "a pod without a user namespace uses the node's UIDs")
  const [a, b] = [mapOf('a', true), mapOf('b', true)]
  for (const [first, node, count] of [a, b])
    t.strictSame([first, Number(node) % 65_536, Number(node) > 0, count], ['0', 0, true, '65536'])
  t.not(a[1], b[1], 'two pods get different UID ranges')
})

t.test('an in-place resize is validated, and is then deferred, applied or completed by a restart', t => {
  const sized = (cpu: string, more: Partial<Container> = {}, status: Pod['status'] = {}): Pod => ({
    ...podOf({ containers: [{ name: 'app', resources: { requests: { cpu } }, ...more }] }),
    status
  })
  const events: string[] = []
  let rejection: ResizeRejection | undefined
  const appliedWeights: unknown[] = []
  const host = {
    resize: () => rejection,
    gates: new Set(),
    recorder: { event: (_about: unknown, _type: string, reason: string) => events.push(reason) },
    ctx: { run: (flow: Generator) => flow.next() },
    runtime: {
      resize: ({ resources }: ContainerResize) =>
        resolvedFlow({ ok: appliedWeights.push(cgroupFiles(resources)['cpu.weight']) > 0 })
    }
  }
  const run = { phase: 'running', id: 'first' } as ContainerView['run']
  const runs = { containers: new Map([['app', { ...newContainerView, run }]]), termination: undefined }
  const allocation = new PodAllocation(host as never, sized('1'), () => undefined)
  const allocatedCpu = (): unknown => allocation.allocatedTo('app')?.requests?.cpu
  t.strictSame([allocation.sync(sized('1'), runs), events], [[], []])
  rejection = { reason: 'Deferred', message: 'full' }
  allocation.sync(sized('2'), runs)
  allocation.sync(sized('2'), runs)
  t.strictSame(
    [allocatedCpu(), events.splice(0)],
    ['1', ['ResizeDeferred']],
    'a deferred resize keeps the old resources and is reported once'
  )
  rejection = undefined
  t.strictSame([allocation.sync(sized('2'), runs), allocatedCpu(), events.splice(0)], [[], '2', ['ResizeCompleted']])
  const policy = [{ resourceName: 'cpu', restartPolicy: 'RestartContainer' }]
  t.strictSame(appliedWeights, ['79\n'], "the container's cgroup is updated immediately")
  const restarted = sized('3', { resizePolicy: policy })
  t.hasStrict(
    allocation.sync(restarted, runs),
    [{ name: 'app' }],
    'the container restarts if its resize policy requires it'
  )
  const statusOf = (id: string): unknown => {
    const containers = new Map([['app', { ...newContainerView, run: { ...run, id } as ContainerView['run'] }]])
    const view: PodView = { containers, podIp: undefined, startedAtMs: nowMs, termination: undefined, allocation }
    const { containerStatuses: [app] = [], conditions = [] } = podStatus(restarted, view, {
      hostIp: '127.8.1.1',
      nowMs,
      isFinished: false
    })
    const isResized = conditions.some(({ type }) => type === 'PodResizeInProgress')
    return [app?.resources?.requests?.cpu, app?.allocatedResources?.cpu, isResized]
  }
  t.strictSame(
    [statusOf('first'), statusOf('second')],
    [
      ['2', '3', true],
      ['3', '3', false]
    ],
    'the old run reports its old resources until it exits'
  )
  t.equal(appliedWeights.length, 1)
  const known = {
    containerStatuses: [{ name: 'app', resources: { requests: { cpu: '1' } } }]
  } as unknown as Pod['status']
  t.equal(
    new PodAllocation(host as never, sized('2', {}, known), () => undefined).allocatedTo('app')?.requests?.cpu,
    '1',
    'the allocation is recovered from the status after a kubelet restart'
  )

  const rows: [change: Partial<Container>, fault: RegExp | undefined][] = [
    [{ resources: { requests: { cpu: '2' } } }, undefined],
    [{ resources: { requests: { cpu: '1' }, limits: { cpu: '2' } } }, undefined],
    [{ resources: {} }, /resource requests cannot be removed/],
    [{ resources: { requests: { cpu: '1', 'example.com/gpu': '1' } } }, /only cpu and memory resources are mutable/],
    [{ name: 'other' }, /containers may not be renamed or reordered on resize/]
  ]
  for (const [change, expectedError] of rows) {
    const old = podOf(
      { containers: [{ name: 'app', image: 'a', resources: { requests: { cpu: '1' } } }] },
      { generation: 4 }
    )
    const pod = podOf({ containers: [{ name: 'app', image: 'b', resources: { requests: { cpu: '1' } }, ...change }] })
    for (const item of [pod, old]) podKind.defaults(item)
    pod.metadata.resourceVersion = '1'
    const errors = beforeSubresourceUpdate(podKind, resizeStrategy, pod, old)
    if (expectedError !== undefined) t.match(errors.map(({ message }) => message).join(), expectedError)
    else
      t.strictSame(
        [errors, pod.spec.containers[0]?.image, pod.metadata.generation],
        [[], 'a', 5],
        'a resize changes no other fields'
      )
  }
  t.end()
})

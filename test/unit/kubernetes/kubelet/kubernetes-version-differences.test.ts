// Tests kubelet behaviour that was added in Kubernetes 1.35, 1.36 and 1.37.

import t from 'tap'
import type { Node, PodSpec } from '../../../../lib/kubernetes/kinds/index.js'
import { envFileValue } from '../../../../lib/kubernetes/kubelet/inputs/env-files.js'
import { findCondition } from '../../../../lib/kubernetes/object/index.js'
import { Cluster, kubeletAddress } from './single-node-cluster.js'

const gates = { kubernetesVersion: '1.37' } as const
const path = '/api/v1/namespaces/default/pods/p'
const condition = (cluster: Cluster, type: string) => findCondition(cluster.pod('p')?.status?.conditions, type)

t.test('an env file yields the first value of a key, and malformed files are rejected', async t => {
  const rows: [file: string, value: string | undefined][] = [
    ["A='1'", '1'],
    ["# note\r\n\r\n  B='x' # why\r\nA='1'\r\nA='2'", '1'],
    ["B='x\nA=y'\nA='$1\n#2'", '$1\n#2'],
    ["A='1'\nnonsense", '1'],
    ["A= '1'", ''],
    ["B='1'", ''],
    ...['A=1', 'A=', 'A="1"', "A ='1'", "='1'", "A='1", "A='1' 2", "B\nA='1'"].map((file): [string, undefined] => [
      file,
      undefined
    ])
  ]
  for (const [file, value] of rows) t.equal(envFileValue(file, 'A'), value, JSON.stringify(file))
})

t.test('a node declares its enabled features', async t => {
  const featureGates = { RestartAllContainersOnContainerExits: false }
  const { status } = new Cluster({ args: { gates: { ...gates, featureGates } } }).get<Node>(
    '/api/v1/nodes/worker-1'
  ) as Node
  t.strictSame(status?.declaredFeatures, [
    'ExtendWebSocketsToKubelet',
    'InPlacePodLevelResourcesVerticalScaling',
    'InPlacePodVerticalScalingInitContainers'
  ])
  t.equal(status?.nodeInfo?.runningInUserNamespace, false)
})

const restartPolicyRules = [{ action: 'RestartAllContainers', exitCodes: { operator: 'In', values: [42] } }]
const restarting: PodSpec = {
  restartPolicy: 'Never',
  initContainers: [
    { name: 'init', image: 'busybox', command: ['sleep', '3'] },
    { name: 'side', image: 'registry.k8s.io/pause', restartPolicy: 'Always' }
  ],
  containers: [{ name: 'main', image: 'example.com/work', restartPolicy: 'Never', restartPolicyRules }]
}
const exiting = (code: number) => ({
  annotations: { 'kabuki.dev/run-seconds': '3', 'kabuki.dev/exit-code': String(code) }
})

for (const runtime of ['stand-in', 'simulated'] as const) {
  t.test(`${runtime}: a rule restarts all containers, once for each exit`, async t => {
    const cluster = new Cluster({
      args: { runtime, gates, startDelayMs: 500, unknownImages: 'simulate', timing: { relistPeriodMs: 0 } }
    })
    cluster.create('p', restarting, exiting(42))
    cluster.create('other', restarting, exiting(1))
    for (const round of [1, 2]) {
      cluster.until(
        'the containers are being stopped',
        () => condition(cluster, 'AllContainersRestarting')?.status === 'True'
      )
      cluster.until(
        'the containers wait for the restart',
        () => cluster.status('p')?.state?.waiting?.reason === 'RestartingAllContainers'
      )
      t.strictSame([cluster.pod('p')?.status?.phase, condition(cluster, 'Initialized')?.status], ['Running', 'True'])
      if (round === 2)
        cluster.world.client.call(kubeletAddress, 1000, 'exec', {
          namespace: 'default',
          pod: 'web',
          container: 'web',
          argv: [],
          timeoutMs: 1
        })
      cluster.until('the pod is ready again', () => cluster.ready('p'))
      const restarted = {
        restartCount: round,
        lastState: { terminated: { exitCode: 137, reason: 'RestartingAllContainers' } }
      }
      t.hasStrict(cluster.pod('p')?.status, {
        initContainerStatuses: [restarted, restarted],
        containerStatuses: [restarted]
      })
      t.equal(condition(cluster, 'AllContainersRestarting')?.status, 'False')
    }
    t.equal(cluster.pod('other')?.status?.phase, 'Failed')
    cluster.until(
      'the containers are being stopped',
      () => condition(cluster, 'AllContainersRestarting')?.status === 'True'
    )
    cluster.call('DELETE', path)
    cluster.until('the pod is gone', () => cluster.pod('p') === undefined)
  })
}

t.test('pod-level resources are resized in place', async t => {
  const cluster = new Cluster({ args: { runtime: 'simulated', gates } })
  const sized = (cpu: string) => ({ limits: { cpu }, requests: { cpu } })
  const strict = { image: 'nginx', resizePolicy: [{ resourceName: 'cpu', restartPolicy: 'RestartContainer' }] }
  const containers = [
    { name: 'a', ...strict },
    { name: 'b', ...strict, resources: sized('1') },
    { name: 'c', image: 'nginx' }
  ]
  cluster.create('p', { resources: sized('2'), containers })
  cluster.until('the pod is ready', () => cluster.ready('p'))
  const resize = (cpu: string) => {
    cluster.call('PATCH', path, { spec: { resources: sized(cpu) } })
    cluster.advance(3_000)
    const { resources, allocatedResources, containerStatuses } = cluster.pod('p')?.status ?? {}
    return [
      resources,
      allocatedResources,
      containerStatuses?.map(container => container.restartCount),
      condition(cluster, 'PodResizePending')?.reason
    ]
  }
  t.strictSame(resize('9'), [sized('2'), { cpu: '2' }, [0, 0, 0], 'Deferred'])
  t.strictSame(resize('3'), [sized('3'), { cpu: '3' }, [1, 0, 0], undefined])
  t.match(cluster.events('p').join('\n'), /ResizeStarted: Pod resize started: \{"containers":.*"generation":\d+\}/)
})

t.test('the status of a running pod omits the CPU limit if one of its containers is unlimited', async t => {
  const cluster = new Cluster({ args: { runtime: 'simulated', gates, startDelayMs: 500 } })
  const resources = { limits: { cpu: '1' }, requests: { cpu: '1' } }
  cluster.create('p', {
    containers: [
      { name: 'a', image: 'nginx', resources },
      { name: 'b', image: 'nginx' }
    ]
  })
  cluster.until('the pending pod reports its limit', () => cluster.pod('p')?.status?.resources?.limits?.cpu === '1')
  cluster.until('the pod is ready', () => cluster.ready('p'))
  t.strictSame(cluster.pod('p')?.status?.resources, { requests: { cpu: '1' } })
})

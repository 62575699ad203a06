// Tests the user-visible behavior of Deployment rollouts, including the first rollout of a cluster and rollouts that
// get stuck.

import t from 'tap'
import { resources } from '../../../../lib/kubernetes/client/index.js'
import type { Event, Pod, ReplicaSet } from '../../../../lib/kubernetes/kinds/index.js'
import { ControllerTestCluster, setImage } from './fixture-cluster.js'

t.test('the first Deployment starts its two controllers on demand and rolls out in well under a second', async t => {
  const cluster = new ControllerTestCluster({ seed: 1 })
  const { world } = cluster
  t.notOk(world.isRunning('control-0/deployment-controller'))
  t.notOk(world.isRunning('control-0/replicaset-controller'))
  cluster.createDeployment(cluster.deployment('web'))
  const tookMs = cluster.until('rolled out', () => cluster.isRolledOut('web'))
  t.ok(
    tookMs < 200,
    `the rollout takes less than 200 ms of virtual time, including thread startup (actual: ${tookMs.toFixed(1)} ms)`
  )
  t.ok(world.isRunning('control-0/replicaset-controller'))
  t.notOk(
    world.isRunning('control-0/endpointslice-controller'),
    'the EndpointSlice controller does not start before it is needed'
  )
  const [replicaSet] = cluster.all<ReplicaSet>(resources.replicaSets)
  t.hasStrict(replicaSet?.metadata.annotations, {
    'deployment.kubernetes.io/revision': '1',
    'deployment.kubernetes.io/desired-replicas': '3'
  })
  t.hasStrict(replicaSet?.status, { replicas: 3, readyReplicas: 3, availableReplicas: 3 })
  t.equal(cluster.all(resources.deployments)[0]?.metadata.annotations?.['deployment.kubernetes.io/revision'], '1')
  world.run(world.nowMs + 1000)
  const messages = cluster.all<Event>(resources.events).map(({ reason, message }) => `${reason}: ${message}`)
  t.ok(messages.includes(`ScalingReplicaSet: Scaled up replica set ${replicaSet?.metadata.name} from 0 to 3`))
  t.equal(messages.filter(message => message.startsWith('SuccessfulCreate: Created pod: web-')).length, 3)
  t.equal(
    cluster.history.events.filter(({ collection, type }) => collection === '/pods' && type === 'ADDED').length,
    3,
    'exactly three pods are created'
  )
  world.run(world.nowMs + 10_000) // Wait until the nodes are registered.
  const before = cluster.history.events.filter(({ collection }) => collection !== 'coordination.k8s.io/leases').length
  world.run(world.nowMs + 120_000)
  const after = cluster.history.events.filter(({ collection }) => collection !== 'coordination.k8s.io/leases').length
  t.equal(after, before, 'an idle cluster writes nothing but Leases')
})

t.test('no extra pods are created or deleted while the watch of pods lags', async t => {
  const cluster = new ControllerTestCluster({ seed: 11 })
  cluster.history.lag = { collection: '/pods', ms: 300 }
  cluster.createDeployment(cluster.deployment('web', { replicas: 6 }))
  cluster.until('rolled out', () => cluster.isRolledOut('web'))
  cluster.patchDeployment('web', { replicas: 2 })
  cluster.until('scaled', () => cluster.isRolledOut('web'))
  const pods = cluster.history.events.filter(({ collection }) => collection === '/pods')
  t.equal(pods.filter(({ type }) => type === 'ADDED').length, 6)
  cluster.until('four pods are deleted', () => cluster.all(resources.pods).length === 2)
  cluster.world.run(cluster.world.nowMs + 5000)
  t.equal(
    cluster.history.events.filter(({ collection, type }) => collection === '/pods' && type === 'DELETED').length,
    4
  )
  t.equal(cluster.all(resources.replicaSets).length, 1)
})

t.test('a Deployment supports rolling updates, undo, a history limit, pausing and scaling', async t => {
  const cluster = new ControllerTestCluster({ seed: 2, node: { readyMs: 50 } })
  cluster.createDeployment(cluster.deployment('web', { replicas: 4 }, 'v1'))
  cluster.until('v1', () => cluster.isRolledOut('web'))
  let mostPods = 0
  let fewestReady = 4
  const watchPods = (): void => {
    const pods = cluster.all<Pod>(resources.pods).filter(({ metadata }) => metadata.deletionTimestamp === undefined)
    const ready = pods.filter(
      ({ status }) =>
        status?.conditions?.some(
          ({ type, status: conditionStatus }) => type === 'Ready' && conditionStatus === 'True'
        ) === true
    )
    const sizes = cluster.all<ReplicaSet>(resources.replicaSets).map(({ spec }) => spec.replicas ?? 0)
    mostPods = Math.max(
      mostPods,
      sizes.reduce((sum, size) => sum + size)
    )
    fewestReady = Math.min(fewestReady, ready.length)
  }
  for (const image of ['v2', 'v3', 'v4', 'v5']) {
    cluster.patchDeployment('web', setImage('web', image))
    cluster.until(image, () => {
      watchPods()
      return cluster.isRolledOut('web') && cluster.images().length === 4
    })
    t.strictSame(cluster.images(), [image, image, image, image])
  }
  t.equal(mostPods, 5, 'the ReplicaSets together ask for at most replicas + maxSurge')
  t.equal(fewestReady, 3, 'the number of ready pods falls only to replicas - maxUnavailable')
  cluster.until('old ReplicaSets are pruned', () => cluster.all(resources.replicaSets).length === 3)
  const revisions = (): string[] =>
    cluster
      .all<ReplicaSet>(resources.replicaSets)
      .map(({ metadata }) => metadata.annotations?.['deployment.kubernetes.io/revision'] ?? '')
      .sort()
  t.strictSame(revisions(), ['3', '4', '5'], 'two old ReplicaSets are kept')

  cluster.patchDeployment('web', setImage('web', 'v4')) // This is what `kubectl rollout undo` does.
  cluster.until(
    'the rollback completes',
    () => cluster.isRolledOut('web') && cluster.images().every(image => image === 'v4')
  )
  t.strictSame(revisions(), ['3', '5', '6'], 'the reused ReplicaSet gets the newest revision')

  cluster.patchDeployment('web', { paused: true })
  cluster.until('paused', () => cluster.conditionReason('web') === 'DeploymentPaused')
  cluster.patchDeployment('web', { replicas: 6, ...setImage('web', 'v7') })
  cluster.until('scaled while paused', () => cluster.images().length === 6)
  cluster.world.run(cluster.world.nowMs + 2000)
  t.strictSame(
    new Set(cluster.images()),
    new Set(['v4']),
    'a paused Deployment scales but does not roll out a new template'
  )
  cluster.patchDeployment('web', { paused: false })
  cluster.until('resumed', () => cluster.isRolledOut('web') && cluster.images().every(image => image === 'v7'))
})

t.test('the Recreate strategy never runs old and new pods at the same time', async t => {
  const cluster = new ControllerTestCluster({ seed: 3, node: { readyMs: 20 } })
  cluster.createDeployment(cluster.deployment('web', { strategy: { type: 'Recreate' } }, 'v1'))
  cluster.until('v1', () => cluster.isRolledOut('web'))
  cluster.patchDeployment('web', setImage('web', 'v2'))
  let mixed = false
  cluster.until('v2', () => {
    mixed ||= new Set(cluster.all<Pod>(resources.pods).map(({ spec }) => spec.containers[0]?.image)).size > 1
    return cluster.isRolledOut('web') && cluster.images().every(image => image === 'v2')
  })
  t.notOk(mixed, 'no new pod exists alongside an old one, even a terminating one')
})

t.test('a failing rollout keeps the working pods and reports ProgressDeadlineExceeded', async t => {
  const cluster = new ControllerTestCluster({ seed: 4, node: { broken: 'bad' } })
  cluster.createDeployment(cluster.deployment('web', { progressDeadlineSeconds: 60 }, 'good'))
  cluster.until('the working image is rolled out', () => cluster.isRolledOut('web'))
  cluster.patchDeployment('web', setImage('web', 'bad'))
  const tookMs = cluster.until('deadline', () => cluster.conditionReason('web') === 'ProgressDeadlineExceeded', 200_000)
  t.ok(tookMs >= 59_000 && tookMs < 64_000, `the deadline is reported after about 60 s (${tookMs} ms)`)
  t.strictSame(cluster.images().sort(), ['bad', 'good', 'good', 'good'])
  cluster.patchDeployment('web', setImage('web', 'good'))
  cluster.until('the rollback completes', () => cluster.isRolledOut('web') && cluster.images().length === 3)
})

t.test('a Deployment with a million replicas reports rejected pods, backs off, and can be scaled down', async t => {
  const cluster = new ControllerTestCluster({ seed: 33 })
  const { world, history } = cluster
  const message = 'pods "web-" is forbidden: there is no room'
  const body = new TextEncoder().encode(JSON.stringify({ kind: 'Status', code: 403, reason: 'Forbidden', message }))
  let rejections = 0
  history.intercept = ({ method, path }) => {
    if (method !== 'POST' || !/\/pods(\?|$)/.test(path) || cluster.all(resources.pods).length < 40) return undefined
    rejections++
    return { status: 403, body }
  }
  cluster.createDeployment(cluster.deployment('web', { replicas: 1_000_000 }))
  cluster.until(
    'the Deployment reports FailedCreate',
    () => cluster.conditionReason('web', 'ReplicaFailure') === 'FailedCreate'
  )
  world.run(world.nowMs + 60_000)
  const warning = cluster.all<Event>(resources.events).find(({ reason }) => reason === 'FailedCreate')
  t.equal(
    warning?.message,
    `Error creating: ${message}`,
    'the warning is recorded even though the creation events have used up the rate limit'
  )
  rejections = 0
  world.run(world.nowMs + 120_000)
  t.ok(rejections <= 2, `the retries back off (${rejections} attempts in two minutes)`)
  cluster.patchDeployment('web', { replicas: 3 })
  cluster.until(
    'scaled down',
    () => cluster.isRolledOut('web') && cluster.conditionReason('web', 'ReplicaFailure') === undefined
  )
})

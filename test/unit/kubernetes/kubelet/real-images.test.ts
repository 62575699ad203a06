// Tests the kubelet's handling of real containers in the simulator: slow pulls, credentials, sandboxes and runtime
// selection.

import t from 'tap'
import type { KubeletArgs } from '../../../../actors/kubelet.js'
import { nextCpuSample } from '../../../../lib/containers/runtime/cpu-rate.js'
import type { Node } from '../../../../lib/kubernetes/kinds/index.js'
import { fakeRunc, imageNamed } from './fake-runc.js'
import { Cluster, kubeletAddress } from './single-node-cluster.js'

function startNode(args: Partial<KubeletArgs> = {}) {
  const runc = fakeRunc()
  return { ...runc, cluster: new Cluster({ args: { runtime: 'runc', ...args }, runc: runc.actor }) }
}

const specWith = (image: string, more = {}) => ({ containers: [{ name: 'app', image, ...more }] })
const awaitWaitingReason = (cluster: Cluster, name: string, reason: string): void =>
  cluster.until(reason, () => cluster.status(name)?.state?.waiting?.reason === reason)

t.test('a long pull reports its progress, size and duration, and the node lists the image', async t => {
  const { cluster } = startNode()
  cluster.create('web', specWith('slow'))
  cluster.until('it is ready', () => cluster.ready('web'))
  cluster.advance(1_000)
  const events = cluster.events('web')
  t.equal(events.filter(line => line === 'Noted: by the runtime').length, 1)
  t.match(events.join('\n'), /^Pulling: Pulling image "slow": (39|40)\.0 of 60\.0 MB after 40s$/m)
  t.match(
    events.join('\n'),
    /^Pulled: Successfully pulled image "slow" in 1m0[.\d]*s .* Image size: 60000000 bytes\.$/m
  )
  t.hasStrict(cluster.get<Node>('/api/v1/nodes/worker-1')?.status, {
    images: [{ names: ['docker.io/library/slow:latest'] }],
    nodeInfo: { containerRuntimeVersion: 'runc://1.2.3' }
  })
})

t.test('a kubelet restart during a pull keeps the sandbox, and deleting the pod cancels the pull', async t => {
  const { cluster, calls, images } = startNode()
  cluster.create('web', specWith('slow'))
  cluster.until('it pulls', () => calls.length === 2)
  cluster.world.killThread(kubeletAddress)
  cluster.until('it pulls again', () => calls.length === 3)
  cluster.call('DELETE', '/api/v1/namespaces/default/pods/web')
  cluster.until('it is gone', () => cluster.pod('web') === undefined, 2_000)
  cluster.advance(100_000)
  t.strictSame(calls, ['run web 127.9.2.2', 'pull anonymously', 'pull anonymously', 'stop web', 'remove web'])
  t.equal(images.size, 0, 'the pull was cancelled')
})

t.test(
  'a ConfigMap that changes during a pull waits for the next sync, and unenforced settings cause a warning',
  async t => {
    const { cluster, calls, configs } = startNode()
    const path = '/api/v1/namespaces/default/configmaps'
    cluster.call('POST', path, {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'c', namespace: 'default' },
      data: { key: 'old' }
    })
    const container = {
      volumeMounts: [{ name: 'c', mountPath: '/c' }],
      securityContext: { appArmorProfile: { type: 'RuntimeDefault' } }
    }
    cluster.create('web', { ...specWith('slow', container), volumes: [{ name: 'c', configMap: { name: 'c' } }] })
    cluster.until('it pulls', () => calls.length === 2)
    cluster.call('PATCH', `${path}/c`, { data: { key: 'new' } })
    cluster.until('it is ready', () => cluster.ready('web'))
    t.strictSame(configs[0]?.volumes[0]?.files, { key: 'old' })
    t.match(cluster.events('web').join('\n'), /^NotEnforced: appArmorProfile /m)
  }
)

t.test('an image pull tries the matching credentials from dockerconfigjson and dockercfg Secrets', async t => {
  const { cluster, calls } = startNode()
  const secret = (name: string, type: string, content: object): void => {
    const data = { [`.${type}`]: btoa(JSON.stringify(content)) }
    const object = {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name, namespace: 'default' },
      type: `kubernetes.io/${type}`,
      data
    }
    cluster.call('POST', '/api/v1/namespaces/default/secrets', object)
  }
  const user = (password: string) => ({ username: 'me', password })
  secret('new', 'dockerconfigjson', {
    auths: { 'hub.example.com/private': user('wrong'), 'other.example.com': user('foreign') }
  })
  secret('old', 'dockercfg', { '*.example.com': user('right') })
  cluster.create('web', {
    ...specWith('hub.example.com/private'),
    imagePullSecrets: ['new', 'missing', 'old'].map(name => ({ name }))
  })
  cluster.until('it is ready', () => cluster.ready('web'))
  t.strictSame(calls.slice(1), ['pull wrong', 'pull right', 'start app'])
  t.match(cluster.events('web').join('\n'), /^FailedToRetrieveImagePullSecret: .*\(missing\)/m)
})

t.test('since 1.35 a private image on the node can be used only by pods that have its credentials', async t => {
  const { cluster, calls } = startNode({ gates: { kubernetesVersion: '1.37' } })
  const data = { '.dockercfg': btoa(JSON.stringify({ 'hub.example.com': { username: 'me', password: 'right' } })) }
  const secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'key', namespace: 'default' },
    type: 'kubernetes.io/dockercfg',
    data
  }
  cluster.call('POST', '/api/v1/namespaces/default/secrets', secret)
  const spec = (...names: string[]) => ({
    ...specWith('hub.example.com/private'),
    imagePullSecrets: names.map(name => ({ name }))
  })
  for (const name of ['first', 'second']) {
    cluster.create(name, spec('key', 'missing'))
    cluster.until('it is ready', () => cluster.ready(name))
  }
  cluster.create('other', spec('missing'))
  awaitWaitingReason(cluster, 'other', 'ImagePullBackOff')
  t.strictSame(
    calls.filter(call => call.startsWith('pull')),
    ['pull right', 'pull anonymously']
  )
  t.strictSame(
    ['first', 'other'].map(name => cluster.events(name).join().includes('FailedToRetrieveImagePullSecret')),
    [false, true]
  )
})

t.test('a pod in back-off starts soon after its image was loaded', async t => {
  const { cluster, calls, images } = startNode()
  cluster.create('web', specWith('private'))
  cluster.create('never', specWith('private', { imagePullPolicy: 'Never' }))
  awaitWaitingReason(cluster, 'never', 'ErrImageNeverPull')
  cluster.advance(200_000)
  t.match(cluster.status('web')?.state?.waiting, { reason: 'ImagePullBackOff', message: /401 Unauthorized$/ })
  t.equal(calls.filter(call => call.startsWith('pull')).length, 5)
  images.set('docker.io/library/private:latest', imageNamed('private'))
  cluster.until('both are ready', () => cluster.ready('web') && cluster.ready('never'), 11_000)
})

t.test('a RuntimeClass chooses the runtime', async t => {
  const { cluster, calls } = startNode()
  const standIn = {
    apiVersion: 'node.k8s.io/v1',
    kind: 'RuntimeClass',
    metadata: { name: 'played' },
    handler: 'stand-in'
  }
  cluster.call('POST', '/apis/node.k8s.io/v1/runtimeclasses', standIn)
  cluster.create('web', { ...specWith('nginx'), runtimeClassName: 'played' })
  cluster.until('it is ready', () => cluster.ready('web'))
  t.strictSame(calls, [])
})

t.test('when the runtime dies, a pod gets a new sandbox and its init containers run again', async t => {
  const { cluster, calls } = startNode()
  cluster.create('web', { ...specWith('web'), initContainers: [{ name: 'init', image: 'web' }] })
  cluster.until('it is ready', () => cluster.ready('web'))
  calls.length = 0
  cluster.world.killThread('worker-1/runc')
  cluster.until('it is back', () => cluster.status('web')?.restartCount === 1 && cluster.ready('web'))
  t.strictSame(calls, ['run web 127.9.2.2', 'start init', 'start app'])
  t.equal(cluster.status('web')?.lastState?.terminated?.exitCode, 137)
})

t.test('CPU usage in cores is derived from consecutive samples', async t => {
  const last = { atMs: 1_000, cpuSeconds: 2, cpuCores: 1 }
  t.strictSame(nextCpuSample(undefined, 2, 1_000), { ...last, cpuCores: undefined })
  t.equal(nextCpuSample(last, 2.01, 1_005), last, 'a sample is ignored if the interval is too short')
  t.equal(nextCpuSample(last, 3, 5_000).cpuCores, 0.25)
  t.equal(nextCpuSample(last, 1, 5_000).cpuCores, 0, 'usage is zero if the CPU time drops because a process exited')
})

t.test('a pull error suggests a loaded image with a similar name', async t => {
  const { cluster, images } = startNode()
  images.set('localhost/private:1', imageNamed('localhost/private:1'))
  for (const [name, imagePullPolicy, reason] of [
    ['pulls', 'IfNotPresent', 'ImagePullBackOff'],
    ['never', 'Never', 'ErrImageNeverPull']
  ]) {
    cluster.create(name, specWith('private:1', { imagePullPolicy }))
    awaitWaitingReason(cluster, name, reason)
    t.match(cluster.status(name)?.state?.waiting?.message, /; did you mean the loaded image "localhost\/private:1"\?/)
  }
})

// Tests input that users supply in files: static pods from a folder and from a URL, a scheduler configuration, and
// unusual keys and bytes that codecs tend to corrupt.

import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import * as path from 'node:path'
import t from 'tap'
import { testdir } from '../support/testdir.js'
import { TestCluster, until } from './cli-cluster-harness.js'

const pod = (name: string): string => `apiVersion: v1
kind: Pod
metadata: {name: ${name}}
spec: {containers: [{name: a, image: pause}], terminationGracePeriodSeconds: 010}
`
const podListJson = (...names: string[]): string =>
  JSON.stringify({
    kind: 'PodList',
    items: names.map(name => ({ metadata: { name }, spec: { containers: [{ name: 'a', image: 'pause' }] } }))
  })

const folder = testdir(t, {
  'scheduler.yaml':
    '\ufeffapiVersion: kubescheduler.config.k8s.io/v1\r\nkind: KubeSchedulerConfiguration\r\nleaderElection: {resourceName: mine}\r\n---\r\n',
  pods: {
    'closed.yaml': `${pod('closed')}---\n`,
    'wide.yaml': Buffer.from(`\ufeff${pod('wide').replaceAll('\n', '\r\n')}`, 'utf16le'),
    'broken.yaml': 'kind: ['
  }
})

let manifestResponse = { status: 200, body: podListJson('one', 'two') }
const server = createServer(({ url, headers }, response) => {
  if (headers['x-key'] !== 'open') response.writeHead(403).end()
  else if (url === '/old') response.writeHead(302, { location: '/pods' }).end()
  else response.writeHead(manifestResponse.status).end(manifestResponse.body)
}).listen(0, '127.0.0.1')
await once(server, 'listening')
const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/old`

const cluster = await TestCluster.up({
  args: [
    ...['--nodes=1', '--stores=1', `--scheduler-config=${folder}/scheduler.yaml`, `--pod-manifest-path=${folder}/pods`],
    ...[`--manifest-url=${url}`, '--manifest-url-header=X-Key:open']
  ]
})
t.teardown(async () => {
  await cluster.end()
  cluster.remove()
  server.close().closeAllConnections()
})

const untilPodsRun = (names: string): Promise<Map<string, any>> =>
  until(`pods ${names} run`, async () => {
    const { items } = await cluster.get('pods')
    const pods = new Map<string, any>(items.map((item: any) => [item.metadata.name.replace('-worker-1', ''), item]))
    return [...pods.keys()].join(' ') === names && items.every(({ status }: any) => status.phase === 'Running') && pods
  })
const untilStaticPodEvent = (message: string): Promise<boolean> =>
  until(message, async () =>
    (await cluster.kubectlOk('get', 'events', '--field-selector=reason=FailedStaticPod')).includes(message)
  )

t.test('the scheduler uses the Lease named in its configuration for leader election', async t => {
  t.equal((await cluster.get('-n', 'kube-system', 'lease', 'mine')).spec.holderIdentity, 'control-0/scheduler')
  t.equal((await cluster.get('componentstatus', 'scheduler')).conditions[0].status, 'True')
})

t.test('static pods are kept in sync with the manifest folder and the manifest URL', async t => {
  const first = await untilPodsRun('closed one two wide')
  t.equal(first.get('wide').spec.terminationGracePeriodSeconds, 8, 'a number with a leading zero is octal')
  await untilStaticPodEvent('broken.yaml: yaml: line')

  manifestResponse = { status: 500, body: '' }
  await cluster.kabukiOk('clock', 'advance', '20s')
  await untilStaticPodEvent('it answers with the status 500')
  manifestResponse = { status: 200, body: podListJson('one', 'three') }
  await cluster.kabukiOk('clock', 'advance', '20s')
  const second = await untilPodsRun('closed one three wide')
  t.equal(
    second.get('one').metadata.uid,
    first.get('one').metadata.uid,
    'a static pod survives a failed fetch and changes to other pods in the list'
  )
})

t.test('unusual keys and bytes pass unchanged through the API, volumes and environment variables', async t => {
  const textWithBom = `\ufeff${'long '.repeat(20)}`
  const keys = ['__proto__', 'constructor', 'toJSON']
  const data = Object.fromEntries([
    ...keys.map(key => [key, `of ${key}`]),
    ['marked', textWithBom],
    ['short', '\ufeffa']
  ])
  const script = [
    ...Object.keys(data).flatMap(key => [`cat /map/${key} /secret/${key}`, `printenv ${key}`, `printenv S${key}`]),
    'cat /map/marked > /dev/termination-log'
  ].join('\n')
  const container = {
    name: 'a',
    image: 'busybox',
    command: ['sh', '-ec', script],
    envFrom: [{ configMapRef: { name: 'odd' } }, { prefix: 'S', secretRef: { name: 'odd' } }],
    volumeMounts: ['map', 'secret'].map(name => ({ name, mountPath: `/${name}` }))
  }
  const volumes = [
    { name: 'map', configMap: { name: 'odd' } },
    { name: 'secret', secret: { secretName: 'odd' } }
  ]
  const items = [
    { kind: 'ConfigMap', data },
    { kind: 'Secret', stringData: data },
    { kind: 'Pod', spec: { restartPolicy: 'Never', containers: [container], volumes } }
  ].map(item => ({ apiVersion: 'v1', metadata: { name: 'odd' }, ...item }))
  const file = path.join(folder, 'odd.json')
  writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
  await cluster.kubectlOk('create', '-f', file)
  t.equal(JSON.stringify((await cluster.get('configmap', 'odd')).data, Object.keys(data)), JSON.stringify(data))
  const { terminated } = await until('the container has terminated', async () => {
    const state = (await cluster.get('pod', 'odd')).status.containerStatuses?.[0].state
    return state?.terminated !== undefined && state
  })
  t.equal(terminated.message, textWithBom)
  const expected = Object.values<string>(data).map(value => `${value}${value}${value}\n${value}\n`)
  t.equal(await cluster.kubectlOk('logs', 'odd'), expected.join(''))
})

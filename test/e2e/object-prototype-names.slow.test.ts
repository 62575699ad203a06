// Tests that the property names of `Object.prototype`, such as `constructor`, behave like any other name throughout a
// cluster.

import t from 'tap'
import { kubectlPath } from '../../build/kubectl-helm-binaries.js'
import type { KubernetesObject } from '../../lib/index.js'
import { kubectlEnv, run, until } from './cli-cluster-harness.js'
import { useSharedCluster } from './shared-cluster.js'

const name: string = 'constructor'
const cluster = await useSharedCluster()
const { client } = cluster

const labels = { valueOf: 'a' }
const container = { name, image: 'nginx', ports: [{ name, containerPort: 80 }] }
const create = (apiVersion: string, kind: string, fields: object): Promise<KubernetesObject> =>
  client.create({ apiVersion, kind, metadata: { name }, ...fields })
const createPod = (podName: string, spec: object) =>
  create('v1', 'Pod', { metadata: { name: podName, labels }, spec: { containers: [container], ...spec } })
const waitForScheduledStatus = (pod: KubernetesObject): Promise<string> =>
  until(
    'the scheduler decides',
    async () => (await client.read(pod)).status.conditions?.find(({ type }) => type === 'PodScheduled')?.status
  )

await until('the default account exists', () =>
  client.request('GET', '/api/v1/namespaces/default/serviceaccounts/default')
)

t.test('Object.prototype names work in environment variables, files, ports and the downward API', async t => {
  await create('v1', 'ConfigMap', { data: { [name]: 'a', ['__proto__']: 'b' } })
  await create('v1', 'Service', { spec: { selector: labels, ports: [{ name, port: 80, targetPort: name }] } })
  const env = [
    { name: 'toString', valueFrom: { fieldRef: { fieldPath: "metadata.labels['toString']" } } },
    { name: 'EXPANDED', value: '$(valueOf)$(__proto__)' }
  ]
  const mounted = {
    ...container,
    env,
    envFrom: [{ configMapRef: { name } }],
    volumeMounts: [{ name, mountPath: '/c' }]
  }
  await createPod(name, { containers: [mounted], volumes: [{ name, configMap: { name } }] })
  const script =
    'wget -qO /dev/null constructor && echo "$constructor,$__proto__,$toString,$EXPANDED,$(cat /c/constructor /c/__proto__)"'
  const args = [`--kubeconfig=${cluster.kubeconfig}`, 'exec', name, '--', 'sh', '-c', script]
  const exec = async () => (await run(kubectlPath(), args, kubectlEnv(cluster.dataDir))).stdout
  t.equal(await until('the pod serves', exec), 'a,b,,$(valueOf)b,ab\n')
})

t.test('the topology key "constructor" matches no node', async t => {
  const term = { topologyKey: name, labelSelector: { matchLabels: labels } }
  const required = { requiredDuringSchedulingIgnoredDuringExecution: [term] }
  const table = [
    ['spread', { topologySpreadConstraints: [{ ...term, maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' }] }, 'False'],
    ['affinity', { affinity: { podAffinity: required } }, 'False'],
    ['anti-affinity', { affinity: { podAntiAffinity: required } }, 'True']
  ] as const
  for (const [caseName, spec, expected] of table)
    t.equal(await waitForScheduledStatus(await createPod(caseName, spec)), expected, caseName)
})

t.test('the key "constructor" in the node selector of a RuntimeClass causes no conflict', async t => {
  await create('node.k8s.io/v1', 'RuntimeClass', { handler: 'runc', scheduling: { nodeSelector: { [name]: 'a' } } })
  const pod = await until(
    'the pod is admitted',
    () => createPod('class', { runtimeClassName: name, nodeSelector: { b: 'c' } }),
    60_000
  )
  t.strictSame(Object.keys(pod.spec.nodeSelector).sort(), ['b', name])
})

t.test('a token cannot be bound to the kind "constructor"', async t => {
  const spec = { boundObjectRef: { apiVersion: 'v1', kind: name, name } }
  await t.rejects(
    client.request('POST', '/api/v1/namespaces/default/serviceaccounts/default/token', { spec }),
    /cannot bind token/
  )
})

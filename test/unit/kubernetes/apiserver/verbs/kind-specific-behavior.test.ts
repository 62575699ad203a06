// Tests what the server does for specific kinds beyond storing them. `npm run compare` checks the same behavior against
// upstream.

import t from 'tap'
import { afterFile } from '../../../../support/after-file.js'
import { bases } from '../../kinds/random-objects.js'
import { TestCluster } from '../fixture-cluster.js'
import { pod, pods, service, services } from '../sample-objects-and-paths.js'

const cluster = await TestCluster.start()
afterFile(() => cluster.close())
await cluster.createDefaultServiceAccount()
const merge = (path: string, patch: object) => cluster.patch(path, 'merge-patch+json', patch)

t.test('Endpoints are deleted with their Service, unless they have a finalizer', async t => {
  const endpoints = '/api/v1/namespaces/default/endpoints'
  for (const [name, finalizers] of Object.entries({ free: [], held: ['example.com/hold'] })) {
    await cluster.post(endpoints, { metadata: { name, finalizers } })
    await cluster.post(services, service(name))
    await cluster.get(endpoints)
    await cluster.remove(`${services}/${name}`)
  }
  t.equal((await cluster.get(`${endpoints}/free`)).status, 404)
  t.match((await cluster.get(`${endpoints}/held`)).body.metadata.deletionTimestamp, /Z$/)
})

t.test('a PersistentVolume records the time of its last phase transition', async t => {
  const status = '/api/v1/persistentvolumes/a/status'
  const spec = { accessModes: ['ReadWriteOnce'], capacity: { storage: '1Gi' }, hostPath: { path: '/a' } }
  await cluster.post('/api/v1/persistentvolumes', { metadata: { name: 'a' }, spec })
  const transitionTimeAfter = async (change: object) =>
    (await merge(status, { status: change })).body.status.lastPhaseTransitionTime
  const old = '2001-01-01T00:00:00Z'
  t.strictSame(
    [
      await transitionTimeAfter({ lastPhaseTransitionTime: old }),
      await transitionTimeAfter({ lastPhaseTransitionTime: null })
    ],
    [old, old]
  )
  t.ok((await transitionTimeAfter({ phase: 'Available' })) > old)
})

t.test('an AppArmor annotation is copied to the appArmorProfile field', async t => {
  const annotations = { 'container.apparmor.security.beta.kubernetes.io/c': 'localhost/mine' }
  const { body } = await cluster.post(pods, pod('a', {}, { annotations }))
  t.strictSame(body.spec.containers[0].securityContext, {
    appArmorProfile: { type: 'Localhost', localhostProfile: 'mine' }
  })
})

t.test('autoscaling/v1 round-trips v2 metrics through the same annotations as upstream', async t => {
  const pathOf = (version: string) => `/apis/autoscaling/${version}/namespaces/default/horizontalpodautoscalers`
  const metric = { name: 'm', selector: { matchLabels: { a: 'b' } } }
  const average = { type: 'AverageValue', averageValue: '1' }
  const metrics = [
    { type: 'Pods', pods: { metric: { name: 'm' }, target: average } },
    { type: 'Object', object: { describedObject: { kind: 'Service', name: 's' }, metric, target: average } },
    { type: 'External', external: { metric, target: { type: 'Value', value: '2' } } },
    {
      type: 'ContainerResource',
      containerResource: { container: 'c', name: 'cpu', target: { type: 'Utilization', averageUtilization: 5 } }
    }
  ]
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'a' }
  const spec = { scaleTargetRef, maxReplicas: 2, metrics, behavior: { scaleUp: { stabilizationWindowSeconds: 1 } } }
  const created = await cluster.post(pathOf('v2'), { metadata: { name: 'a' }, spec })
  const { annotations } = (await merge(`${pathOf('v1')}/a`, { spec: { maxReplicas: 3 } })).body.metadata
  const [first] = JSON.parse(annotations['autoscaling.alpha.kubernetes.io/metrics'])
  t.strictSame(first, { type: 'Pods', pods: { metricName: 'm', targetAverageValue: '1' } })
  t.equal(JSON.parse(annotations['autoscaling.alpha.kubernetes.io/behavior']).ScaleUp.StabilizationWindowSeconds, 1)
  t.strictSame((await cluster.get(`${pathOf('v2')}/a`)).body.spec, { ...created.body.spec, maxReplicas: 3 })
})

t.test('a certificate request must be signed by its own key', async t => {
  const { spec } = bases.find(({ kind }) => kind === 'CertificateSigningRequest') as any
  const der = Buffer.from(atob(spec.request).replace(/-----.*-----|\n/g, ''), 'base64')
  der.writeUInt8(der.readUInt8(der.length - 1) ^ 1, der.length - 1)
  const forged = btoa(
    `-----BEGIN CERTIFICATE REQUEST-----\n${der.toString('base64')}\n-----END CERTIFICATE REQUEST-----\n`
  )
  const post = async (request: string) =>
    (
      await cluster.post('/apis/certificates.k8s.io/v1/certificatesigningrequests', {
        metadata: { name: 'a' },
        spec: { ...spec, request }
      })
    ).status
  t.strictSame([await post(forged), await post(spec.request)], [422, 201])
})

t.test('access reviews allow a node to read only its own pods and their PersistentVolumeClaims', async t => {
  await cluster.post(
    pods,
    pod('b', { nodeName: 'n', volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'mine' } }] })
  )
  await cluster.get(pods)
  const isAllowed = async (resourceAttributes: object) => {
    const spec = { user: 'system:node:n', groups: ['system:nodes'], resourceAttributes }
    return (await cluster.post('/apis/authorization.k8s.io/v1/subjectaccessreviews', { spec })).body.status.allowed
  }
  const canList = (fieldSelector: object) => isAllowed({ verb: 'list', resource: 'pods', fieldSelector })
  const nodeSelector = (node: string) => ({ requirements: [{ key: 'spec.nodeName', operator: 'In', values: [node] }] })
  t.strictSame(
    [
      await canList({ rawSelector: 'spec.nodeName=n' }),
      await canList(nodeSelector('n')),
      await canList(nodeSelector('other'))
    ],
    [true, true, false]
  )
  const canGetClaim = (name: string) =>
    isAllowed({ verb: 'get', resource: 'persistentvolumeclaims', namespace: 'default', name })
  t.strictSame([await canGetClaim('mine'), await canGetClaim('other')], [true, false])
})

t.test('invalid claim statuses, node annotations and endpoint addresses get the errors of upstream', async t => {
  const claims = '/api/v1/namespaces/default/persistentvolumeclaims'
  await cluster.post(claims, {
    metadata: { name: 'a' },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1' } } }
  })
  const annotations = { 'scheduler.alpha.kubernetes.io/preferAvoidPods': '{"preferAvoidPods":[{}]}' }
  const slice = { metadata: { name: 'a' }, addressType: 'IPv6', endpoints: [{ addresses: ['2001:DB8::1'] }] }
  const responses = [
    await merge(`${claims}/a/status`, { status: { allocatedResources: { cpu: '1' } } }),
    await cluster.post('/api/v1/nodes', { metadata: { name: 'a', annotations } }),
    await cluster.post('/apis/discovery.k8s.io/v1/namespaces/default/endpointslices', slice)
  ]
  t.strictSame(
    responses.map(({ body }) => body.details.causes[0].message),
    [
      'Unsupported value: "cpu": supported values: "storage"',
      'Required value',
      'Invalid value: "2001:DB8::1": must be in canonical form ("2001:db8::1")'
    ]
  )
})

t.test('default FlowSchemas are restored unless their autoupdate annotation is false', async t => {
  const schemas = '/apis/flowcontrol.apiserver.k8s.io/v1/flowschemas'
  await cluster.until('the default objects are created', () => cluster.facts('control-0/apiserver').complete === true)
  const optOutPatch = {
    metadata: { annotations: { 'apf.kubernetes.io/autoupdate-spec': 'false' } },
    spec: { matchingPrecedence: 77 }
  }
  await merge(`${schemas}/kube-scheduler`, optOutPatch)
  await merge(`${schemas}/service-accounts`, { spec: { matchingPrecedence: 77 } })
  await cluster.remove(`${schemas}/global-default`)
  const precedence = async (name: string) => (await cluster.get(`${schemas}/${name}`)).body.spec?.matchingPrecedence
  t.equal(await precedence('service-accounts'), 77, 'a modified FlowSchema is not restored immediately')
  await cluster.until('the deleted FlowSchema is restored', async () => {
    cluster.host.advance(60_000)
    return (await precedence('global-default')) === 9900
  })
  t.strictSame([await precedence('service-accounts'), await precedence('kube-scheduler')], [9000, 77])
})

// Tests how admission defaults and validates pods and Services, on a cluster without controllers.

import t from 'tap'
import { afterFile } from '../../../../support/after-file.js'
import { TestCluster, type TestResponse } from '../fixture-cluster.js'

const cluster = await TestCluster.start()
afterFile(() => cluster.close())

const inNamespace = (namespace: string, plural: string): string => `/api/v1/namespaces/${namespace}/${plural}`
const makeNamespace = (name: string): Promise<TestResponse> =>
  cluster.post('/api/v1/namespaces', { metadata: { name } })
const makeAccount = (namespace: string, name: string, overrides: object = {}): Promise<TestResponse> =>
  cluster.post(inNamespace(namespace, 'serviceaccounts'), { metadata: { name }, ...overrides })
const pod = (name: string, spec: object = {}, metadata: object = {}) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, ...metadata },
  spec: { containers: [{ name: 'c', image: 'nginx' }], ...spec }
})

t.test('a pod requires an existing service account and inherits its pull secrets', async t => {
  const pods = inNamespace('accounts', 'pods')
  await makeNamespace('accounts')
  const early = cluster.post(pods, pod('early'))
  t.hasStrict(await cluster.post(pods, pod('orphan', { serviceAccountName: 'nobody' })), {
    status: 403,
    body: {
      reason: 'Forbidden',
      message:
        'pods "orphan" is forbidden: error looking up service account accounts/nobody: serviceaccount "nobody" not found'
    }
  })
  await makeAccount('accounts', 'default', { imagePullSecrets: [{ name: 'registry' }] })
  t.hasStrict(await early, {
    status: 201,
    body: {
      spec: { serviceAccountName: 'default', serviceAccount: 'default', imagePullSecrets: [{ name: 'registry' }] }
    }
  })
  const withOwnSecrets = await cluster.post(pods, pod('own', { imagePullSecrets: [{ name: 'mine' }] }))
  t.strictSame(withOwnSecrets.body.spec.imagePullSecrets, [{ name: 'mine' }])
  t.hasStrict(await cluster.post(pods, pod('sealed', { runtimeClassName: 'gvisor' })), {
    status: 403,
    body: { message: 'pods "sealed" is forbidden: pod rejected: RuntimeClass "gvisor" not found' }
  })
  t.match(await cluster.post(pods, pod('heavy', { overhead: { cpu: '1' } })), {
    status: 403,
    body: { message: /Pod Overhead set without/ }
  })
  t.match(
    await cluster.post(pods, {
      ...pod(''),
      metadata: { generateName: 'web-' },
      spec: { serviceAccountName: 'x', containers: [] }
    }),
    {
      status: 403,
      body: { message: /^pods "web-" is forbidden/ }
    }
  )
})

t.test('a service account can restrict which secrets its pods use', async t => {
  const metadata = { name: 'strict', annotations: { 'kubernetes.io/enforce-mountable-secrets': 'true' } }
  await makeNamespace('limits')
  await makeAccount('limits', 'strict', {
    metadata,
    secrets: [{ name: 'known' }],
    imagePullSecrets: [{ name: 'registry' }]
  })
  const secretKeyRef = (name: string) => ({
    name: 'c',
    image: 'nginx',
    env: [{ name: 'A', valueFrom: { secretKeyRef: { name, key: 'k' } } }]
  })
  const because = 'is not allowed because service account strict does not reference that'
  const rows: readonly (readonly [object, string])[] = [
    [{ containers: [secretKeyRef('known')], volumes: [{ name: 'v', secret: { secretName: 'known' } }] }, ''],
    [
      { volumes: [{ name: 'v', secret: { secretName: 'other' } }] },
      `volume with secret.secretName="other" ${because} secret`
    ],
    [
      { containers: [secretKeyRef('other')] },
      `container c with envVar A referencing secret.secretName="other" ${because} secret`
    ],
    [
      { initContainers: [{ name: 'i', image: 'nginx', envFrom: [{ secretRef: { name: 'other' } }] }] },
      `init container i with envFrom referencing secret.secretName="other" ${because} secret`
    ],
    [{ imagePullSecrets: [{ name: 'other' }] }, `imagePullSecrets[0].name="other" ${because} imagePullSecret`]
  ]
  for (const [spec, message] of rows) {
    const { status, body } = await cluster.post(
      inNamespace('limits', 'pods'),
      pod('p', { serviceAccountName: 'strict', ...spec })
    )
    t.equal(status === 201 ? '' : body.message, message === '' ? '' : `pods "p" is forbidden: ${message}`)
  }
})

t.test('pods with an invalid priority and mirror pods with API references are rejected', async t => {
  await makeNamespace('rules')
  await makeAccount('rules', 'default')
  const computed = 'must not be provided in pod spec; priority admission controller computed'
  const mirror = { annotations: { 'kubernetes.io/config.mirror': 'x' } }
  const rows: readonly (readonly [object, object, string])[] = [
    [{ priorityClassName: 'vip' }, {}, 'no PriorityClass with name vip was found'],
    [{ priorityClassName: 'constructor' }, {}, 'no PriorityClass with name constructor was found'],
    [{ priority: 5 }, {}, `the integer value of priority (5) ${computed} 0 from the given PriorityClass name`],
    [
      { preemptionPolicy: 'Never' },
      {},
      `the string value of PreemptionPolicy (Never) ${computed} PreemptLowerPriority from the given PriorityClass name`
    ],
    [{ serviceAccountName: 'default' }, mirror, 'a mirror pod may not reference service accounts'],
    [{ volumes: [{ name: 'v', secret: { secretName: 's' } }] }, mirror, 'a mirror pod may not reference secrets'],
    [
      { volumes: [{ name: 'v', csi: { driver: 'd', nodePublishSecretRef: { name: 's' } } }] },
      mirror,
      'a mirror pod may not reference secrets'
    ],
    [
      { volumes: [{ name: 'v', projected: { sources: [{ serviceAccountToken: { path: 't' } }] } }] },
      mirror,
      'a mirror pod may not use ServiceAccountToken volume projections'
    ]
  ]
  for (const [spec, metadata, message] of rows) {
    const response = await cluster.post(inNamespace('rules', 'pods'), pod('p', spec, metadata))
    t.hasStrict(response, { status: 403, body: { message: `pods "p" is forbidden: ${message}` } })
  }
  const critical = await cluster.post(
    inNamespace('rules', 'pods'),
    pod('critical', { priorityClassName: 'system-node-critical' })
  )
  t.hasStrict(critical.body.spec, { priority: 2_000_001_000, preemptionPolicy: 'PreemptLowerPriority' })
})

t.test('values set by admission are preserved when the same manifest is sent again', async t => {
  const path = inNamespace('again', 'pods')
  await makeNamespace('again')
  await makeAccount('again', 'default')
  const manifest = pod('p', {
    priorityClassName: 'system-cluster-critical',
    tolerations: [{ key: 'a', operator: 'Exists' }],
    serviceAccountName: 'default'
  })
  const created = await cluster.post(path, manifest)
  t.equal(created.status, 201)
  t.strictSame(await cluster.put(`${path}/p`, manifest), { status: 200, body: created.body }, 'the pod is unchanged')
  t.match(await cluster.put(`${path}/p`, pod('p', { ...manifest.spec, serviceAccountName: 'other' })), {
    status: 422,
    body: { message: /pod updates may not change fields other than/ }
  })
})

t.test('a Service only gets addresses of the IP families that the cluster has', async t => {
  const path = inNamespace('default', 'services')
  const ports = [{ port: 80 }]
  const ordinary = { ipFamilies: ['IPv4'], ipFamilyPolicy: 'SingleStack' }
  const both = { ipFamilies: ['IPv4', 'IPv6'], ipFamilyPolicy: 'RequireDualStack' }
  const rows: readonly (readonly [object, object | string])[] = [
    [{}, ordinary],
    [
      { clusterIP: 'None', selector: { a: 'b' } },
      { ...ordinary, clusterIPs: ['None'] }
    ],
    [{ clusterIP: 'None' }, { ...both, clusterIPs: ['None'] }],
    [
      { clusterIP: 'None', ipFamilies: ['IPv6'] },
      { ipFamilies: ['IPv6', 'IPv4'], ipFamilyPolicy: 'RequireDualStack' }
    ],
    [{ ipFamilyPolicy: 'PreferDualStack' }, { ipFamilies: ['IPv4'], ipFamilyPolicy: 'PreferDualStack' }],
    [
      { type: 'ExternalName', externalName: 'example.com' },
      { ipFamilies: undefined, ipFamilyPolicy: undefined }
    ],
    [
      { ipFamilyPolicy: 'RequireDualStack' },
      'spec.ipFamilyPolicy: Invalid value: "RequireDualStack": this cluster is not configured for dual-stack services'
    ],
    [{ ipFamilies: ['IPv6'] }, 'spec.ipFamilies[0]: Invalid value: "IPv6": not configured on this cluster']
  ]
  for (const [index, [spec, expected]] of rows.entries()) {
    const metadata = { name: `s${index}` }
    const { status, body } = await cluster.post(path, { metadata, spec: { ports, ...spec } })
    if (typeof expected === 'string') t.match({ status, message: body.message }, { status: 422, message: expected })
    else t.hasStrict({ status, ...body.spec }, { status: 201, ...expected }, JSON.stringify(spec))
  }
  const converted = await cluster.put(`${path}/s5`, { metadata: { name: 's5' }, spec: { type: 'ClusterIP', ports } })
  t.match(
    converted,
    { status: 200, body: { spec: { ...ordinary, clusterIP: /^10\.96\./ } } },
    'an ExternalName Service gets an address when it becomes a ClusterIP Service'
  )
})

t.test('a dual-stack cluster allocates addresses of both IP families', async t => {
  const ranges = { serviceCidrs: ['10.96.0.0/16', 'fd00:10:96::/112'], nodePortFirst: 30_000, nodePortLast: 32_767 }
  const both = await TestCluster.start({ ranges })
  t.teardown(() => both.close())
  const path = inNamespace('default', 'services')
  const selector = { a: 'b' }
  // The rows run in order and build on each other. The results match kube-apiserver 1.34.
  const rows: readonly (readonly [name: string, spec: object, expected: string])[] = [
    ['plain', {}, 'SingleStack IPv4'],
    ['prefer', { ipFamilyPolicy: 'PreferDualStack' }, 'PreferDualStack IPv4 IPv6'],
    ['six', { ipFamilies: ['IPv6'] }, 'SingleStack IPv6'],
    ['turned', { ipFamilies: ['IPv6', 'IPv4'], ipFamilyPolicy: 'RequireDualStack' }, 'RequireDualStack IPv6 IPv4'],
    [
      'x',
      { ipFamilies: ['IPv6', 'IPv4'] },
      "must be 'RequireDualStack' or 'PreferDualStack' when multiple IP families are specified"
    ],
    ['given', { clusterIP: 'fd00:10:96::20', ipFamilyPolicy: 'PreferDualStack' }, 'PreferDualStack IPv6 IPv4'],
    ['x', { clusterIP: 'fd00:10:96:0::20' }, 'provided IP is already allocated'],
    ['x', { clusterIP: 'fd00:10:97::1' }, 'the provided network does not match the current range'],
    ['x', { clusterIP: 'fd00:10:96::' }, 'the provided network does not match the current range'],
    ['last', { clusterIP: 'fd00:10:96::ffff' }, 'SingleStack IPv6'],
    ['headless', { clusterIP: 'None' }, 'SingleStack IPv4'],
    ['plain', { ipFamilyPolicy: 'PreferDualStack' }, 'PreferDualStack IPv4 IPv6'],
    ['plain', { ipFamilies: ['IPv4'] }, "must be 'SingleStack' to release the secondary IP family"],
    ['plain', { ipFamilyPolicy: 'SingleStack' }, 'SingleStack IPv4'],
    ['turned', { ipFamilyPolicy: 'SingleStack' }, 'SingleStack IPv6']
  ]
  for (const [name, spec, expected] of rows) {
    const existing = await both.get(`${path}/${name}`)
    const { status, body } =
      existing.status === 200
        ? await both.put(`${path}/${name}`, { ...existing.body, spec: { ...existing.body.spec, ...spec } })
        : await both.post(path, { metadata: { name }, spec: { selector, ports: [{ port: 80 }], ...spec } })
    if (status > 201) t.match(body.message, expected, JSON.stringify(spec))
    else {
      const { ipFamilyPolicy, ipFamilies, clusterIP, clusterIPs } = body.spec
      const found =
        clusterIP === 'None' ? ipFamilies : clusterIPs.map((ip: string) => (ip.includes(':') ? 'IPv6' : 'IPv4'))
      t.strictSame(
        [[ipFamilyPolicy, ...found].join(' '), ipFamilies],
        [expected, expected.split(' ').slice(1)],
        JSON.stringify(spec)
      )
    }
  }
})

// Tests RBAC authorization, the prevention of privilege escalation, and the default roles and bindings of a cluster.

import { type ClientHttp2Session, connect } from 'node:http2'
import { json } from 'node:stream/consumers'
import t from 'tap'
import {
  defaultPolicy,
  optionalPolicy
} from '../../../../../lib/kubernetes/apiserver/authorization/rbac/default-policy.js'
import { controllers } from '../../../../../lib/kubernetes/controllers/index.js'
import { aggregatedRules } from '../../../../../lib/kubernetes/controllers/rbac/cluster-role-aggregation.js'
import { defaultGates } from '../../../../../lib/kubernetes/feature-gates/index.js'
import { txnOpsMaxDefault } from '../../../../../lib/store/mvcc/index.js'
import { afterFile } from '../../../../support/after-file.js'
import { TestCluster } from '../fixture-cluster.js'

const cluster = await TestCluster.start({ listen: true })
const pki = cluster.pki
if (pki === undefined) throw new Error('no certificates')
const { certPem: cert, keyPem: key } = pki.admin
const url = `https://127.0.0.1:${cluster.port}`
const admin = connect(url, { ca: pki.caPem, cert, key })
const sessionWithoutCertificate = connect(url, { ca: pki.caPem })
afterFile(() => {
  admin.destroy()
  sessionWithoutCertificate.destroy()
  cluster.close()
})

const group = 'rbac.authorization.k8s.io'
const rbac = `/apis/${group}/v1`
const defaultNamespacePath = `${rbac}/namespaces/default`

/**
 * Sends a request that impersonates `identity`, which is a user followed by optional groups (`joe` or
 * `joe,devs,admins`). An empty string sends it as the administrator.
 */
async function requestAs(
  identity: string,
  method: string,
  path: string,
  body?: object
): Promise<{ status: number; body: any }> {
  const [user = '', ...groups] = identity.split(',')
  const impersonationHeaders =
    user === ''
      ? {}
      : { 'impersonate-user': user, ...(groups.length === 0 ? {} : { 'impersonate-group': groups.join(', ') }) }
  return await send(admin, { ':method': method, ':path': path, ...impersonationHeaders }, body)
}

async function send(
  session: ClientHttp2Session,
  requestHeaders: Record<string, string>,
  body?: object
): Promise<{ status: number; body: any }> {
  const stream = session.request(requestHeaders, { endStream: body === undefined })
  const status = new Promise<number>(resolve => stream.on('response', headers => resolve(Number(headers[':status']))))
  if (body !== undefined) stream.end(JSON.stringify(body))
  return { status: await status, body: await json(stream) }
}

const rule = (verbs: string, resources: string, apiGroup = '') => ({
  apiGroups: [apiGroup],
  resources: resources.split(' '),
  verbs: verbs.split(' ')
})
const role = (name: string, ...rules: object[]) => ({ metadata: { name }, rules })
const binding = (name: string, kind: string, roleName: string, ...users: string[]) => ({
  metadata: { name },
  roleRef: { apiGroup: group, kind, name: roleName },
  subjects: users.map(user => ({ kind: 'User', name: user }))
})

async function create(path: string, body: object): Promise<void> {
  const created = await requestAs('', 'POST', path, body)
  if (created.status !== 201) throw new Error(created.body.message)
}

await create(
  `${defaultNamespacePath}/roles`,
  role('reader', rule('get list', 'pods'), { ...rule('get', 'secrets'), resourceNames: ['one'] })
)
await create(
  `${rbac}/clusterroles`,
  role('scaler', rule('get update', '*/scale', '*'), { nonResourceURLs: ['/metrics*'], verbs: ['get'] })
)
await create(`${defaultNamespacePath}/rolebindings`, binding('reader', 'Role', 'reader', 'joe'))
await create(`${defaultNamespacePath}/rolebindings`, binding('scaler', 'ClusterRole', 'scaler', 'joe'))
await create(`${defaultNamespacePath}/rolebindings`, binding('lost', 'Role', 'gone', 'lost'))
await create(`${defaultNamespacePath}/rolebindings`, binding('ann', 'ClusterRole', 'admin', 'ann'))
await create(`${rbac}/clusterrolebindings`, binding('watcher', 'ClusterRole', 'scaler', 'watcher'))
await create(`${defaultNamespacePath}/rolebindings`, {
  ...binding('others', 'Role', 'reader'),
  subjects: [
    { kind: 'Group', name: 'devs' },
    { kind: 'ServiceAccount', name: 'robot' }
  ]
})

const podsPath = '/api/v1/namespaces/default/pods'
const denialPrefix = `User "joe" cannot`

t.test('requests are allowed or forbidden according to roles and bindings', async t => {
  const rows: readonly (readonly [
    who: string,
    method: string,
    path: string,
    status: number,
    message?: string | RegExp
  ])[] = [
    ['joe', 'GET', podsPath, 200],
    [
      'joe',
      'GET',
      '/api/v1/pods',
      403,
      `pods is forbidden: ${denialPrefix} list resource "pods" in API group "" at the cluster scope`
    ],
    [
      'joe',
      'DELETE',
      `${podsPath}/a`,
      403,
      /pods "a" is forbidden: User "joe" cannot delete resource "pods" in API group "" in the namespace "default"/
    ],
    ['joe', 'GET', '/api/v1/namespaces/default/secrets/one', 404],
    [
      'joe',
      'GET',
      '/api/v1/namespaces/default/secrets?fieldSelector=metadata.name=one',
      403,
      /cannot list resource "secrets"/
    ],
    ['joe', 'GET', '/api/v1/namespaces/default/secrets/two', 403],
    ['joe', 'GET', '/apis/apps/v1/namespaces/default/deployments/a/scale', 404],
    ['joe', 'GET', '/apis/apps/v1/namespaces/default/deployments/a', 403, /deployments.apps "a" is forbidden/],
    ['joe', 'GET', '/metrics', 403, 'forbidden: User "joe" cannot get path "/metrics"'],
    ['watcher', 'GET', '/apis/apps/v1/namespaces/other/deployments/a/scale', 404],
    ['x,devs', 'GET', podsPath, 200],
    ['system:serviceaccount:default:robot', 'GET', podsPath, 200],
    ['system:serviceaccount:other:robot', 'GET', podsPath, 403],
    [
      'lost',
      'GET',
      podsPath,
      403,
      /in the namespace "default": RBAC: role.rbac.authorization.k8s.io "gone" not found$/
    ],
    ['x,system:masters', 'GET', '/api/v1/secrets', 200],
    ['system:node:n,system:nodes', 'GET', '/api/v1/nodes', 403, /cannot read all nodes, only its own Node object/],
    ['system:node:n,system:nodes', 'GET', '/api/v1/secrets', 403, /can only read namespaced object of this type/],
    ['system:node:,system:nodes', 'GET', '/api/v1/nodes', 403, /unknown node for user "system:node:"/]
  ]
  for (const [identity, method, path, status, message = /./] of rows) {
    const response = await requestAs(identity, method, path)
    t.match(
      response,
      { status, ...(status === 403 ? { body: { reason: 'Forbidden', message } } : {}) },
      `${identity} ${method} ${path}`
    )
  }
})

t.test('access reviews apply the same RBAC rules as real requests', async t => {
  const reviews = '/apis/authorization.k8s.io/v1'
  const pods = { verb: 'list', resource: 'pods', namespace: 'default' }
  const allowed = {
    allowed: true,
    reason: 'RBAC: allowed by RoleBinding "reader/default" of Role "reader" to User "joe"'
  }
  const invalidResponse = (message: string) => ({
    status: 422,
    body: { message: `.authorization.k8s.io "" is invalid: ${message}` }
  })
  const rows: readonly (readonly [who: string, path: string, spec: object, expected: object])[] = [
    ['joe', 'selfsubjectaccessreviews', { resourceAttributes: pods }, { status: 201, body: { status: allowed } }],
    ['joe', 'subjectaccessreviews', { resourceAttributes: pods, user: 'joe' }, { status: 403 }],
    ['', 'subjectaccessreviews', { resourceAttributes: pods, user: 'joe' }, { body: { status: allowed } }],
    [
      '',
      'subjectaccessreviews',
      { resourceAttributes: pods, user: 'x', groups: ['devs'] },
      { body: { status: { allowed: true } } }
    ],
    [
      '',
      'subjectaccessreviews',
      { nonResourceAttributes: { path: '/metrics/a', verb: 'get' }, user: 'watcher' },
      { body: { status: { allowed: true } } }
    ],
    [
      'ann',
      'namespaces/default/localsubjectaccessreviews',
      { resourceAttributes: pods, user: 'joe' },
      { body: { status: allowed } }
    ],
    [
      '',
      'namespaces/other/localsubjectaccessreviews',
      { resourceAttributes: pods, user: 'joe' },
      invalidResponse('spec.resourceAttributes.namespace: Invalid value: "default": must match metadata.namespace')
    ],
    [
      '',
      'subjectaccessreviews',
      { resourceAttributes: pods },
      invalidResponse('spec.user: Invalid value: "": at least one of user or group must be specified')
    ],
    [
      'joe',
      'selfsubjectaccessreviews',
      {},
      invalidResponse(
        'spec.resourceAttributes: Invalid value: null: exactly one of nonResourceAttributes or resourceAttributes must be specified'
      )
    ]
  ]
  for (const [identity, path, spec, expected] of rows)
    t.hasStrict(await requestAs(identity, 'POST', `${reviews}/${path}`, { spec }), expected, `${identity} ${path}`)
  const listed = await requestAs('joe', 'POST', `${reviews}/selfsubjectrulesreviews`, {
    spec: { namespace: 'default' }
  })
  t.hasStrict(listed.body.status, {
    incomplete: false,
    resourceRules: [{}, {}, { verbs: ['get', 'list'], resources: ['pods'] }]
  })
})

t.test('a TokenReview returns the user and the matching audiences of a token', async t => {
  const account = '/api/v1/namespaces/default/serviceaccounts'
  await create(account, { metadata: { name: 'robot' } })
  const issued = await requestAs('', 'POST', `${account}/robot/token`, { spec: { audiences: ['vault', 'bank'] } })
  const review = async (spec: object) =>
    (await requestAs('', 'POST', '/apis/authentication.k8s.io/v1/tokenreviews', { spec })).body
  const { token } = issued.body.status
  t.hasStrict((await review({ token, audiences: ['vault', 'shop'] })).status, {
    authenticated: true,
    audiences: ['vault'],
    user: { username: 'system:serviceaccount:default:robot' }
  })
  t.strictSame(
    (await review({ token })).status,
    { user: {}, error: 'invalid bearer token' },
    'a token for other audiences is not valid for the API server'
  )
  t.hasStrict(await review({}), { code: 400, message: 'token is required for TokenReview in authentication' })
})

t.test('impersonation requires permission for each impersonated attribute', async t => {
  const authenticationGroup = 'authentication.k8s.io'
  await create(
    `${rbac}/clusterroles`,
    role(
      'actor',
      { ...rule('impersonate', 'users'), resourceNames: ['joe'] },
      rule('impersonate', 'groups'),
      rule('impersonate', 'userextras/scopes', authenticationGroup)
    )
  )
  await create(`${rbac}/clusterrolebindings`, {
    ...binding('actor', 'ClusterRole', 'actor'),
    subjects: [{ kind: 'ServiceAccount', name: 'robot', namespace: 'default' }]
  })
  const issued = await requestAs('', 'POST', '/api/v1/namespaces/default/serviceaccounts/robot/token', {})
  const authorization = `Bearer ${issued.body.status.token}`
  const requestHeaders = {
    ':method': 'POST',
    ':path': `/apis/${authenticationGroup}/v1/selfsubjectreviews`,
    authorization,
    'impersonate-user': 'joe'
  }
  const impersonationDenial = 'User "system:serviceaccount:default:robot" cannot impersonate resource'
  const rows: readonly (readonly [more: Record<string, string>, status: number, body: object])[] = [
    [
      { 'impersonate-group': 'devs', 'impersonate-extra-scopes': 'all' },
      201,
      { status: { userInfo: { username: 'joe', groups: ['devs', 'system:authenticated'] } } }
    ],
    [
      { 'impersonate-user': 'ann' },
      403,
      { message: `users "ann" is forbidden: ${impersonationDenial} "users" in API group "" at the cluster scope` }
    ],
    [
      { 'impersonate-uid': '7' },
      403,
      {
        message: `uids.${authenticationGroup} "7" is forbidden: ${impersonationDenial} "uids" in API group "${authenticationGroup}" at the cluster scope`
      }
    ],
    [{ 'impersonate-extra-other': 'x' }, 403, { message: /cannot impersonate resource "userextras\/other"/ }],
    [
      { 'impersonate-user': 'system:serviceaccount:default:robot' },
      403,
      { message: /"serviceaccounts" in API group "" in the namespace "default"/ }
    ]
  ]
  for (const [extraHeaders, status, body] of rows)
    t.match(await send(sessionWithoutCertificate, { ...requestHeaders, ...extraHeaders }, {}), { status, body })
})

t.test('users need the bind or escalate verb to grant permissions beyond their own', async t => {
  const own = 'user "ann" (groups=["system:authenticated"]) is attempting to grant RBAC permissions not currently held:'
  await create(
    `${defaultNamespacePath}/roles`,
    role(
      'passer',
      { ...rule('bind', 'clusterroles', group), resourceNames: ['cluster-admin'] },
      rule('escalate', 'roles', group)
    )
  )
  await create(`${defaultNamespacePath}/rolebindings`, binding('bea', 'ClusterRole', 'admin', 'bea'))
  await create(`${defaultNamespacePath}/rolebindings`, binding('passer', 'Role', 'passer', 'bea'))
  await create(
    `${rbac}/clusterroles`,
    role('roles', rule('create get update', 'clusterroles clusterrolebindings', group))
  )
  await create(`${rbac}/clusterrolebindings`, binding('cid', 'ClusterRole', 'roles', 'cid'))
  const aggregatedRole = {
    metadata: { name: 'g' },
    aggregationRule: { clusterRoleSelectors: [{ matchLabels: { a: 'b' } }] }
  }
  const rows: readonly (readonly [
    who: string,
    path: string,
    object: object,
    status: number,
    message?: string | RegExp
  ])[] = [
    ['joe', 'roles', role('a'), 403, /cannot create resource "roles"/],
    ['ann', 'roles', role('a', rule('get list', 'pods pods/log')), 201],
    [
      'ann',
      'roles',
      role('b', rule('get list', 'pods nodes'), { ...rule('get', 'things', 'x'), resourceNames: ['t'] }),
      403,
      `roles.rbac.authorization.k8s.io "b" is forbidden: ${own}\n{APIGroups:[""], Resources:["nodes"], Verbs:["get" "list"]}\n{APIGroups:["x"], Resources:["things"], ResourceNames:["t"], Verbs:["get"]}`
    ],
    ['bea', 'roles', role('b', rule('get list', 'nodes')), 201],
    ['ann', 'rolebindings', binding('c', 'ClusterRole', 'view', 'joe'), 201],
    [
      'ann',
      'rolebindings',
      binding('d', 'ClusterRole', 'cluster-admin', 'ann'),
      403,
      /\n\{APIGroups:\["\*"\], Resources:\["\*"\], Verbs:\["\*"\]\}\n\{NonResourceURLs:\["\*"\], Verbs:\["\*"\]\}$/
    ],
    ['bea', 'rolebindings', binding('d', 'ClusterRole', 'cluster-admin', 'bea'), 201],
    [
      'ann',
      'rolebindings',
      binding('e', 'Role', 'none', 'ann'),
      404,
      'rolebindings.rbac.authorization.k8s.io "none" not found'
    ],
    ['cid', '../../clusterroles', role('f', rule('get', 'clusterroles', group)), 201],
    ['cid', '../../clusterroles', aggregatedRole, 403, /must have cluster-admin privileges to use the aggregationRule/]
  ]
  for (const [identity, path, object, status, message = /./] of rows) {
    const objectPath = path.startsWith('..') ? `${rbac}/${path.split('/').at(-1)}` : `${defaultNamespacePath}/${path}`
    const response = await requestAs(identity, 'POST', objectPath, object)
    t.match(
      response,
      { status, ...(status >= 400 ? { body: { message } } : {}) },
      `${identity} creates ${JSON.stringify(object)}`
    )
  }
  const widened = await requestAs('ann', 'PUT', `${defaultNamespacePath}/roles/a`, role('a', rule('get', 'nodes')))
  t.match(widened, { status: 403, body: { message: /not currently held/ } })
})

t.test('a kubelet can modify only its own node, lease and pods', async t => {
  await cluster.post('/api/v1/namespaces/default/serviceaccounts', { metadata: { name: 'default' } })
  for (const node of ['worker-1', 'worker-2']) await cluster.post('/api/v1/nodes', { metadata: { name: node } })
  for (const nodeName of ['worker-1', 'worker-2'])
    await cluster.post(podsPath, {
      metadata: { name: `on-${nodeName}` },
      spec: { nodeName, containers: [{ name: 'c', image: 'i' }] }
    })
  const from = 'worker-1/kubelet'
  const status = { status: { phase: 'Running' } }
  const lease = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases'
  const patch = 'merge-patch+json'
  t.equal((await cluster.patch(`${podsPath}/on-worker-1/status`, patch, status, from)).status, 200)
  const own = (change: object) => cluster.patch('/api/v1/nodes/worker-1', patch, change, from)
  t.equal(
    (await own({ metadata: { labels: { mine: 'a', 'kubernetes.io/os': 'linux', 'node.kubernetes.io/x': 'b' } } }))
      .status,
    200
  )
  const rows: readonly (readonly [answer: Promise<{ status: number; body: any }>, message: RegExp])[] = [
    [
      own({ metadata: { labels: { 'node-role.kubernetes.io/x': '', 'a.k8s.io/b': '' } } }),
      /modify labels: a.k8s.io\/b, node-role.kubernetes.io\/x$/
    ],
    [
      own({ spec: { taints: [{ key: 'a', effect: 'NoSchedule' }] } }),
      /node "worker-1" is not allowed to modify taints/
    ],
    [
      cluster.patch(`${podsPath}/on-worker-2/status`, patch, status, from),
      /can only update pod status for pods with spec.nodeName set to itself/
    ],
    [
      cluster.remove(`${podsPath}/on-worker-2`, undefined, from),
      /node "worker-1" can only delete pods with spec.nodeName set to itself/
    ],
    [
      cluster.post(`${podsPath}/on-worker-2/eviction`, { metadata: { name: 'on-worker-2' } }, from),
      /can only evict pods/
    ],
    [
      cluster.patch('/api/v1/nodes/worker-2', patch, {}, from),
      /node "worker-1" is not allowed to modify node "worker-2"/
    ],
    [cluster.post(lease, { metadata: { name: 'worker-2' } }, from), /can only access node lease with the same name/],
    [
      cluster.post('/api/v1/namespaces/default/serviceaccounts/default/token', {}, from),
      /node requested token not bound to a pod/
    ]
  ]
  for (const [response, message] of rows) t.match(await response, { status: 403, body: { message } })
})

t.test('a kubelet can read the Secrets that CSI drivers need for the volumes of its pods', async t => {
  const claims = '/api/v1/namespaces/default/persistentvolumeclaims'
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } }, storageClassName: '' }
  await cluster.post(claims, { metadata: { name: 'driven' }, spec })
  const volumes = [{ name: 'v', persistentVolumeClaim: { claimName: 'driven' } }]
  const pod = {
    metadata: { name: 'driven' },
    spec: { nodeName: 'worker-1', volumes, containers: [{ name: 'c', image: 'i' }] }
  }
  t.equal((await cluster.post(podsPath, pod)).status, 201)
  const nodeStageSecretRef = { namespace: 'kube-system', name: 'key' }
  const { resources: _resources, ...common } = spec
  const claimRef = { namespace: 'default', name: 'driven' }
  const volumeSpec = {
    ...common,
    capacity: { storage: '1Gi' },
    claimRef,
    csi: { driver: 'd', volumeHandle: 'h', nodeStageSecretRef }
  }
  t.equal(
    (await cluster.post('/api/v1/persistentvolumes', { metadata: { name: 'driven' }, spec: volumeSpec })).status,
    201
  )
  const read = async (node: string, name: string) =>
    (
      await cluster.request(
        { method: 'GET', path: `/api/v1/namespaces/kube-system/secrets/${name}` },
        `${node}/kubelet`
      )
    ).status
  t.strictSame(
    [await read('worker-1', 'key'), await read('worker-2', 'key'), await read('worker-1', 'other')],
    [404, 403, 403]
  )
})

t.test('a controller that is disabled by default has a role only where it is named', async t => {
  const namesOf = objects => objects.map(({ kind, metadata }) => `${kind}/${metadata.name}`)
  t.notMatch(namesOf(defaultPolicy().clusterRoles).join(), 'cloud-disk')
  for (const requested of [['*'], ['-cloud-disk-controller']]) t.strictSame(optionalPolicy(defaultGates, requested), [])
  t.strictSame(namesOf(optionalPolicy(defaultGates, ['*', 'cloud-disk'])), [
    'ClusterRole/kabuki:controller:cloud-disk-controller',
    'ClusterRoleBinding/kabuki:controller:cloud-disk-controller'
  ])
})

t.test('every controller authenticates as a kube-system service account or as kube-controller-manager', async t => {
  for (const { name } of controllers) {
    const { body } = await cluster.post('/apis/authentication.k8s.io/v1/selfsubjectreviews', {}, `control-0/${name}`)
    t.match(body.status?.userInfo.username, /^system:(serviceaccount:kube-system:|kube-controller-manager$)/, name)
  }
})

t.test(
  'the default roles include their aggregated rules, and the controller roles fit in one store transaction',
  async t => {
    const { clusterRoles, clusterRoleBindings } = defaultPolicy()
    for (const clusterRole of clusterRoles.filter(({ aggregationRule }) => aggregationRule !== undefined))
      t.strictSame(aggregatedRules(clusterRole, clusterRoles), clusterRole.rules, clusterRole.metadata.name)
    const belongsToController = ({ metadata }) => metadata.name?.includes(':controller:')
    t.ok([...clusterRoles, ...clusterRoleBindings].filter(belongsToController).length + 20 < txnOpsMaxDefault)
    t.equal(
      (await requestAs('', 'GET', `${rbac}/clusterroles/view`)).body.metadata.annotations[
        'rbac.authorization.kubernetes.io/autoupdate'
      ],
      'true'
    )
  }
)

t.test('a starting API server restores the default roles, except those with autoupdate disabled', async t => {
  const objectPath = (name: string) => `${rbac}/clusterroles/${name}`
  const annotations = { 'rbac.authorization.kubernetes.io/autoupdate': 'false' }
  const customRule = rule('get', 'mine')
  await requestAs('', 'PUT', objectPath('system:kube-dns'), {
    metadata: { name: 'system:kube-dns' },
    rules: [customRule, rule('list', 'services')]
  })
  await requestAs('', 'PUT', objectPath('system:heapster'), {
    metadata: { name: 'system:heapster', annotations },
    rules: [customRule]
  })
  await requestAs('', 'DELETE', objectPath('system:node-bootstrapper'))
  const discovery = `${rbac}/clusterrolebindings/system:discovery`
  await requestAs('', 'DELETE', discovery)
  await requestAs('', 'POST', `${rbac}/clusterrolebindings`, binding('system:discovery', 'ClusterRole', 'view', 'joe'))
  cluster.startServer(1)
  await cluster.until('another apiserver is ready', () => cluster.facts('control-1/apiserver').ready === true)
  // The server restores roles and bindings one at a time after it becomes ready. This binding is the last one.
  await cluster.until(
    'the default roles and bindings are restored',
    async () => (await requestAs('', 'GET', discovery)).body.roleRef?.name === 'system:discovery'
  )
  const rulesOf = async (name: string) => (await requestAs('', 'GET', objectPath(name))).body.rules
  t.strictSame(await rulesOf('system:kube-dns'), [
    customRule,
    rule('list', 'services'),
    rule('list', 'endpoints'),
    rule('watch', 'endpoints'),
    rule('watch', 'services')
  ])
  t.strictSame(await rulesOf('system:heapster'), [customRule])
  t.equal((await rulesOf('system:node-bootstrapper')).length, 1)
})

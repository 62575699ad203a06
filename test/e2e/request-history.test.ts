// Tests `cluster.history()`, which lets a test see which user sent which API request and what the outcome was.

import { readFileSync } from 'node:fs'
import { request } from 'node:https'
import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { type HistoryEntry, startCluster } from '../../lib/index.js'
import { fetchOpenRequests } from '../../lib/testing/request-history.js'

const listedTokens = [{ token: 'of-ann', user: { name: 'ann', groups: ['devs'] } }]
const cluster = await startCluster({ runtime: 'simulated', threads: 'one', listedTokens })
t.teardown(() => cluster.stop())
t.afterEach(async () => {
  await cluster.chaos.heal()
  await cluster.reset()
})

const { client } = cluster
const user = 'kubernetes-admin'
const configMapsPath = '/api/v1/namespaces/default/configmaps'
const rbac = 'rbac.authorization.k8s.io'
const configMap = (metadata: object, data = {}) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata, data })
const summarize = ({ verb, name, code, changes }: HistoryEntry): string =>
  [verb, name, code, ...changes.map(({ type }) => type)].join(' ')
const ca = Buffer.from(
  JSON.parse(readFileSync(cluster.kubeconfig, 'utf8')).clusters[0].cluster['certificate-authority-data'],
  'base64'
)

/**
 * Sends a request as the user ann, and resolves to the status code as soon as the headers arrive. A streaming response
 * stays open until `signal` aborts it.
 */
function requestAsAnn(method: string, path: string, body?: object, signal?: AbortSignal): Promise<number | undefined> {
  const headers = {
    authorization: 'Bearer of-ann',
    'content-type': method === 'PATCH' ? 'application/apply-patch+yaml' : 'application/json'
  }
  return new Promise(resolve => {
    request(`${cluster.api}${path}`, { method, headers, ca, agent: false, signal }, response =>
      resolve(response.resume().statusCode)
    )
      .on('error', () => resolve(undefined))
      .end(body && JSON.stringify(body))
  })
}

async function until(condition: () => Promise<boolean>): Promise<void> {
  for (const untilMs = performance.now() + 120_000; !(await condition()); await sleep(20))
    if (performance.now() > untilMs) throw new Error(`never: ${condition}`)
}

async function allowAnn(...rules: object[]): Promise<void> {
  const [apiVersion, metadata] = [`${rbac}/v1`, { name: 'ann' }]
  const roleRef = { apiGroup: rbac, kind: 'Role', name: 'ann' }
  await client.create({ apiVersion, kind: 'Role', metadata, rules })
  await client.create({ apiVersion, kind: 'RoleBinding', metadata, roleRef, subjects: [{ kind: 'User', name: 'ann' }] })
  await client.list(apiVersion, 'RoleBinding') // After this list, the apiserver's cache contains the binding.
}

t.test('the history records each write and whether it changed anything', async t => {
  const created = await client.create(configMap({ name: 'a', finalizers: ['example.com/hold'] }))
  await t.rejects(client.create(configMap({ name: 'a' })))
  await client.replace(created)
  await client.request('POST', `${configMapsPath}?dryRun=All`, configMap({ name: 'dry' }))
  await client.read(created)
  await client.delete(created)
  await client.patch(configMap({ name: 'a', finalizers: null }))
  const [applied] = await client.apply(configMap({ name: 'b', labels: { go: 'yes' } }))
  const generated = (await client.create(configMap({ generateName: 'c-', labels: { go: 'yes' } }))) as typeof applied
  await client.request('DELETE', `${configMapsPath}?labelSelector=go`)
  const history = await cluster.history({ user })
  t.strictSame(history.map(summarize), [
    'create a 201 created',
    'create a 409',
    'update a 200',
    'create dry 201',
    'delete a 200 updated',
    'patch a 200 deleted',
    'patch b 201 created',
    `create ${generated?.metadata.name} 201 created`,
    'deletecollection  200 deleted deleted'
  ])
  const revision = Number(applied?.metadata.resourceVersion)
  const changes = [{ type: 'created', resource: 'configmaps', namespace: 'default', name: 'b', revision }]
  t.hasStrict(history[6], {
    user,
    apiGroup: '',
    resource: 'configmaps',
    namespace: 'default',
    changed: true,
    revision,
    changes
  })
  t.strictSame([history[2]?.changed, history[7]?.generateName], [false, 'c-'])
  t.strictSame(await cluster.history({ user, after: history[6]?.sequence as number }), history.slice(7))
  t.equal((await cluster.history({ user, reads: true })).map(summarize)[4], 'get a 200')
  await cluster.reset()
  t.strictSame(await cluster.history({ user }), [])
  await t.rejects(cluster.history({ since: 1 } as object), /has no option since: it takes user, group, after, reads/)
})

t.test('the history records the permission that a denied request lacked', async t => {
  const readSecretsRule = { apiGroups: [''], resources: ['secrets'], verbs: ['get'] }
  await allowAnn(
    { apiGroups: ['', rbac], resources: ['configmaps', 'roles'], verbs: ['patch'] },
    { apiGroups: [rbac], resources: ['roles'], verbs: ['create'] }
  )
  await requestAsAnn('GET', configMapsPath)
  await requestAsAnn('POST', configMapsPath, configMap({ name: 'a' }))
  await requestAsAnn('PATCH', `${configMapsPath}/b?fieldManager=ann`, configMap({ name: 'b' }))
  await requestAsAnn('POST', `/apis/${rbac}/v1/namespaces/default/roles`, {
    metadata: { name: 'more' },
    rules: [readSecretsRule]
  })
  const history = await cluster.history({ group: 'devs' })
  t.strictSame(
    history.map(entry => `${summarize(entry)}: ${entry.denied?.verb} ${entry.denied?.resource}`),
    [
      'list  403: list configmaps',
      'create a 403: create configmaps',
      'patch b 403: create configmaps',
      'create more 403: escalate roles'
    ]
  )
  t.strictSame(history[3]?.granted, [readSecretsRule])
})

t.test('the history names the fault rule that affected a request, and open requests are listed', async t => {
  await allowAnn({ apiGroups: [''], resources: ['configmaps'], verbs: ['*'] })
  const listOpenRequests = async (): Promise<string> =>
    (await fetchOpenRequests(cluster, { user: 'ann' })).map(entry => `${entry.verb} ${entry.state}`).join()
  const abortController = new AbortController()
  await requestAsAnn('GET', `${configMapsPath}?watch=true&resourceVersion=0`, undefined, abortController.signal)
  const rejectRule = await cluster.chaos.api({ user: 'ann', fail: 403, times: 1 })
  await requestAsAnn('POST', configMapsPath, configMap({ name: 'refused' }))
  const holdRule = await cluster.chaos.api({ user: 'ann', changes: true, hold: 'after' })
  void requestAsAnn('POST', configMapsPath, configMap({ name: 'unanswered' }), abortController.signal)
  await until(async () => (await listOpenRequests()) === 'watch streaming,create held')
  abortController.abort()
  await until(async () => (await listOpenRequests()) === '')
  t.strictSame(
    (await cluster.history({ user: 'ann', reads: true })).map(entry => [summarize(entry), entry.fault, entry.denied]),
    [
      ['watch  200', undefined, undefined],
      ['create refused 403', rejectRule.id, undefined],
      ['create unanswered 0 created', holdRule.id, undefined]
    ]
  )
})

t.test('a watch gap rule reports whether the watch missed any events', async t => {
  await allowAnn({ apiGroups: [''], resources: ['configmaps'], verbs: ['watch'] })
  const abortController = new AbortController()
  t.teardown(() => abortController.abort())
  const gap = await cluster.chaos.api({ user: 'ann', watch: 'gap' })
  await requestAsAnn(
    'GET',
    `${configMapsPath}?watch=true&fieldSelector=metadata.name=unheard`,
    undefined,
    abortController.signal
  )
  await gap.held()
  t.equal(await gap.missed(), 0)
  await client.create(configMap({ name: 'unheard' }))
  await until(async () => (await gap.missed()) > 0)
  await gap.heal()
  t.equal(await gap.missed(), 1)
})

t.test('the history includes the writes of components, and survives an apiserver restart', async t => {
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'web' },
    spec: { containers: [{ name: 'web', image: 'nginx' }] }
  }
  await client.create(pod)
  await client.until(pod, created => created?.status?.phase === 'Running')
  await cluster.chaos.kill('control-0/apiserver')
  await client.until(pod, created => created !== undefined)
  await client.create(configMap({ name: 'later' }))
  const history = await cluster.history()
  const writes = history.filter(({ name, changed }) => changed && ['web', 'later'].includes(name))
  t.strictSame(
    new Set(writes.map(entry => `${entry.user} ${entry.name}/${entry.subresource}`)),
    new Set([`${user} web/`, 'system:kube-scheduler web/binding', 'system:node:worker-1 web/status', `${user} later/`])
  )
})

// Tests what a new filter in the chain can see and do on each transport, and tests asynchronous authorizers.

import t from 'tap'
import { filters } from '../../../../lib/kubernetes/apiserver/filters/chain.js'
import type { Exchange, Filter } from '../../../../lib/kubernetes/apiserver/filters/filter.js'
import { errors } from '../../../../lib/kubernetes/object/index.js'
import { type Flow, sleep } from '../../../../lib/runtime/actor/index.js'
import { afterFile } from '../../../support/after-file.js'
import { TestCluster } from './fixture-cluster.js'
import { requestOverHttps } from './fixture-send-https-request.js'

const hookCalls: string[] = []
let failingHook: 'before' | 'after' | undefined
let isHeld = false

function* step(
  hook: typeof failingHook,
  { incoming, attributes: { verb, resource, name }, responseMode }: Exchange
): Flow<void> {
  hookCalls.push(`${hook} ${incoming.user?.name} ${verb} ${resource}/${name} ${responseMode}`)
  if (failingHook !== hook) return
  while (isHeld) yield* sleep('monotonic', 1)
  throw errors.serviceUnavailable(`fault ${hook}`)
}

const fault: Filter = {
  before: exchange => step('before', exchange),
  after: exchange => step('after', exchange),
  end: () => void hookCalls.push('end')
}
const list = filters as unknown as unknown[]
list.push([() => fault, ['http', 'message', 'watch']])

const cluster = await TestCluster.start({ listen: true })
list.pop() // Other test files may run in this process.
afterFile(() => cluster.close())
const path = '/api/v1/namespaces/default/configmaps'

for (const [by, user, post] of [
  ['http', 'kubernetes-admin', (body: object) => requestOverHttps(cluster, { path, body })],
  ['message', 'system:root', (body: object) => cluster.post(path, body)]
] as const)
  for (const hook of ['before', 'after'] as const)
    t.test(`a filter can hold and reject a request sent by ${by}, ${hook} it is served`, async t => {
      const name = `${by}-${hook}`
      ;[failingHook, isHeld, hookCalls.length] = [hook, true, 0]
      const pending = post({ metadata: { name } })
      await cluster.until('the request is held', () => hookCalls.at(-1)?.startsWith(hook) === true)
      await cluster.settle()
      t.equal(hookCalls.at(-1), `${hook} ${user} create configmaps/ answer`)
      isHeld = false
      t.hasStrict(await pending, { status: 503, body: { message: `fault ${hook}` } })
      t.equal(hookCalls.at(-1), 'end')
      failingHook = undefined
      t.equal((await cluster.get(`${path}/${name}`)).status, hook === 'after' ? 200 : 404)
    })

t.test('a request filter in the API server can see and reject watch, log and exec requests', async t => {
  ;[failingHook, hookCalls.length] = ['before', 0]
  const watch = cluster.watch(`${path}?watch=true&fieldSelector=metadata.name=a`)
  await cluster.until('the watch is rejected', () => watch.rejection !== undefined)
  t.equal(watch.rejection?.status, 503)
  for (const rest of ['configmaps?watch=true', 'pods/a/log', 'pods/a/exec'])
    t.equal((await requestOverHttps(cluster, { path: `/api/v1/namespaces/default/${rest}` })).status, 503)
  failingHook = undefined
  t.strictSame(
    hookCalls.filter(line => line !== 'end'),
    [
      'before system:root watch configmaps/a watch',
      'before kubernetes-admin watch configmaps/ watch',
      'before kubernetes-admin get pods/a log',
      'before kubernetes-admin get pods/a connection'
    ]
  )
})

t.test('policy expressions can use an asynchronous authorizer, which is called once per check', async t => {
  const checkedVerbs: string[] = []
  function* verdict(verb: string): Flow<object> {
    checkedVerbs.push(verb)
    yield* sleep('monotonic', 1)
    return { decision: verb === 'yes' ? 'allow' : verb === 'no' ? 'deny' : 'no opinion' }
  }
  const decide = (_user: unknown, { resource, verb }: { resource: string; verb: string }) =>
    resource === 'slow' ? verdict(verb) : { decision: 'no opinion' }
  const authorization = cluster.servers[0]?.components.authorization
  Object.assign(authorization as object, {
    authorizers: [{ name: 'Slow', decide }, ...(authorization?.authorizers ?? [])]
  })
  const checkExpression = (verb: string): string => `authorizer.group("").resource("slow").check(${verb}).allowed()`
  const registration = '/apis/admissionregistration.k8s.io/v1'
  const resourceRules = [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['configmaps'] }]
  const validations = [
    {
      expression: `${checkExpression('"yes"')} ? ${checkExpression('object.metadata.name')} : ${checkExpression('"never"')}`
    }
  ]
  const metadata = { name: 'slow' }
  await cluster.post(`${registration}/validatingadmissionpolicies`, {
    metadata,
    spec: { matchConstraints: { resourceRules }, validations }
  })
  await cluster.post(`${registration}/validatingadmissionpolicybindings`, {
    metadata,
    spec: { policyName: 'slow', validationActions: ['Deny'] }
  })
  await cluster.get(path) // This consistent read ensures that the cache has the policy and its binding.
  // After "no opinion" the next authorizer decides, and it allows the administrator everything.
  for (const [name, status, expectedVerbs] of [
    ['yes', 201, ['yes']],
    ['no', 422, ['yes', 'no']],
    ['other', 201, ['yes', 'other']]
  ] as const) {
    t.equal((await cluster.post(path, { metadata: { name } })).status, status, name)
    t.strictSame(checkedVerbs.splice(0), expectedVerbs)
  }
})

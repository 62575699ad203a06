// Tests which requests admission policies reject. The cases and their messages were compared with a real kube-apiserver
// 1.34.

import t from 'tap'
import { afterFile } from '../../../../support/after-file.js'
import { TestCluster } from '../fixture-cluster.js'
import { bindingOf, deployment, invalidPolicyCases, mutationCases, policyOf } from './mutating-policy-cases.js'

const cluster = await TestCluster.start()
afterFile(() => cluster.close())

const registration = '/apis/admissionregistration.k8s.io/v1'
const configMaps = '/api/v1/namespaces/default/configmaps'
const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['configmaps'] }
const secrets = { apiVersion: 'v1', kind: 'Secret' }
const validates = (expression: string, overrides: object = {}) => ({ validations: [{ expression, ...overrides }] })
const failsWithMessage = (messageExpression: string) => validates('false', { messageExpression })
const parameter = (paramRef: object) => ({ paramRef: { parameterNotFoundAction: 'Deny', ...paramRef } })
const noKey = (expression: string) => `expression '${expression}' resulted in error: no such key: spec`

/** A case without a denial message expects the object to be created. */
const cases: readonly [name: string, policy: object, binding: object, refusal?: string][] = [
  ['a true validation allows the request', validates('object.data.a == "b"'), {}],
  [
    'a false validation denies the request',
    validates('object.data.a == "c"'),
    {},
    'failed expression: object.data.a == "c"'
  ],
  ['a denial uses the message of the validation', validates('false', { message: 'no way' }), {}, 'no way'],
  ['a messageExpression can read the object', failsWithMessage('"a is " + object.data.a'), {}, 'a is b'],
  [
    'a failing messageExpression falls back to the message',
    validates('false', { message: 'm', messageExpression: 'string(object.spec.x)' }),
    {},
    'm'
  ],
  ['an evaluation error denies the request', validates('object.spec.x == 1'), {}, noKey('object.spec.x == 1')],
  [
    'an evaluation error is ignored with failurePolicy Ignore',
    { failurePolicy: 'Ignore', ...validates('object.spec.x == 1') },
    {}
  ],
  [
    'a variable can reference an earlier variable',
    {
      variables: [
        { name: 'a', expression: 'object.data.a' },
        { name: 'b', expression: 'variables.a + "!"' }
      ],
      ...failsWithMessage('variables.b')
    },
    {},
    'b!'
  ],
  [
    'an error in a variable denies the request',
    { variables: [{ name: 'a', expression: 'object.spec.x' }], ...validates('variables.a == 1') },
    {},
    `expression 'variables.a == 1' resulted in error: composited variable "a" fails to evaluate: no such key: spec`
  ],
  [
    'an expression can read the namespace',
    validates('namespaceObject.metadata.name == "default" && request.namespace == "default"'),
    {}
  ],
  [
    'a false match condition skips the policy',
    { matchConditions: [{ name: 'c', expression: 'object.metadata.name == "no"' }], ...validates('false') },
    {}
  ],
  [
    'an error in a match condition denies the request',
    { matchConditions: [{ name: 'c', expression: 'object.spec.x == 1' }], ...validates('false') },
    {},
    noKey('object.spec.x == 1')
  ],
  [
    'parameters are found by name',
    { paramKind: secrets, ...failsWithMessage('params.kind + "/" + params.metadata.name') },
    parameter({ name: 'limits' }),
    'Secret/limits'
  ],
  [
    'parameters are found by label',
    { paramKind: secrets, ...failsWithMessage('string(params.metadata.name)') },
    parameter({ selector: { matchLabels: { x: 'y' } } }),
    'limits'
  ],
  [
    'missing parameters deny the request with the action Deny',
    { paramKind: secrets, ...validates('true') },
    parameter({ name: 'nobody' }),
    'failed to configure binding: no params found for policy binding with `Deny` parameterNotFoundAction'
  ],
  [
    'missing parameters skip the policy with the action Allow',
    { paramKind: secrets, ...validates('false') },
    parameter({ name: 'nobody', parameterNotFoundAction: 'Allow' })
  ],
  ['params is null if the binding has no paramRef', { paramKind: secrets, ...validates('params == null') }, {}],
  [
    'an authorizer check passes for a permitted user',
    validates('authorizer.group("").resource("pods").namespace("default").check("get").allowed()'),
    {}
  ],
  [
    'an authorizer check fails for an account without permission',
    validates('authorizer.serviceAccount("default", "x").path("/metrics").check("get").allowed()', { message: 'm' }),
    {},
    'm'
  ],
  [
    'an expression that exceeds the cost limit denies the request',
    validates(Array(12).fill('authorizer.requestResource.check("get").allowed()').join(' && ')),
    {},
    `expression '${Array(12).fill('authorizer.requestResource.check("get").allowed()').join(' && ')}' resulted in error: operation cancelled: actual cost limit exceeded`
  ],
  [
    'an excluded resource skips the policy',
    { matchConstraints: { resourceRules: [rule], excludeResourceRules: [rule] }, ...validates('false') },
    {}
  ],
  [
    'a rule for other resource names skips the policy',
    { matchConstraints: { resourceRules: [{ ...rule, resourceNames: ['other'] }] }, ...validates('false') },
    {}
  ],
  [
    'a binding for other namespaces skips the policy',
    validates('false'),
    { matchResources: { namespaceSelector: { matchLabels: { a: 'b' } } } }
  ],
  ['the Warn action does not deny the request', validates('false'), { validationActions: ['Warn'] }]
]

t.test('each ValidatingAdmissionPolicy allows or denies a request as upstream does', async t => {
  const { components } = cluster.servers[0] as (typeof cluster.servers)[0]
  const waitForCache = () =>
    cluster.until('the cache has caught up', () => components.storage.cache.revision >= cluster.store.mvcc.revision)
  await cluster.post('/api/v1/namespaces/default/secrets', { metadata: { name: 'limits', labels: { x: 'y' } } })
  for (const [name, policy, binding, denial] of cases) {
    const created = await cluster.post(`${registration}/validatingadmissionpolicies`, {
      metadata: { name: 'p' },
      spec: { matchConstraints: { resourceRules: [rule] }, ...policy }
    })
    t.equal(created.status, 201, created.body.message)
    await cluster.post(`${registration}/validatingadmissionpolicybindings`, {
      metadata: { name: 'b' },
      spec: { policyName: 'p', validationActions: ['Deny'], ...binding }
    })
    await waitForCache()
    const { status, body } = await cluster.post(configMaps, { metadata: { name: 'one' }, data: { a: 'b' } })
    const expectedError = `configmaps "one" is forbidden: ValidatingAdmissionPolicy 'p' with binding 'b' denied request: ${denial}`
    t.strictSame([status, body.message], denial === undefined ? [201, undefined] : [422, expectedError], name)
    for (const path of [
      `${registration}/validatingadmissionpolicies/p`,
      `${registration}/validatingadmissionpolicybindings/b`,
      `${configMaps}/one`
    ]) {
      await cluster.remove(path)
    }
    await waitForCache()
  }
})

t.test("a policy's status reports type errors in its expressions", async t => {
  const { body } = await cluster.post(`${registration}/validatingadmissionpolicies`, {
    metadata: { name: 'types' },
    spec: {
      matchConstraints: { resourceRules: [{ ...rule, apiGroups: ['apps'], resources: ['deployments'] }] },
      validations: [
        { expression: 'object.spec.replicas > 1' },
        { expression: "object.spec.replicas > '1'", messageExpression: 'string(object.spec.x)' }
      ]
    }
  })
  t.match(body.status.typeChecking.expressionWarnings, [
    {
      fieldRef: 'spec.validations[1].expression',
      warning:
        /^apps\/v1, Kind=Deployment: ERROR: <input>:1:22: found no matching overload for '_>_' applied to '\(int, string\)'/
    },
    { fieldRef: 'spec.validations[1].messageExpression', warning: /undefined field 'x'/ }
  ])
})

t.test('a MutatingAdmissionPolicy mutates objects when the feature is enabled', async t => {
  const beta = '/apis/admissionregistration.k8s.io/v1beta1'
  t.equal(
    (await cluster.get(`${beta}/mutatingadmissionpolicies`)).status,
    404,
    'as upstream, the resource is not served by default'
  )
  const betaCluster = await TestCluster.start({
    gates: { featureGates: { MutatingAdmissionPolicy: true }, runtimeConfig: { 'api/beta': true } }
  })
  t.teardown(() => betaCluster.close())
  for (const { spec, expectedError } of invalidPolicyCases) {
    const { status, body } = await betaCluster.post(`${beta}/mutatingadmissionpolicies`, policyOf('wrong', spec))
    t.equal(status, 422)
    t.ok(body.message.includes(expectedError), `the error contains "${expectedError}": ${body.message}`)
  }
  for (const { name, spec, resultPath, expectedResult } of mutationCases) {
    const created = await betaCluster.post(`${beta}/mutatingadmissionpolicies`, policyOf('p', spec))
    t.equal(created.status, 201, `${name}: the policy is created (${created.body.message})`)
    await betaCluster.post(`${beta}/mutatingadmissionpolicybindings`, bindingOf('p'))
    const { status, body } = await betaCluster.post(
      '/apis/apps/v1/namespaces/default/deployments?dryRun=All',
      deployment
    )
    if (resultPath === undefined)
      t.hasStrict(
        { status, isSaid: body.message?.includes(expectedResult) },
        { status: 403, isSaid: true },
        `${name}: ${body.message}`
      )
    else
      t.match(
        resultPath.split('.').reduce((part, key) => part?.[key], body),
        expectedResult as object,
        name
      )
    await betaCluster.remove(`${beta}/mutatingadmissionpolicybindings/p`)
    await betaCluster.remove(`${beta}/mutatingadmissionpolicies/p`)
  }
})

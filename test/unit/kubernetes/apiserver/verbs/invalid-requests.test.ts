// Tests the status, reason and message with which each invalid request is rejected. Requests are sent as actor messages
// to a server with an in-memory store. Invalid objects are covered by `invalid-requests.txt`.

import t from 'tap'
import { afterFile } from '../../../../support/after-file.js'
import { TestCluster } from '../fixture-cluster.js'
import {
  configMap,
  configMaps,
  deployment,
  deployments,
  pod,
  pods,
  service,
  services
} from '../sample-objects-and-paths.js'

const cluster = await TestCluster.start()
afterFile(() => cluster.close())
await cluster.createDefaultServiceAccount()

interface InvalidRequestCase {
  readonly name: string
  readonly method?: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  readonly path: string
  readonly body?: unknown
  readonly contentType?: string
  readonly from?: string
  readonly status: number
  readonly reason?: string
  readonly message?: string | RegExp
  readonly details?: object
}

const rows: readonly InvalidRequestCase[] = [
  {
    name: 'an unknown path',
    path: '/nothing',
    status: 404,
    reason: 'NotFound',
    message: 'the server could not find the requested resource'
  },
  { name: 'an unknown resource', path: '/api/v1/namespaces/default/gadgets', status: 404, reason: 'NotFound' },
  { name: 'an unknown version', path: '/apis/apps/v9/deployments', status: 404, reason: 'NotFound' },
  { name: 'a cluster-scoped resource in a namespace', path: '/api/v1/namespaces/default/nodes', status: 404 },
  {
    name: 'getting a missing object',
    path: `${configMaps}/none`,
    status: 404,
    reason: 'NotFound',
    message: 'configmaps "none" not found',
    details: { name: 'none', kind: 'configmaps' }
  },
  {
    name: 'getting a missing object in a named API group',
    path: `${deployments}/none`,
    status: 404,
    message: 'deployments.apps "none" not found',
    details: { name: 'none', group: 'apps', kind: 'deployments' }
  },
  {
    name: 'deleting a missing object',
    method: 'DELETE',
    path: `${configMaps}/none`,
    status: 404,
    details: { name: 'none', kind: 'configmaps' }
  },
  {
    name: 'creating an object that already exists',
    method: 'POST',
    path: '/api/v1/namespaces',
    body: { metadata: { name: 'default' } },
    status: 409,
    reason: 'AlreadyExists',
    message: 'namespaces "default" already exists',
    details: { name: 'default', kind: 'namespaces' }
  },
  {
    name: 'creating an object in a missing namespace',
    method: 'POST',
    path: '/api/v1/namespaces/nowhere/configmaps',
    body: configMap('a'),
    status: 404,
    reason: 'NotFound',
    message: 'namespaces "nowhere" not found'
  },
  {
    name: 'malformed JSON',
    method: 'POST',
    path: configMaps,
    body: '{"a":',
    status: 400,
    reason: 'BadRequest',
    message:
      /^the object provided is unrecognized \(must be of type ConfigMap\): couldn't get version\/kind; json parse error: unexpected end of JSON input \(\{"a":\)$/
  },
  {
    name: 'a kind in lower case',
    method: 'POST',
    path: configMaps,
    body: { ...configMap('a'), kind: 'configmap' },
    status: 400,
    message:
      'configmap in version "v1" cannot be handled as a ConfigMap: no kind "configmap" is registered for version "v1"'
  },
  {
    name: 'a Secret posted as a ConfigMap',
    method: 'POST',
    path: configMaps,
    body: { ...configMap('a'), kind: 'Secret' },
    status: 400,
    message:
      'Secret in version "v1" cannot be handled as a ConfigMap: converting (v1.Secret) to (core.ConfigMap): unknown conversion'
  },
  {
    name: 'a body that is not an object',
    method: 'POST',
    path: configMaps,
    body: '[]',
    status: 400,
    reason: 'BadRequest',
    message: /cannot unmarshal array/
  },
  {
    name: 'another version in the body',
    method: 'POST',
    path: configMaps,
    body: { ...configMap('a'), apiVersion: 'apps/v1' },
    status: 400,
    message:
      /^ConfigMap in version "v1" cannot be handled as a ConfigMap: no kind "ConfigMap" is registered for version "apps\/v1"/
  },
  {
    name: 'an API version that is no longer served',
    method: 'POST',
    path: '/apis/apps/v1/namespaces/default/deployments',
    body: { apiVersion: 'extensions/v1beta1', kind: 'Deployment', metadata: { name: 'a' } },
    status: 400,
    message: 'the API version in the data (extensions/v1beta1) does not match the expected API version (apps/v1)'
  },
  {
    name: 'a patch that changes the uid',
    method: 'PATCH',
    path: '/api/v1/namespaces/default',
    contentType: 'application/merge-patch+json',
    body: { metadata: { uid: 'x' } },
    status: 422,
    message: /metadata.uid: Invalid value: "x": field is immutable/
  },
  { name: 'an unknown health check', path: '/readyz/nope', status: 404 },
  {
    name: 'another kind in the body',
    method: 'POST',
    path: configMaps,
    body: { ...configMap('a'), kind: 'Secret' },
    status: 400,
    message: /cannot be handled as a ConfigMap/
  },
  {
    name: 'a value of the wrong type',
    method: 'POST',
    path: deployments,
    body: { ...deployment('a'), spec: { ...deployment('a').spec, replicas: 'many' } },
    status: 400,
    reason: 'BadRequest',
    message:
      'Deployment in version "v1" cannot be handled as a Deployment: json: cannot unmarshal string into Go struct field DeploymentSpec.spec.replicas of type int32'
  },
  {
    name: 'an unknown field with strict validation',
    method: 'POST',
    path: `${pods}?fieldValidation=Strict`,
    body: pod('a', { foo: 1 }),
    status: 400,
    reason: 'BadRequest',
    message: 'Pod in version "v1" cannot be handled as a Pod: strict decoding error: unknown field "spec.foo"'
  },
  {
    name: 'a duplicate field with strict validation',
    method: 'POST',
    path: `${configMaps}?fieldValidation=Strict`,
    body: '{"metadata":{"name":"a"},"data":{"x":"1","x":"2"}}',
    status: 400,
    message: /strict decoding error: duplicate field "data.x"/
  },
  {
    name: 'an unknown fieldValidation',
    method: 'POST',
    path: `${configMaps}?fieldValidation=Hard`,
    body: configMap('a'),
    status: 422,
    reason: 'Invalid',
    message: /CreateOptions.meta.k8s.io "" is invalid: fieldValidation: Unsupported value: "Hard"/
  },
  {
    name: 'an invalid name',
    method: 'POST',
    path: configMaps,
    body: configMap('A_b'),
    status: 422,
    reason: 'Invalid',
    message: /^ConfigMap "A_b" is invalid: metadata.name: Invalid value: "A_b"/,
    details: { name: 'A_b', kind: 'ConfigMap', causes: [{ reason: 'FieldValueInvalid', field: 'metadata.name' }] }
  },
  {
    name: 'a missing name',
    method: 'POST',
    path: configMaps,
    body: { metadata: {} },
    status: 422,
    message: /metadata.name: Required value: name or generateName is required/
  },
  {
    name: 'another namespace in the body',
    method: 'POST',
    path: configMaps,
    body: { metadata: { name: 'a', namespace: 'other' } },
    status: 400,
    message: 'the namespace of the provided object does not match the namespace sent on the request'
  },
  {
    name: 'a resource version in a new object',
    method: 'POST',
    path: configMaps,
    body: { metadata: { name: 'a', resourceVersion: '7' } },
    status: 500,
    message: 'resourceVersion should not be set on objects to be created'
  },
  {
    name: 'a resource version in a new object that also has an invalid name',
    method: 'POST',
    path: configMaps,
    body: { metadata: { name: 'A', resourceVersion: '7' } },
    status: 422,
    reason: 'Invalid'
  },
  {
    name: 'an unsupported content type',
    method: 'POST',
    path: configMaps,
    contentType: 'text/csv',
    body: 'a',
    status: 415,
    reason: 'UnsupportedMediaType',
    message: /accepted media types include: application\/json, application\/yaml, application\/vnd.kubernetes.protobuf$/
  },
  {
    name: 'an apply without a field manager',
    method: 'PATCH',
    path: `${configMaps}/a`,
    contentType: 'application/apply-patch+yaml',
    body: '{}',
    status: 422,
    message: /fieldManager: Required value: is required for apply patch/
  },
  {
    name: 'a method that the resource does not support',
    method: 'PUT',
    path: configMaps,
    body: configMap('a'),
    status: 405,
    reason: 'MethodNotAllowed',
    message: 'the server does not allow this method on the requested resource',
    details: {}
  },
  {
    name: 'force=false on a merge patch',
    method: 'PATCH',
    path: `${configMaps}/a?force=false`,
    contentType: 'application/merge-patch+json',
    body: '{}',
    status: 422,
    message: 'PatchOptions.meta.k8s.io "" is invalid: force: Forbidden: may not be specified for non-apply patch'
  },
  {
    name: 'a field manager name that is too long',
    method: 'POST',
    path: `${configMaps}?fieldManager=${'x'.repeat(129)}`,
    body: configMap('a'),
    status: 422,
    message: 'CreateOptions.meta.k8s.io "" is invalid: fieldManager: Too long: may not be more than 128 bytes'
  },
  {
    name: 'a field manager name with a control character',
    method: 'PUT',
    path: `${configMaps}/a?fieldManager=a%07b`,
    body: configMap('a'),
    status: 422,
    message: /^UpdateOptions.*fieldManager: Invalid value: "a\\ab": invalid character U\+0007 \(at position 1\)$/
  },
  {
    name: 'a JSON patch that is not an array',
    method: 'PATCH',
    path: `${configMaps}/a`,
    contentType: 'application/json-patch+json',
    body: '{}',
    status: 400,
    message: 'error decoding patch: json: cannot unmarshal object into Go value of type []handlers.jsonPatchOp'
  },
  {
    name: 'a JSON patch whose path is a number',
    method: 'PATCH',
    path: `${configMaps}/a`,
    contentType: 'application/json-patch+json',
    body: '[{"op":"remove","path":1}]',
    status: 400,
    message: 'error decoding patch: json: cannot unmarshal number into Go struct field jsonPatchOp.path of type string'
  },
  {
    name: 'a merge patch that is not an object',
    method: 'PATCH',
    path: `${configMaps}/a`,
    contentType: 'application/merge-patch+json',
    body: '[]',
    status: 400,
    message: 'error decoding patch: json: cannot unmarshal array into Go value of type map[string]interface {}'
  },
  {
    name: 'a patch that is not valid JSON',
    method: 'PATCH',
    path: `${configMaps}/a`,
    contentType: 'application/strategic-merge-patch+json',
    body: '{bad',
    status: 400,
    message: "invalid character 'b' looking for beginning of object key string"
  },
  { name: 'an unknown subresource', path: `${configMaps}/a/status`, status: 404 },
  {
    name: 'a malformed label selector',
    path: `${pods}?labelSelector=a%3D%3D%3Db`,
    status: 400,
    reason: 'BadRequest',
    message: /unable to parse requirement/
  },
  {
    name: 'a field that cannot be selected',
    path: `${pods}?fieldSelector=spec.foo%3Da`,
    status: 400,
    message: 'field label not supported: spec.foo'
  },
  {
    name: 'a malformed resource version',
    path: `${pods}?resourceVersion=x`,
    status: 400,
    reason: 'BadRequest',
    message:
      'invalid resource version: resourceVersion: Invalid value: "x": strconv.ParseUint: parsing "x": invalid syntax'
  },
  {
    name: 'a future resource version',
    path: `${pods}?resourceVersion=99999999&resourceVersionMatch=Exact`,
    status: 504,
    reason: 'Timeout',
    message: /^Timeout: Too large resource version: 99999999, current: \d+$/,
    details: {
      causes: [{ reason: 'ResourceVersionTooLarge', message: 'Too large resource version' }],
      retryAfterSeconds: 1
    }
  },
  {
    name: 'resourceVersionMatch without a resource version',
    path: `${pods}?resourceVersionMatch=Exact`,
    status: 422,
    message: /resourceVersionMatch is forbidden unless resourceVersion is provided/
  },
  {
    name: 'resourceVersionMatch=Exact with resource version 0',
    path: `${pods}?resourceVersionMatch=Exact&resourceVersion=0`,
    status: 422,
    message: /forbidden for resourceVersion "0"/
  },
  {
    name: 'a malformed timeout',
    path: `${pods}?timeout=3d`,
    status: 400,
    message: 'invalid timeout specified in the request URL - time: invalid duration "3d"'
  },
  {
    name: 'a timeout without a unit',
    path: `${pods}?timeout=30`,
    status: 400,
    message: /time: missing unit in duration "30"/
  },
  {
    name: 'a malformed timeout on /version',
    path: '/version?timeout=soon',
    status: 400,
    message: /time: invalid duration "soon"/
  },
  {
    name: 'the deprecated export parameter',
    path: `${pods}/a?export=true`,
    status: 400,
    message: /the export parameter, deprecated since v1.14/
  },
  {
    name: 'a field manager name that is too long in bytes but not in characters',
    method: 'POST',
    path: `${configMaps}?fieldManager=${'é'.repeat(65)}`,
    body: configMap('a'),
    status: 422,
    message: /^CreateOptions.meta.k8s.io "" is invalid: fieldManager: Too long: may not be more than 128 bytes$/
  },
  {
    name: 'a field manager name with a newline',
    method: 'PUT',
    path: `${configMaps}/a?fieldManager=a%0Ab`,
    body: configMap('a'),
    status: 422,
    message: /fieldManager: Invalid value: "a\\nb": invalid character U\+000A \(at position 1\)/
  },
  {
    name: 'force=true on a merge patch',
    method: 'PATCH',
    path: `${configMaps}/a?force=true`,
    contentType: 'application/merge-patch+json',
    body: {},
    status: 422,
    message: /force: Forbidden: may not be specified for non-apply patch/
  },
  {
    name: 'too many query parameters',
    path: `${pods}?${'a=b&'.repeat(300)}`,
    status: 400,
    message: /more than 256 parameters/
  },
  ...[
    ['xyz', "invalid character 'Ç' looking for beginning of value"],
    ['eyJ2', 'unexpected end of JSON input'],
    ['ab.c', 'illegal base64 data at input byte 2'],
    ['abcde', 'illegal base64 data at input byte 4']
  ].map(([token, detail]) => ({
    name: `a malformed continue token: ${token}`,
    path: `${pods}?limit=1&continue=${token}`,
    status: 400,
    message: `invalid continue token: continue key is not valid: ${detail}`
  })),
  {
    name: 'a request from an unknown actor',
    path: configMaps,
    from: 'nobody/stranger',
    status: 403,
    reason: 'Forbidden'
  },
  {
    name: 'a request that the scheduler is not authorized to make',
    method: 'DELETE',
    path: '/api/v1/nodes/a',
    from: 'control-0/scheduler',
    status: 403,
    reason: 'Forbidden',
    message:
      'nodes "a" is forbidden: User "system:kube-scheduler" cannot delete resource "nodes" in API group "" at the cluster scope'
  },
  {
    name: 'a request that a kubelet is not authorized to make',
    method: 'POST',
    path: deployments,
    body: deployment('a'),
    from: 'worker-1/kubelet',
    status: 403,
    message:
      'deployments.apps is forbidden: User "system:node:worker-1" cannot create resource "deployments" in API group "apps" in the namespace "default"'
  },
  {
    name: 'deleting a protected namespace',
    method: 'DELETE',
    path: '/api/v1/namespaces/default',
    status: 403,
    message: 'namespaces "default" is forbidden: this namespace may not be deleted'
  },
  {
    name: 'an unknown propagation policy',
    method: 'DELETE',
    path: `${configMaps}/a?propagationPolicy=Never`,
    status: 422,
    message:
      /propagationPolicy: Unsupported value: "Never": supported values: "Foreground", "Background", "Orphan", "nil"/
  },
  {
    name: 'both propagationPolicy and orphanDependents',
    method: 'DELETE',
    path: configMaps,
    body: { propagationPolicy: 'Orphan', orphanDependents: true },
    status: 422,
    message: /propagationPolicy: Invalid value: "Orphan": orphanDependents and deletionPropagation cannot be both set/
  },
  {
    name: 'a delete option of the wrong type',
    method: 'DELETE',
    path: `${configMaps}/a`,
    body: { dryRun: 'All' },
    status: 400,
    message: /cannot unmarshal string into Go struct field DeleteOptions.dryRun of type \[\]string/
  },
  {
    name: 'an unknown dryRun value',
    method: 'DELETE',
    path: `${configMaps}/a?dryRun=Some`,
    status: 422,
    message: 'DeleteOptions.meta.k8s.io "" is invalid: dryRun: Unsupported value: ["Some"]: supported values: "All"'
  },
  {
    name: 'deleting a collection with sendInitialEvents',
    method: 'DELETE',
    path: `${configMaps}?sendInitialEvents=true`,
    status: 422,
    message: /sendInitialEvents is forbidden for list/
  },
  {
    name: 'a malformed limit',
    method: 'DELETE',
    path: `${configMaps}?limit=all`,
    status: 400,
    message: /parsing "all": invalid syntax/
  },
  {
    name: 'an unknown priority class',
    method: 'POST',
    path: pods,
    body: pod('a', { priorityClassName: 'vip' }),
    status: 403,
    message: 'pods "a" is forbidden: no PriorityClass with name vip was found'
  },
  {
    name: 'a cluster IP outside the service range',
    method: 'POST',
    path: services,
    body: service('a', { clusterIP: '1.2.3.4' }),
    status: 422,
    message: /failed to allocate IP 1.2.3.4: the provided network does not match the current range/
  },
  {
    name: 'a node port outside the range',
    method: 'POST',
    path: services,
    body: service('a', { type: 'NodePort', ports: [{ port: 80, nodePort: 80 }] }),
    status: 422,
    message: /provided port is not in the valid range. The range of valid ports is 30000-32767/
  },
  {
    name: 'binding a missing pod',
    method: 'POST',
    path: `${pods}/none/binding`,
    body: { metadata: { name: 'none' }, target: { name: 'n' } },
    status: 404,
    message: 'pods "none" not found'
  },
  {
    name: 'a subresource that this server does not serve',
    method: 'POST',
    path: '/api/v1/namespaces/default/serviceaccounts/default/token',
    body: {},
    status: 503,
    message: /token is not served by this server/
  },
  {
    name: 'an exec request sent as an actor message',
    method: 'POST',
    path: `${pods}/any/exec?command=date`,
    status: 400,
    message: /^pods\/exec is a connection: ask for it over HTTPS/
  },
  {
    name: 'an oversized body',
    method: 'POST',
    path: configMaps,
    body: 'x'.repeat((3 << 20) + 1),
    status: 413,
    reason: 'RequestEntityTooLarge'
  }
]

t.test('invalid requests are rejected with the expected status, reason and message', async t => {
  for (const { name, status, reason, message, details, method = 'GET', path, body, contentType, from } of rows) {
    const request = {
      method,
      path,
      ...(contentType === undefined ? {} : { contentType }),
      ...(body === undefined ? {} : { body })
    }
    const response = await cluster.request(request, from)
    t.equal(response.status, status, `${name}: ${response.status} ${response.body.message}`)
    t.hasStrict(response.body, { kind: 'Status', status: 'Failure', code: status }, name)
    if (reason !== undefined) t.equal(response.body.reason, reason, name)
    if (message !== undefined) t.match(response.body.message, message, name)
    if (details !== undefined) t.hasStrict(response.body.details, details, name)
  }
})

t.test('irrelevant and redundant query parameters are ignored, as in upstream', async t => {
  // This option is behind a feature gate that is disabled.
  const unsafeDeleteOption = 'ignoreStoreReadErrorWithClusterBreakingPotential'
  const rows: readonly (readonly [method: 'GET' | 'POST' | 'DELETE', path: string, status: number, kind: string])[] = [
    ['GET', '/api/v1/namespaces/default?watch=1&timeoutSeconds=x&limit=x&dryRun=All', 200, 'Namespace'],
    [
      'GET',
      '/api/v1/namespaces?allowWatchBookmarks=1&timeoutSeconds=5&gracePeriodSeconds=x&fieldManager=%0A',
      200,
      'NamespaceList'
    ],
    ['GET', '/api/v1/namespaces?export=0&timeout=1m30s&includeObject=None&unheard=of', 200, 'NamespaceList'],
    ['POST', `${configMaps}?dryRun=All&limit=x&export=1&force=1`, 201, 'ConfigMap'],
    ['DELETE', `${configMaps}/none?${unsafeDeleteOption}=true&dryRun=All`, 404, 'Status']
  ]
  for (const [method, path, status, kind] of rows) {
    const response = await cluster.request({ method, path, ...(method === 'POST' ? { body: configMap('a') } : {}) })
    t.strictSame([response.status, response.body.kind], [status, kind], `${path}: ${response.body.message}`)
  }
})

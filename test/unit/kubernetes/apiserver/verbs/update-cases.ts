// Lists writes whose result is easy to get wrong, each with the result that upstream gives.
// `npm run compare -- --only updates` checks them against upstream.

import { valueAt } from '../../../../compare/fields/schema-fields.js'
import { collectionOf, kindByPlural } from '../../../../compare/scenario-context.js'
import { configMap, deployment, pod, service } from '../sample-objects-and-paths.js'

/** An HTTP method or a patch type, a body, and an optional suffix for the object's path. */
type Write = readonly [how: string, body: unknown, suffix?: string]
/** `expected` holds the status code of the last write, and values from its response keyed by field path. */
type UpdateCase = readonly [title: string, plural: string, writes: readonly Write[], expected: Record<string, unknown>]

const post = (body: unknown): Write => ['POST', body]
const merge = (body: unknown, suffix = ''): Write => ['merge-patch+json', body, suffix]
const strategic = (body: unknown, suffix = ''): Write => ['strategic-merge-patch+json', body, suffix]
const apply = (manager: string, body: object, suffix = ''): Write => [
  'apply-patch+yaml',
  body,
  `${suffix}?fieldManager=${manager}`
]

const createDeployment = post(deployment('x'))
const container = (overrides: object) => ({ containers: [{ name: 'c', image: 'nginx', ...overrides }] })
const patchPodTemplate = (spec: object) => strategic({ spec: { template: { spec } } })
const memory = (amount: string) => container({ resources: { limits: { memory: amount } } })
const withEnv = {
  apiVersion: 'v1',
  kind: 'PodTemplate',
  metadata: { name: 'x' },
  template: { spec: container({ env: [{ name: 'A', value: '' }] }) }
}
const named = (overrides: object = {}) => ({ metadata: { name: 'x' }, ...overrides })
const applyScale = (spec: object) =>
  apply('one', named({ apiVersion: 'autoscaling/v1', kind: 'Scale', spec }), '/scale')
const createLoadBalancer = post(service('x', { type: 'LoadBalancer', ports: [{ port: 80, nodePort: 30_020 }] }))
const autoscaler = (spec: object) =>
  named({ spec: { maxReplicas: 2, scaleTargetRef: { apiVersion: 'apps/v1', kind: 'A', name: 'a' }, ...spec } })
const event = named({
  eventTime: '2001-01-01T00:00:00.000000Z',
  regarding: { namespace: 'a' },
  type: 'Normal',
  action: 'a',
  reason: 'a'
})
const entry = {
  manager: 'old',
  operation: 'Apply',
  apiVersion: 'v1',
  fieldsType: 'FieldsV1',
  fieldsV1: { 'f:immutable': {} }
}
const generation = (value: number) => ({ 'metadata.generation': value })
const firstManagerFields = 'metadata.managedFields.0.fieldsV1'
const ephemeralContainerFields = 'metadata.managedFields.1.fieldsV1.f:spec.f:ephemeralContainers.k:{"name":"e"}'

// biome-ignore format: a row for each case
export const updateCases: readonly UpdateCase[] = [
  ['adding an empty struct bumps the generation', 'deployments', [createDeployment, patchPodTemplate({ affinity: {} })], generation(2)],
  ['adding an empty map or list does not bump the generation', 'deployments', [createDeployment, patchPodTemplate({ nodeSelector: {}, volumes: [] })], generation(1)],
  ['setting a non-pointer struct to null does not bump the generation', 'deployments', [createDeployment, patchPodTemplate(container({ resources: null }))], generation(1)],
  ['an equal quantity in another notation does not bump the generation', 'deployments', [createDeployment, patchPodTemplate(memory('1Ki')), patchPodTemplate(memory('1024'))], generation(2)],
  ['adding an empty selector bumps the generation', 'poddisruptionbudgets', [post(named()), merge({ spec: { selector: {} } })], generation(2)],
  ['adding an empty struct to a pod spec is rejected', 'pods', [post(pod('x')), merge({ spec: { affinity: {} } })], { status: 422 }],
  ['a pod update may write an equal quantity in another notation', 'pods', [post(pod('x', memory('1Ki'))), strategic({ spec: memory('1024') })], generation(1)],
  ['two managers that apply the same empty string conflict', 'podtemplates', [apply('a', withEnv), apply('b', withEnv)], { status: 409 }],
  ['two managers that apply the same empty map conflict', 'configmaps', ['a', 'b'].map(manager => apply(manager, configMap('x', { data: {} }))), { status: 409 }],
  ['an apply to the resize subresource owns every field that it sends', 'pods', [post(pod('x')), apply('a', { ...pod('x'), status: { reason: 'a' } }, '/resize')], { [`${firstManagerFields}.f:status`]: { 'f:reason': {} } }],
  ['a field that a feature gate drops is still listed in managedFields', 'pods', [post(pod('x', { hostnameOverride: 'a' }))], { 'spec.hostnameOverride': undefined, [`${firstManagerFields}.f:spec.f:hostnameOverride`]: {} }],
  ['a new object keeps the managedFields of the request', 'configmaps', [post({ metadata: { name: 'x', managedFields: [entry] } })], { 'metadata.managedFields': [entry] }],
  ['a PUT with a stale uid does not create the object', 'endpoints', [['PUT', { metadata: { name: 'x', uid: 'gone' } }]], { status: 409 }],
  ['half a surrogate pair is replaced', 'configmaps', [post(named({ data: { a: '\ud800 \\ud800 😀 \udc00' } }))], { status: 201, 'data.a': '\ufffd \\ud800 😀 \ufffd' }],
  ['a merge patch drops nulls in list items', 'podtemplates', [post(withEnv), merge({ template: { spec: container({ resources: { limits: { cpu: null } } }) } })], { 'template.spec.containers.0.resources': {} }],
  ['an empty list comes back as null', 'roles', [post(named({ rules: [] }))], { rules: null }],
  ['ephemeralcontainers ignores labels', 'pods', [post(pod('x')), merge({ metadata: { labels: { a: 'a' } } }, '/ephemeralcontainers')], { status: 200, 'metadata.labels': undefined }],
  ['an empty list in a new list item is not listed in managedFields', 'pods', [post(pod('x')), merge({ spec: { ephemeralContainers: [{ name: 'e', image: 'a', restartPolicyRules: [] }] } }, '/ephemeralcontainers')], { [`${ephemeralContainerFields}.f:image`]: {}, [`${ephemeralContainerFields}.f:restartPolicyRules`]: undefined }],
  ['a status update cannot clear observedGeneration', 'pods', [post(pod('x')), ...[1, null].map(value => merge({ status: { observedGeneration: value } }, '/status'))], { 'status.observedGeneration': 1 }],
  ['a status update rejects unqualified finalizer names', 'pods', [post(pod('x')), merge({ metadata: { finalizers: ['a'] } }, '/status')], { status: 422 }],
  ['a status update cannot clear collisionCount', 'deployments', [createDeployment, ...[0, null].map(value => merge({ status: { collisionCount: value } }, '/status'))], { status: 422 }],
  ['a status update keeps the template generation annotation', 'daemonsets', [post({ ...deployment('x'), kind: 'DaemonSet' }), merge({ metadata: { annotations: null } }, '/status')], { 'metadata.annotations': { 'deprecated.daemonset.template.generation': '1' } }],
  ['the overhead of a RuntimeClass is not rounded', 'runtimeclasses', [post(named({ handler: 'a', overhead: { podFixed: { cpu: '100u' } } }))], { 'overhead.podFixed.cpu': '100u' }],
  ['a manager that applies an empty Scale spec still owns the replicas', 'deployments', [createDeployment, merge({ spec: { replicas: 2 } }), applyScale({ replicas: 2 }), applyScale({}), merge({})], { 'metadata.managedFields.0.manager': 'one' }],
  ['a Scale with invalid metadata is rejected', 'deployments', [createDeployment, merge({ metadata: { labels: { '-': '' } } }, '/scale')], { status: 422 }],
  ['a port keeps its node port as long as its name is unchanged', 'services', [createLoadBalancer, merge({ spec: { ports: [{ port: 81 }] } })], { 'spec.ports.0.nodePort': 30_020 }],
  ['a node port is kept when allocateLoadBalancerNodePorts is turned off', 'services', [createLoadBalancer, merge({ spec: { allocateLoadBalancerNodePorts: false } })], { 'spec.ports.0.nodePort': 30_020 }],
  ['podCIDR defaults to the first of podCIDRs', 'nodes', [post(named({ spec: { podCIDRs: ['192.0.2.0/24'] } }))], { 'spec.podCIDR': '192.0.2.0/24' }],
  ['an empty list of policies gets no default', 'autoscaling/v2/horizontalpodautoscalers', [post(autoscaler({ behavior: { scaleUp: { policies: [] } } }))], { status: 422 }],
  ['the default CPU target is listed in managedFields', 'autoscaling/v1/horizontalpodautoscalers', [post(autoscaler({}))], { [`${firstManagerFields}.f:spec.f:targetCPUUtilizationPercentage`]: {} }],
  ['the note of an event is immutable', 'events.k8s.io/v1/events', [post({ ...event, reportingController: 'a', reportingInstance: 'a' }), merge({ note: 'b' })], { status: 422 }]
]

interface ApiResponse {
  readonly status: number
  readonly body: any
}

type Send = (method: string, path: string, body?: unknown, contentType?: string) => Promise<ApiResponse>

/** Performs the writes of a case, and returns the actual value from the last response for each expected path. */
export async function runUpdateCase(
  [, plural, writes, expected]: UpdateCase,
  namespace: string,
  send: Send
): Promise<Record<string, unknown>> {
  const collection = plural.includes('/')
    ? `/apis/${plural.replace(/\w+$/, `namespaces/${namespace}/$&`)}`
    : collectionOf(kindByPlural(plural), namespace)
  let last: ApiResponse = { status: 0, body: {} }
  for (const [methodOrPatchType, body, suffix = ''] of writes) {
    if (last.status >= 300) throw new Error(`an earlier write failed: ${last.body.message}`)
    const path = methodOrPatchType === 'POST' ? collection : `${collection}/x${suffix}`
    last = await (methodOrPatchType.includes('+')
      ? send('PATCH', path, body, `application/${methodOrPatchType}`)
      : send(methodOrPatchType, path, body, 'application/json'))
  }
  await send('DELETE', `${collection}/x`)
  return Object.fromEntries(
    Object.keys(expected).map(path => [path, path === 'status' ? last.status : valueAt(last.body, path.split('.'))])
  )
}

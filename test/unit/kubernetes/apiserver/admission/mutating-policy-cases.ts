// Lists how MutatingAdmissionPolicies change one Deployment on a real kube-apiserver 1.34. Each case has a path in the
// result and its expected value. A case without a path has the expected error message instead.

export const deployment = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'web', labels: { app: 'web' } },
  spec: {
    replicas: 1,
    selector: { matchLabels: { app: 'web' } },
    template: {
      metadata: { labels: { app: 'web' } },
      spec: { containers: [{ name: 'c', image: 'nginx', env: [{ name: 'A', value: '1' }] }] }
    }
  }
}

const apply = (expression: string) => ({
  mutations: [{ patchType: 'ApplyConfiguration', applyConfiguration: { expression } }]
})
const patch = (expression: string) => ({ mutations: [{ patchType: 'JSONPatch', jsonPatch: { expression } }] })
const containers = 'Object.spec.template.spec.containers'
const inPodSpec = (fields: string) =>
  `Object{spec: Object.spec{template: Object.spec.template{spec: Object.spec.template.spec{${fields}}}}}`

export interface MutationCase {
  readonly name: string
  readonly spec: object
  readonly resultPath?: string
  readonly expectedResult: unknown
}

export const mutationCases: readonly MutationCase[] = [
  {
    name: 'an apply configuration sets a field',
    spec: apply('Object{spec: Object.spec{replicas: object.spec.replicas + 2}}'),
    resultPath: 'spec.replicas',
    expectedResult: 3
  },
  {
    name: 'labels',
    spec: apply('Object{metadata: Object.metadata{labels: Object.metadata.labels{team: "red"}}}'),
    resultPath: 'metadata.labels',
    expectedResult: { app: 'web', team: 'red' }
  },
  {
    name: 'containers are merged by name',
    spec: apply(
      inPodSpec(`containers: [${containers}{name: "c", image: "httpd"}, ${containers}{name: "d", image: "busybox"}]`)
    ),
    resultPath: 'spec.template.spec.containers',
    expectedResult: [
      { name: 'c', image: 'httpd', env: [{ name: 'A', value: '1' }] },
      { name: 'd', image: 'busybox' }
    ]
  },
  {
    name: 'an atomic list cannot be mutated',
    spec: apply(inPodSpec(`containers: [${containers}{name: "c", args: ["x"]}]`)),
    expectedResult: 'may not mutate atomic'
  },
  {
    name: 'an unknown field is rejected',
    spec: apply('Object{spec: Object.spec{replicaz: 1}}'),
    expectedResult: 'field not declared in schema'
  },
  {
    name: 'a wrong type name is rejected',
    spec: apply('Object{spec: Object.status{replicas: 1}}'),
    expectedResult: 'type mismatch: unexpected type name'
  },
  {
    name: 'an evaluation error rejects the request',
    spec: apply('Object{spec: Object.spec{replicas: object.spec.nothing}}'),
    expectedResult: 'no such key: nothing'
  },
  {
    name: 'an evaluation error is ignored with failurePolicy Ignore',
    spec: { failurePolicy: 'Ignore', ...apply('Object{spec: Object.spec{replicas: object.spec.nothing}}') },
    resultPath: 'spec.replicas',
    expectedResult: 1
  },
  {
    name: 'a JSON patch adds a label',
    spec: patch('[JSONPatch{op: "add", path: "/metadata/labels/" + jsonpatch.escapeKey("a/b"), value: "c"}]'),
    resultPath: 'metadata.labels',
    expectedResult: { app: 'web', 'a/b': 'c' }
  },
  {
    name: 'a JSON patch adds an object',
    spec: patch(
      `[JSONPatch{op: "add", path: "/spec/template/spec/containers/-", value: ${containers}{name: "e", image: "i"}}]`
    ),
    resultPath: 'spec.template.spec.containers.1',
    expectedResult: { name: 'e', image: 'i' }
  },
  {
    name: 'an empty conditional patch changes nothing',
    spec: patch('object.spec.replicas > 5 ? [JSONPatch{op: "remove", path: "/spec"}] : []'),
    resultPath: 'spec.replicas',
    expectedResult: 1
  },
  {
    name: 'a failed test operation skips the patch',
    spec: patch(
      '[JSONPatch{op: "test", path: "/spec/replicas", value: 7}, JSONPatch{op: "remove", path: "/spec/replicas"}]'
    ),
    resultPath: 'spec.replicas',
    expectedResult: 1
  },
  {
    name: 'removing a missing field is rejected',
    spec: patch('[JSONPatch{op: "remove", path: "/spec/nothing"}]'),
    expectedResult: 'JSON Patch: '
  },
  {
    name: 'variables are evaluated again for each mutation',
    spec: {
      variables: [{ name: 'more', expression: 'object.spec.replicas + 1' }],
      mutations: [1, 2].flatMap(() => apply('Object{spec: Object.spec{replicas: variables.more}}').mutations)
    },
    resultPath: 'spec.replicas',
    expectedResult: 3
  },
  {
    name: 'a false match condition skips the policy',
    spec: {
      matchConditions: [{ name: 'c', expression: 'object.metadata.name == "no"' }],
      ...apply('Object{spec: Object.spec{replicas: 9}}')
    },
    resultPath: 'spec.replicas',
    expectedResult: 1
  }
]

/** These policies are rejected on creation. */
export const invalidPolicyCases: readonly { readonly spec: object; readonly expectedError: string }[] = [
  { spec: {}, expectedError: 'spec.mutations: Required value: mutations must contain at least one item' },
  { spec: apply('1'), expectedError: 'must evaluate to Object' },
  { spec: apply('Objekt{}'), expectedError: "undeclared reference to 'Objekt'" },
  { spec: patch('Object{}'), expectedError: 'must evaluate to list(JSONPatch)' },
  {
    spec: patch('[JSONPatch{op: 1}]'),
    expectedError: "expected type of field 'op' is 'string' but provided type is 'int'"
  },
  {
    spec: patch('[JSONPatch{nothing: 1}]'),
    expectedError: "expected type of field 'nothing' is '' but provided type is 'int'"
  },
  {
    spec: { mutations: [{ patchType: 'Magic' }] },
    expectedError: 'supported values: "ApplyConfiguration", "JSONPatch"'
  },
  { spec: { mutations: [{ patchType: 'JSONPatch' }] }, expectedError: 'must be specified when patchType is JSONPatch' },
  { spec: { ...apply('Object{}'), reinvocationPolicy: '' }, expectedError: 'spec.reinvocationPolicy' }
]

export const policyOf = (name: string, spec: object): object => ({
  apiVersion: 'admissionregistration.k8s.io/v1beta1',
  kind: 'MutatingAdmissionPolicy',
  metadata: { name },
  spec: {
    reinvocationPolicy: 'Never',
    matchConstraints: {
      resourceRules: [
        { apiGroups: ['apps'], apiVersions: ['v1'], operations: ['CREATE', 'UPDATE'], resources: ['deployments'] }
      ]
    },
    ...spec
  }
})

export const bindingOf = (name: string): object => ({
  apiVersion: 'admissionregistration.k8s.io/v1beta1',
  kind: 'MutatingAdmissionPolicyBinding',
  metadata: { name },
  spec: { policyName: name }
})

// Aggregator types: the structs of kube-aggregator's API (pkg/apis/apiregistration/v1), which no executable that we read contains. In the form
// in which the others are read.

import type { GoField, GoStruct, GoType } from './go-types.js'

const own = 'k8s.io/kube-aggregator/pkg/apis/apiregistration/v1'
const meta = 'k8s.io/apimachinery/pkg/apis/meta/v1'

const scalar = (kind: 'bool' | 'int32' | 'string' | 'uint8', text: string = kind): GoType => ({ kind, text })
const struct = (name: string, from = own): GoType => ({ kind: 'struct', text: `v1.${name}`, struct: `${from}.${name}` })
const pointer = (elem: GoType): GoType => ({ kind: 'pointer', text: `*${elem.text}`, elem })
const slice = (elem: GoType): GoType => ({ kind: 'slice', text: `[]${elem.text}`, elem })

/** `number`: the field's in protobuf. */
const always = (json: string, number: number, type: GoType): GoField => ({
  json,
  omitEmpty: false,
  type,
  tags: { protobuf: `bytes,${number}` }
})
const given = (json: string, number: number, type: GoType, tags: GoField['tags'] = {}): GoField => ({
  json,
  omitEmpty: true,
  type,
  tags: { protobuf: `bytes,${number}`, ...tags }
})
const typeMeta: GoField = { json: '', omitEmpty: false, type: struct('TypeMeta', meta), tags: {} }

const structs: Readonly<Record<string, readonly GoField[]>> = {
  APIService: [
    typeMeta,
    given('metadata', 1, struct('ObjectMeta', meta)),
    given('spec', 2, struct('APIServiceSpec')),
    given('status', 3, struct('APIServiceStatus'))
  ],
  APIServiceCondition: [
    always('type', 1, scalar('string', 'v1.APIServiceConditionType')),
    always('status', 2, scalar('string', 'v1.ConditionStatus')),
    given('lastTransitionTime', 3, struct('Time', meta)),
    given('reason', 4, scalar('string')),
    given('message', 5, scalar('string'))
  ],
  APIServiceList: [typeMeta, given('metadata', 1, struct('ListMeta', meta)), always('items', 2, slice(struct('APIService')))],
  APIServiceSpec: [
    given('service', 1, pointer(struct('ServiceReference'))),
    given('group', 2, scalar('string')),
    given('version', 3, scalar('string')),
    given('insecureSkipTLSVerify', 4, scalar('bool')),
    given('caBundle', 5, slice(scalar('uint8'))),
    always('groupPriorityMinimum', 7, scalar('int32')),
    always('versionPriority', 8, scalar('int32'))
  ],
  APIServiceStatus: [given('conditions', 1, slice(struct('APIServiceCondition')), { patchStrategy: 'merge', patchMergeKey: 'type' })],
  ServiceReference: [
    given('namespace', 1, scalar('string')),
    given('name', 2, scalar('string')),
    given('port', 3, pointer(scalar('int32')))
  ]
}

export const aggregatorTypes: ReadonlyMap<string, GoStruct> = new Map(
  Object.entries(structs).map(([name, fields]) => [`${own}.${name}`, { name, package: own, fields }])
)

// Lists the kinds whose fields are compared, and the objects that their samples refer to.

import { apiVersionOf, type Kind } from '../../../lib/kubernetes/kinds/index.js'
import type { Schema } from '../../../lib/kubernetes/object/index.js'
import { collectionOf } from '../scenario-context.js'
import { kinds } from '../version.js'
import type { Path } from './schema-fields.js'

export interface Subject {
  readonly apiVersion: string
  readonly kind: string
  readonly schema: Schema
  readonly namespace: string
  readonly collection: string
  /** The subresources that take the whole object. '' is the object itself. */
  readonly subresources: readonly string[]
  /** If the subject is a Scale, this is the kind whose `scale` subresource it is written through. */
  readonly parent?: Subject
}

const text = { type: 'string' } as const
const part = { type: 'object', properties: { text, defaulted: { ...text, default: 'default' } } }
const keyed = { type: 'object', required: ['name'], properties: { name: text, text } }
const widgetPart = {
  type: 'object',
  properties: {
    text,
    part,
    replicas: { type: 'integer' },
    flag: { type: 'boolean' },
    nullable: { ...text, nullable: true },
    nullablePart: { ...part, nullable: true },
    atomicPart: { ...part, 'x-kubernetes-map-type': 'atomic' },
    map: { type: 'object', additionalProperties: text },
    list: { type: 'array', items: { type: 'object', properties: { text, nullable: { ...text, nullable: true } } } },
    set: { type: 'array', items: text, 'x-kubernetes-list-type': 'set' },
    keyed: { type: 'array', items: keyed, 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['name'] },
    free: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true }
  }
}
const widgetSchema = { type: 'object', properties: { spec: widgetPart, status: widgetPart } }
const widgetNames = { kind: 'Widget', plural: 'widgets' }
const widgetGroup = 'fields.example.com'
const widgetKind = {
  ...widgetNames,
  group: widgetGroup,
  version: 'v1',
  namespaced: true,
  subresources: ['status', 'scale'].map(name => ({ name, verbs: ['update'] }))
} as unknown as Kind

/** Objects that must exist before the samples, with their collections. */
export const fixtures: readonly (readonly [string, object])[] = [
  ['/apis/scheduling.k8s.io/v1/priorityclasses', { metadata: { name: 'a' }, value: 1 }],
  [
    '/apis/node.k8s.io/v1/runtimeclasses',
    { metadata: { name: 'a' }, handler: 'a', overhead: { podFixed: { memory: '1Ki' } } }
  ],
  [
    '/apis/apiextensions.k8s.io/v1/customresourcedefinitions',
    {
      metadata: { name: `widgets.${widgetGroup}` },
      spec: {
        group: widgetGroup,
        scope: 'Namespaced',
        names: widgetNames,
        versions: [
          {
            name: 'v1',
            served: true,
            storage: true,
            schema: { openAPIV3Schema: widgetSchema },
            subresources: {
              status: {},
              scale: { specReplicasPath: '.spec.replicas', statusReplicasPath: '.status.replicas' }
            }
          }
        ]
      }
    }
  ]
]

function subjectsOf(kind: Kind, schema: Schema): Subject[] {
  const namespace = `fields-${kind.plural}`
  const writable = kind.subresources
    .filter(({ name, verbs }) => verbs.includes('update') && name !== 'proxy')
    .map(({ name }) => name)
  const subresources = ['', ...writable.filter(name => name !== 'scale')]
  const subject = {
    apiVersion: apiVersionOf(kind),
    kind: kind.kind,
    schema,
    namespace,
    collection: collectionOf(kind, namespace),
    subresources
  }
  const scale = {
    apiVersion: 'autoscaling/v1',
    kind: 'Scale',
    schema: { ref: 'io.k8s.api.autoscaling.v1.Scale' },
    subresources: ['scale']
  }
  return writable.includes('scale') ? [subject, { ...subject, ...scale, parent: subject }] : [subject]
}

const metadata = { ref: 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta' }

/** Every built-in kind that can be updated, a custom kind, and the Scale of each that has one. */
export const subjects: readonly Subject[] = [
  ...kinds.filter(({ verbs }) => verbs.includes('update')).flatMap(kind => subjectsOf(kind, { ref: kind.schemaName })),
  ...subjectsOf(widgetKind, {
    required: ['spec'],
    properties: {
      apiVersion: text,
      kind: text,
      metadata,
      status: widgetPart,
      spec: { ...widgetPart, required: ['replicas'] }
    }
  } as Schema)
]

/** Returns the subresource that is meant for writing a field. */
export function primarySubresourceOf({ kind, subresources }: Subject, [outer, inner]: Path): string {
  if (outer === 'status' && subresources.includes('status')) return 'status'
  if (kind === 'Pod' && inner === 'ephemeralContainers') return 'ephemeralcontainers'
  return subresources[0] as string
}

/** A controller inside the API server writes the status of these kinds. */
export const isReconciled = ({ kind }: Subject): boolean =>
  ['APIService', 'CustomResourceDefinition', 'FlowSchema'].includes(kind)

/** Sets a sample's `apiVersion` and `kind`, and a name that is derived from `number`. */
export function withIdentity({ apiVersion, kind, namespace }: Subject, sample: any, number: number): any {
  const group = `g${number}.example.com`
  const groupBasedName = { APIService: `v1.${group}`, CustomResourceDefinition: `as.${group}` }[kind]
  const name =
    kind === 'IPAddress'
      ? `198.${18 + (number >> 16)}.${(number >> 8) & 255}.${number & 255}`
      : (groupBasedName ?? `o${number}`)
  const objectMeta = { ...sample.metadata, name, ...(sample.metadata?.namespace && { namespace }) }
  return {
    ...sample,
    apiVersion,
    kind,
    metadata: objectMeta,
    ...(groupBasedName && { spec: { ...sample.spec, group } })
  }
}

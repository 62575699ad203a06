// The objects that users create, and the patches that they apply, as JSON.

import type { Resource } from '../../../../kubernetes/client/index.js'
import { apiVersionOf, type OwnerReference } from '../../../../kubernetes/object/index.js'
import type { ApiState } from '../../../checkers/index.js'
import { counterField, markAnnotation } from '../../../checkers/index.js'

export const images = ['nginx:1.27', 'nginx:1.28', 'nginx:1.29']
/**
 * Objects move between two values of this label, so that a watch that selects one value sees objects enter and leave.
 */
export const tierLabel = 'chaos/tier'
export const tiers = ['front', 'back']

export interface NamespacedName {
  readonly name: string
  readonly namespace?: string
}

const tolerations = ['not-ready', 'unreachable'].map(taint => ({
  key: `node.kubernetes.io/${taint}`,
  operator: 'Exists',
  effect: 'NoExecute',
  tolerationSeconds: 5
}))

/** Completes the object and adds an annotation that identifies the write that sends it. */
export function withWriteMark(resource: Resource, target: NamespacedName, object: object, mark: string): object {
  const { metadata = {} } = object as { metadata?: object }
  const annotations = { [markAnnotation]: mark }
  return {
    ...object,
    apiVersion: apiVersionOf(resource),
    kind: resource.kind,
    metadata: { ...metadata, ...target, annotations }
  }
}

export function patchWithWriteMark(patch: object, mark: string): object {
  const { metadata = {} } = patch as { metadata?: object }
  return { ...patch, metadata: { ...metadata, annotations: { [markAnnotation]: mark } } }
}

export const counterOf = (count: number): object => ({ data: { [counterField]: String(count) } })

/**
 * Returns the counter incremented by one. The uid and resource version make the update conditional on the version that
 * was read.
 */
export const incrementedCounterOf = ({ uid, revision, tally }: ApiState): object => ({
  ...counterOf((tally ?? 0) + 1),
  metadata: { uid, resourceVersion: String(revision) }
})

export const serviceOf = (app: string): object => ({ spec: { selector: { app }, ports: [{ port: 80 }] } })

export const podTemplateOf = (app: string, image: string) => ({
  metadata: { labels: { app } },
  spec: {
    tolerations,
    terminationGracePeriodSeconds: 1,
    containers: [{ name: 'web', image, ports: [{ containerPort: 80 }] }]
  }
})

export const deploymentOf = (app: string, replicas: number, image: string): object => ({
  metadata: { labels: { app } },
  spec: { replicas, selector: { matchLabels: { app } }, template: podTemplateOf(app, image) }
})

/**
 * Overrides that make an owner reference invalid. The last three name a kind or version that is not served, so the
 * garbage collector cannot tell whether the owner exists.
 */
export const invalidReferenceFields: readonly Partial<OwnerReference>[] = [
  { name: 'nobody' },
  { uid: 'of-nobody' },
  { kind: 'Secret' },
  { kind: 'Nothing' },
  { apiVersion: 'v2' },
  { apiVersion: 'chaos.kabuki.dev/v1' }
]

export const ownedBy = (references: readonly OwnerReference[]): object => ({
  metadata: { ownerReferences: references }
})

/** Returns an owner reference to a ConfigMap. */
export const ownerReferenceTo = ({ key, uid }: ApiState, overrides: Partial<OwnerReference> = {}): OwnerReference => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  name: key.slice(key.lastIndexOf('/') + 1),
  uid,
  ...overrides
})

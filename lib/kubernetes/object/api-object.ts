// The types that all Kubernetes objects share, in their JSON form.
//
// Timestamps are RFC 3339 strings, and quantities are strings. An unset field is absent, never undefined or null,
// because the schema walk removes nulls as Go's decoder does. The types are mutable, and each function that passes an
// object on documents who may mutate it. An object from a cache is frozen and must be cloned first.

export type Json = null | boolean | number | string | Json[] | { [name: string]: Json }

export interface ApiObject {
  apiVersion: string
  kind: string
  metadata: ObjectMeta
}

export interface ObjectMeta {
  name?: string
  generateName?: string
  namespace?: string
  selfLink?: string
  uid?: string
  resourceVersion?: string
  generation?: number
  creationTimestamp?: string
  deletionTimestamp?: string
  deletionGracePeriodSeconds?: number
  labels?: Record<string, string>
  annotations?: Record<string, string>
  ownerReferences?: OwnerReference[]
  finalizers?: string[]
  managedFields?: ManagedFieldsEntry[]
}

export interface OwnerReference {
  apiVersion: string
  kind: string
  name: string
  uid: string
  controller?: boolean
  blockOwnerDeletion?: boolean
}

export interface ManagedFieldsEntry {
  manager?: string
  operation?: 'Apply' | 'Update'
  apiVersion?: string
  time?: string
  fieldsType?: 'FieldsV1'
  fieldsV1?: FieldsV1
  subresource?: string
}

/**
 * A set of field paths. `f:name` is a field, `k:{…}` is a list item identified by its keys, `v:…` is a set item, and
 * `.` is the item itself.
 */
export interface FieldsV1 {
  [path: string]: FieldsV1
}

export interface ListMeta {
  resourceVersion?: string
  continue?: string
  remainingItemCount?: number
  selfLink?: string
}

export interface ApiList<T extends ApiObject = ApiObject> {
  apiVersion: string
  kind: string
  metadata: ListMeta
  items: T[]
}

export interface LabelSelector {
  matchLabels?: Record<string, string>
  matchExpressions?: LabelSelectorRequirement[]
}

export interface LabelSelectorRequirement {
  key: string
  operator: string // One of In, NotIn, Exists and DoesNotExist.
  values?: string[]
}

/**
 * Covers metav1.Condition and the older condition types, which lack observedGeneration and have their own probe times.
 */
export interface Condition {
  type: string
  status: string // One of True, False and Unknown.
  observedGeneration?: number
  lastTransitionTime?: string
  lastUpdateTime?: string
  lastHeartbeatTime?: string
  lastProbeTime?: string
  reason?: string
  message?: string
}

export interface ObjectReference {
  apiVersion?: string
  kind?: string
  namespace?: string
  name?: string
  uid?: string
  resourceVersion?: string
  fieldPath?: string
}

export interface LocalObjectReference {
  name?: string
}

export interface DeleteOptions {
  apiVersion?: string
  kind?: string
  gracePeriodSeconds?: number
  preconditions?: { uid?: string; resourceVersion?: string }
  ignoreStoreReadErrorWithClusterBreakingPotential?: boolean
  orphanDependents?: boolean
  propagationPolicy?: string // One of Orphan, Background and Foreground.
  dryRun?: string[]
}

export type IntOrString = number | string

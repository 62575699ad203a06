// Defines the Namespace kind. The finalizers in its spec keep a deleted namespace until all objects in it have been
// removed.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  type Condition,
  column,
  labelName,
  nameColumn,
  qualifiedNameErrors
} from '../../object/index.js'
import { defineKind, keepStatus, statusSubresource } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'

export interface Namespace extends ApiObject {
  spec?: { finalizers?: string[] }
  status?: { conditions?: Condition[]; phase?: string } // Active, Terminating
}

export const namespaceKind: Kind<Namespace> = defineKind<Namespace>({
  ...names.namespaces,
  verbs: ['create', 'delete', 'get', 'list', 'patch', 'update', 'watch'],
  subresources: [
    { name: 'finalize', kind: 'Namespace', verbs: ['update'], part: { prepare: keepStatus } },
    statusSubresource('Namespace')
  ],
  returnsDeletedObject: true,
  // The namespace controller deletes the contents first, and then removes its finalizer.
  termination: {
    markTerminating: namespace => {
      namespace.status = { ...namespace.status, phase: 'Terminating' }
    },
    blocksDeletion: ({ spec }) => (spec?.finalizers ?? []).length > 0
  },
  validateName: labelName,
  defaults: namespace => {
    namespace.spec ??= {}
    namespace.status ??= {}
    namespace.status.phase ||= 'Active'
    const name = namespace.metadata.name
    if (name !== undefined && name !== '') {
      namespace.metadata.labels = { ...namespace.metadata.labels, 'kubernetes.io/metadata.name': name }
    }
  },
  prepareForCreate: namespace => {
    namespace.status = { phase: 'Active' }
    const finalizers = namespace.spec?.finalizers ?? []
    namespace.spec = {
      ...namespace.spec,
      finalizers: finalizers.includes('kubernetes') ? finalizers : [...finalizers, 'kubernetes']
    }
    const name = namespace.metadata.name ?? ''
    namespace.metadata.labels = { ...namespace.metadata.labels, 'kubernetes.io/metadata.name': name }
  },
  prepareForUpdate: (namespace, old) => {
    namespace.spec = { ...namespace.spec }
    if (old.spec?.finalizers === undefined) delete namespace.spec.finalizers
    else namespace.spec.finalizers = old.spec.finalizers
    namespace.status = old.status ?? {}
  },
  validate: namespace => {
    const validator = new FieldValidator('spec')
    // Upstream's error path does not include the index of the finalizer.
    validator.within('finalizers', namespace.spec?.finalizers, (_validator, names) => {
      for (const name of names) checkFinalizer(validator, name)
    })
    return validator.errors
  },
  validateStatusUpdate: (namespace, old) => {
    const validator = new FieldValidator('status')
    const phase = namespace.status?.phase ?? ''
    const isTerminating = old.metadata.deletionTimestamp !== undefined
    if (!isTerminating && phase !== 'Active')
      validator.invalid('phase', phase, "may only be 'Active' if `deletionTimestamp` is empty")
    if (isTerminating && phase !== 'Terminating') {
      validator.invalid('phase', phase, "may only be 'Terminating' if `deletionTimestamp` is not empty")
    }
    return validator.errors
  },
  selectableFields: ['status.phase'],
  fields: namespace => ({ 'status.phase': namespace.status?.phase ?? '' }),
  columns: [nameColumn, column('Status', 'The status of the namespace'), ageColumn],
  cells: (namespace, nowMs) => [
    namespace.metadata.name ?? '',
    namespace.status?.phase ?? '',
    age(namespace.metadata.creationTimestamp, nowMs)
  ]
})

/** The names that upstream's `IsStandardFinalizerName` accepts. */
const standardFinalizers = ['kubernetes', 'orphan', 'foregroundDeletion']

function checkFinalizer(validator: FieldValidator, finalizer: string): void {
  validator.match('', finalizer, qualifiedNameErrors)
  if (finalizer.includes('/') || standardFinalizers.includes(finalizer)) return
  validator.invalid('', finalizer, 'name is neither a standard finalizer name nor is it fully qualified')
}

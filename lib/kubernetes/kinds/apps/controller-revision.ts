// Defines the ControllerRevision kind, which is a numbered snapshot of state that a controller can roll back to.

import { names } from '../../names/index.js'
import { type ApiObject, age, ageColumn, column, controllerOf, type Json, nameColumn } from '../../object/index.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { validateImmutable } from '../validation.js'

export interface ControllerRevision extends ApiObject {
  data?: { [name: string]: Json }
  revision: number
}

export const controllerRevisionKind: Kind<ControllerRevision> = defineKind<ControllerRevision>({
  ...names.controllerRevisions,
  defaults: revision => {
    revision.revision ??= 0
  },
  validate: revision => {
    const validator = new FieldValidator()
    validator.nonNegative('revision', revision.revision)
    return validator.errors
  },
  validateNew: ({ data }) => {
    const validator = new FieldValidator()
    if (data === undefined || data === null) validator.required('data', 'data is mandatory')
    else if (typeof data !== 'object' || Array.isArray(data))
      validator.required('data', 'data must be a valid JSON object')
    return validator.errors
  },
  validateUpdate: (revision, old) => validateImmutable('data', revision.data, old.data),
  columns: [
    nameColumn,
    column('Controller', 'Whose state it is.'),
    column('Revision', 'The number of the state.', 'string'),
    ageColumn
  ],
  cells: (revision, nowMs) => [
    revision.metadata.name ?? '',
    formatController(revision),
    revision.revision,
    age(revision.metadata.creationTimestamp, nowMs)
  ]
})

function formatController(revision: ControllerRevision): string {
  const owner = controllerOf(revision)
  if (owner === undefined) return '<none>'
  const group = owner.apiVersion.includes('/') ? `.${owner.apiVersion.split('/')[0]}` : ''
  return `${owner.kind.toLowerCase()}${group}/${owner.name}`
}

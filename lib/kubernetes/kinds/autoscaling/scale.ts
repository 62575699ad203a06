// Defines autoscaling/v1 Scale, which is a view of the replica count of any scalable object. It is not stored.

import { type ApiObject, age, ageColumn, column, nameColumn, type TableSource } from '../../object/index.js'

export interface Scale extends ApiObject {
  spec?: { replicas?: number }
  status?: { replicas: number; selector?: string }
}

export const scaleTable: TableSource<Scale> = {
  columns: [
    nameColumn,
    column('Desired', 'How many replicas there should be.', 'integer'),
    column('Available', 'How many there are.', 'integer'),
    ageColumn
  ],
  cells: ({ metadata, spec, status }, nowMs) => [
    metadata.name ?? '',
    spec?.replicas ?? 0,
    status?.replicas ?? 0,
    age(metadata.creationTimestamp, nowMs)
  ]
}

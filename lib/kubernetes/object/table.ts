// The meta.k8s.io/v1 Table format, which `kubectl get` requests and prints.
//
// The server chooses the columns. kubectl prints those with priority 0 by default, and the others with `-o wide`.

import type { ApiObject, ListMeta, ObjectMeta } from './api-object.js'

export type TableCell = string | number | boolean | null

export interface TableColumn {
  readonly name: string
  readonly type: 'string' | 'integer' | 'number' | 'boolean' | 'date'
  readonly format: string // This is `name` for the column that identifies the row.
  readonly description: string
  readonly priority: number // A column with priority 0 is always printed. Priority 1 requires -o wide.
}

export interface TableRow {
  cells: TableCell[]
  object?: ApiObject | PartialObjectMetadata
}

/** Both versions have the same fields. */
export type MetaVersion = 'meta.k8s.io/v1' | 'meta.k8s.io/v1beta1'

export interface Table {
  kind: 'Table'
  apiVersion: MetaVersion
  metadata: ListMeta
  columnDefinitions: readonly TableColumn[]
  rows: TableRow[]
}

export interface PartialObjectMetadata {
  kind: 'PartialObjectMetadata'
  apiVersion: MetaVersion
  metadata: ObjectMeta
}

export type IncludeObject = 'None' | 'Metadata' | 'Object'

/** The columns and cells that a kind provides for its table. */
export interface TableSource<T extends ApiObject = ApiObject> {
  readonly columns: readonly TableColumn[]
  cells(object: T, nowMs: number): TableCell[]
}

/** Builds a table with one row per object, in order. As in upstream, `rows` is present even if it is empty. */
export function table<T extends ApiObject>(
  source: TableSource<T>,
  objects: readonly T[],
  metadata: ListMeta,
  include: IncludeObject,
  nowMs: number,
  apiVersion: MetaVersion = 'meta.k8s.io/v1'
): Table {
  return {
    kind: 'Table',
    apiVersion,
    metadata,
    columnDefinitions: source.columns,
    rows: objects.map(object => tableRow(source, object, include, nowMs, apiVersion))
  }
}

export function tableRow<T extends ApiObject>(
  source: TableSource<T>,
  object: T,
  include: IncludeObject,
  nowMs: number,
  apiVersion: MetaVersion
): TableRow {
  const cells = source.cells(object, nowMs)
  switch (include) {
    case 'None':
      return { cells }
    case 'Metadata':
      return { cells, object: partialMetadata(object, apiVersion) }
    case 'Object':
      return { cells, object }
  }
}

export const partialMetadata = (object: ApiObject, apiVersion: MetaVersion): PartialObjectMetadata => ({
  kind: 'PartialObjectMetadata',
  apiVersion,
  metadata: object.metadata
})

type ColumnType = TableColumn['type']

export const column = (name: string, description: string, type: ColumnType = 'string'): TableColumn => ({
  name,
  type,
  format: '',
  description,
  priority: 0
})

/** Returns a column that is printed only with -o wide. */
export const wideColumn = (name: string, description: string, type: ColumnType = 'string'): TableColumn => ({
  ...column(name, description, type),
  priority: 1
})

export const nameColumn: TableColumn = {
  ...column('Name', 'The name of the object, unique within its namespace.'),
  format: 'name'
}
export const ageColumn: TableColumn = column('Age', 'The time since the object was created.')
/** The default column for kinds that have no printer of their own in upstream. */
export const createdColumn: TableColumn = column('Created At', 'When the object was created.', 'date')

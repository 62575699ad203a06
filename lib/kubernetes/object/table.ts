// Table: meta.k8s.io/v1 Table, what `kubectl get` asks for and prints.
//
// The server decides the columns; kubectl prints those of priority 0, and the others with `-o wide`.

import type { ApiObject, ListMeta, ObjectMeta } from './api-object.js'

export type TableCell = string | number | boolean | null

export interface TableColumn {
  readonly name: string
  readonly type: 'string' | 'integer' | 'number' | 'boolean' | 'date'
  readonly format: string // `name` for the column that names the row.
  readonly description: string
  readonly priority: number // 0 always, 1 with -o wide.
}

export interface TableRow {
  cells: TableCell[]
  object?: ApiObject | PartialObjectMetadata
}

/** Both have the same fields. */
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

/** What a table needs of a kind. */
export interface TableSource<T extends ApiObject = ApiObject> {
  readonly columns: readonly TableColumn[]
  cells(object: T, nowMs: number): TableCell[]
}

/** Rows in the order given. Upstream leaves `rows` empty, never absent. */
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

/** Printed with -o wide only. */
export const wideColumn = (name: string, description: string, type: ColumnType = 'string'): TableColumn => ({
  ...column(name, description, type),
  priority: 1
})

export const nameColumn: TableColumn = { ...column('Name', 'The name of the object, unique within its namespace.'), format: 'name' }
export const ageColumn: TableColumn = column('Age', 'The time since the object was created.')
/** For kinds that have no printer of their own upstream. */
export const createdColumn: TableColumn = column('Created At', 'When the object was created.', 'date')

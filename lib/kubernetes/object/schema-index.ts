// A schema index records where a model has fields of a certain category, such as maps or quantities. Those fields are
// called marked.
//
// A walk that follows an index skips every subtree that cannot contain a marked field, so it is cheap enough to run on
// each write.

import type { Schema, Schemas } from './schema.js'

/** A list shares its index with its items. */
export interface SchemaIndex<Mark> {
  /** This is defined if the field belongs to the indexed category. */
  readonly mark: Mark | undefined
  readonly fields: ReadonlyMap<string, SchemaIndex<Mark>>
  /** The index of a map's values. */
  readonly values: SchemaIndex<Mark> | undefined
}

/**
 * Returns a field's mark, or undefined if it is not in the category. `declaration` names the model and field, as in
 * `io.k8s.api.core.v1.Volume.image`.
 */
type MarkOf<Mark> = (schema: Schema, declaration: string) => Mark | undefined
type Fields<Mark> = SchemaIndex<Mark>['fields']

const noFields: Fields<never> = new Map()

/**
 * Returns a function that builds and caches the index of a model. The index is undefined if the model has no marked
 * field.
 */
export function schemaIndexer<Mark>(
  markOf: MarkOf<Mark>
): (schemas: Schemas, model: string) => SchemaIndex<Mark> | undefined {
  const models = new WeakMap<Schema, SchemaIndex<Mark> | undefined>()

  function indexModel(schemas: Schemas, model: string): SchemaIndex<Mark> | undefined {
    const schema = schemas.get(model)
    if (schema === undefined || models.has(schema)) return schema && models.get(schema)
    const fields = new Map<string, SchemaIndex<Mark>>()
    models.set(schema, { mark: undefined, fields, values: undefined }) // A model may contain itself.
    for (const [name, field] of Object.entries(schema.properties ?? {})) {
      const index = indexField(schemas, field, `${model}.${name}`)
      if (index !== undefined) fields.set(name, index)
    }
    if (![...fields.values()].some(index => reachesMark(index, fields))) models.set(schema, undefined)
    return models.get(schema)
  }

  function indexField(schemas: Schemas, field: Schema, declaration: string): SchemaIndex<Mark> | undefined {
    const schema = field.items ?? field
    const mark = markOf(schema, declaration)
    const fields = schema.ref === undefined ? undefined : indexModel(schemas, schema.ref)?.fields
    const values = schema.additionalProperties && indexField(schemas, schema.additionalProperties, '')
    return (mark ?? fields ?? values) === undefined ? undefined : { mark, fields: fields ?? noFields, values }
  }

  return indexModel
}

/** Returns whether an index reaches a mark without recursing into the model that contains it. */
const reachesMark = <Mark>({ mark, fields, values }: SchemaIndex<Mark>, enclosingFields: Fields<Mark>): boolean =>
  mark !== undefined || (values === undefined ? fields !== enclosingFields : reachesMark(values, enclosingFields))

export const indexAt = <Mark>(index: SchemaIndex<Mark>, name: string): SchemaIndex<Mark> | undefined =>
  index.values ?? index.fields.get(name)

/** Calls `visit` with each marked field that the value has. `visit` may delete the field. */
export function visitMarked<Mark>(
  value: unknown,
  index: SchemaIndex<Mark>,
  visit: (mark: Mark, holder: Record<string, unknown>, name: string) => void
): void {
  if (Array.isArray(value)) for (const item of value) visitMarked(item, index, visit)
  else if (typeof value === 'object') {
    const holder = value as Record<string, unknown>
    for (const name in holder) {
      const inner = indexAt(index, name)
      if (inner === undefined || holder[name] === undefined) continue
      if (inner.mark !== undefined) visit(inner.mark, holder, name)
      visitMarked(holder[name], inner, visit)
    }
  }
}

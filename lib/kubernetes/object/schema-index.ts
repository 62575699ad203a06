// Schema index: where the fields of one sort stand in a model, such as its maps or its quantities.
//
// A walk along an index skips every part of an object that cannot hold such a field, so it is cheap enough for each write.

import type { Schema, Schemas } from './schema.js'

/** The items of a list have the index of the list. */
export interface SchemaIndex<Mark> {
  /** It is defined if this field is of the sort. */
  readonly mark: Mark | undefined
  readonly fields: ReadonlyMap<string, SchemaIndex<Mark>>
  /** The index of a map's values. */
  readonly values: SchemaIndex<Mark> | undefined
}

/** Returns undefined for a field of another sort. `declaration` is a model and its field: `io.k8s.api.core.v1.Volume.image`. */
type MarkOf<Mark> = (schema: Schema, declaration: string) => Mark | undefined
type Fields<Mark> = SchemaIndex<Mark>['fields']

const noFields: Fields<never> = new Map()

/** Returns a function that indexes a model at its first use. That returns undefined if the model has no field of the sort. */
export function schemaIndexer<Mark>(markOf: MarkOf<Mark>): (schemas: Schemas, model: string) => SchemaIndex<Mark> | undefined {
  const models = new WeakMap<Schema, SchemaIndex<Mark> | undefined>()

  function ofModel(schemas: Schemas, model: string): SchemaIndex<Mark> | undefined {
    const schema = schemas.get(model)
    if (schema === undefined || models.has(schema)) return schema && models.get(schema)
    const fields = new Map<string, SchemaIndex<Mark>>()
    models.set(schema, { mark: undefined, fields, values: undefined }) // A model may contain itself.
    for (const [name, field] of Object.entries(schema.properties ?? {})) {
      const index = ofField(schemas, field, `${model}.${name}`)
      if (index !== undefined) fields.set(name, index)
    }
    if (![...fields.values()].some(index => leadsElsewhere(index, fields))) models.set(schema, undefined)
    return models.get(schema)
  }

  function ofField(schemas: Schemas, field: Schema, declaration: string): SchemaIndex<Mark> | undefined {
    const schema = field.items ?? field
    const mark = markOf(schema, declaration)
    const fields = schema.ref === undefined ? undefined : ofModel(schemas, schema.ref)?.fields
    const values = schema.additionalProperties && ofField(schemas, schema.additionalProperties, '')
    return (mark ?? fields ?? values) === undefined ? undefined : { mark, fields: fields ?? noFields, values }
  }

  return ofModel
}

/** Whether an index leads to a mark other than through the model that it is in. */
const leadsElsewhere = <Mark>({ mark, fields, values }: SchemaIndex<Mark>, own: Fields<Mark>): boolean =>
  mark !== undefined || (values === undefined ? fields !== own : leadsElsewhere(values, own))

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

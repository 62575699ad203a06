// Scales a sample and expands its volumes. Operators need several writes for these updates, so many of their bugs show
// only there.

import { type ApiObject, isMap } from '../../../../kubernetes/object/index.js'
import { childOf, childSchemaOf, type FieldPath, type FieldSchema, withValue } from './schema.js'

interface Leaf {
  readonly path: FieldPath
  readonly value: unknown
  readonly schema: FieldSchema
}

const countPattern = /^(replicas|replicaCount|members|instances|nodes|size|clusterSize)$/
const volumePattern = /\.(storage|(storage|volume)Size)$|(storage|persistence|volume).*\.(size|capacity)$/i

const isCount = (path: FieldPath): boolean =>
  countPattern.test(String(path.at(-1))) && !volumePattern.test(path.join('.'))

/** Returns the scalar fields that the sample or a default sets. */
function leavesOf(value: unknown, schema: FieldSchema, path: FieldPath): Leaf[] {
  if (Array.isArray(value)) return value.flatMap((item, index) => leavesOf(item, schema.items ?? {}, [...path, index]))
  if (!isMap(value)) return value === undefined ? [] : [{ path, value, schema }]
  return Object.keys({ ...value, ...schema.properties }).flatMap(name => {
    const child = childSchemaOf(schema, name) ?? {}
    return leavesOf(childOf(value, name) ?? child.default, child, [...path, name])
  })
}

function mapSpec(sample: ApiObject, schema: FieldSchema, edit: (leaf: Leaf) => unknown): ApiObject {
  const specSchema = childSchemaOf(schema, 'spec') ?? {}
  const defaultAt = (path: FieldPath): unknown => path.reduce(childSchemaOf, schema)?.default ?? {}
  return leavesOf(childOf(sample, 'spec') ?? specSchema.default ?? {}, specSchema, ['spec']).reduce((object, leaf) => {
    const value = edit(leaf)
    return value === undefined ? object : withValue(object, leaf.path, value, defaultAt)
  }, sample)
}

/** Doubles the size of each volume. */
export const expandVolumes = (sample: ApiObject, schema: FieldSchema): ApiObject =>
  mapSpec(sample, schema, ({ path, value }) => {
    const [, size, unit] = /^(\d+(?:\.\d+)?)([MGT]i?)$/.exec(String(value)) ?? []
    return size !== undefined && volumePattern.test(path.join('.')) ? `${2 * Number(size)}${unit}` : undefined
  })

/** Changes each replica count as far as its schema allows. A count of 0 stays, because it turns a component off. */
export const scaleBy = (sample: ApiObject, schema: FieldSchema, count: number): ApiObject =>
  mapSpec(
    sample,
    schema,
    ({ path, value, schema: { minimum = 1, maximum = Number.POSITIVE_INFINITY, enum: choices } }) =>
      typeof value === 'number' && value > 0 && choices === undefined && isCount(path)
        ? Math.min(maximum, Math.max(1, minimum, value + count))
        : undefined
  )

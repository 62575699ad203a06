// Builds the request that changes one field, for each update and patch method.

import { isMap, type Schema } from '../../../lib/kubernetes/object/index.js'
import type { Request } from '../api-server-client.js'
import { childOf, type Path, valueAt, withValue } from './schema-fields.js'

/** `apply` sends the whole sample, and `apply-field` sends only the field and the keys that lead to it. */
export const methods = ['update', 'json-patch', 'merge-patch', 'strategic-merge-patch', 'apply', 'apply-field'] as const
export type Method = (typeof methods)[number]

export interface FieldChange {
  readonly schema: Schema
  readonly path: Path
  /** Undefined removes the field. */
  readonly value: unknown
  readonly sample: any
  /** The object as the server has it now. */
  readonly current: any
}

export function requestFor(method: Method, change: FieldChange): Omit<Request, 'path'> {
  if (method === 'update') return { method: 'PUT', body: desiredObject(change) }
  const type = method.startsWith('apply') ? 'apply-patch+yaml' : `${method}+json`
  return { method: 'PATCH', body: patches[method](change), headers: { 'content-type': `application/${type}` } }
}

const desiredObject = ({ current, path, value, sample }: FieldChange) => withValue(current, path, value, sample)

/** Shortens the path to the first segment that the object lacks, because a patch must add that whole subtree. */
function reachable({ current, path }: FieldChange): Path {
  const missing = path.findIndex((_, index) => (valueAt(current, path.slice(0, index + 1)) ?? null) === null)
  return missing < 0 ? path : path.slice(0, missing + 1)
}

const patches = {
  'json-patch'(change: FieldChange) {
    const path = reachable(change)
    const value = path.length === change.path.length ? change.value : valueAt(desiredObject(change), path)
    const op = value === undefined ? 'remove' : valueAt(change.current, path) === undefined ? 'add' : 'replace'
    return [{ op, path: `/${path.join('/')}`, value }]
  },
  'merge-patch': (change: FieldChange) =>
    branchOf(desiredObject(change), change.schema, reachable(change), null, () => undefined),
  'strategic-merge-patch': (change: FieldChange) =>
    branchOf(desiredObject(change), change.schema, reachable(change), null, ({ patchMergeKey: key }) =>
      key === undefined ? key : [key]
    ),
  apply: ({ sample, path, value }: FieldChange) => withValue(sample, path, value),
  'apply-field'({ sample, path, value, schema }: FieldChange) {
    const { apiVersion, kind, metadata } = sample
    const branch = branchOf(withValue(sample, path, value), schema, path, undefined, list => list.listMapKeys)
    return { apiVersion, kind, ...branch, metadata: { name: metadata.name, ...branch.metadata } }
  }
}

/** Keeps only the values along the path. A list without keys is kept whole, and a missing field becomes `absent`. */
function branchOf(
  value: any,
  schema: Schema,
  path: Path,
  absent: unknown,
  keysOf: (list: Schema) => readonly string[] | undefined
): any {
  const [step, ...rest] = path
  if (step === undefined) return value === undefined ? absent : value
  const keys = keysOf(schema)
  if (Array.isArray(value) && (keys === undefined || !isMap(value[0]))) return value
  const branch = branchOf(value[step], childOf(schema, step), rest, absent, keysOf)
  return Array.isArray(value)
    ? [{ ...Object.fromEntries((keys ?? []).map(key => [key, value[0][key]])), ...branch }]
    : { [step]: branch }
}

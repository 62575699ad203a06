// Shrinks two versions of an object by removing fields, without changing the difference between the versions.

import { type ApiObject, deepEqual, isMap } from '../../../../kubernetes/object/index.js'
import { childOf, childSchemaOf, type FieldPath, type FieldSchema, withValue } from './schema.js'

export type VersionPair = readonly [first: ApiObject, second: ApiObject]

/**
 * Returns the paths of the optional fields and list items that are equal in both versions, largest first. The first
 * item of a list is never removed.
 */
export function findRemovablePaths([first, second]: VersionPair, schema: FieldSchema | undefined): FieldPath[] {
  const removals: { readonly path: FieldPath; readonly size: number }[] = []
  const walk = (a: unknown, b: unknown, path: FieldPath, fieldSchema: FieldSchema | undefined): void => {
    const segments: FieldPath = Array.isArray(a) ? [...a.keys()] : isMap(a) ? Object.keys(a) : []
    for (const segment of segments) {
      const [inA, inB] = [childOf(a, segment), childOf(b, segment)]
      if (inB === undefined || (path.length === 0 && ['apiVersion', 'kind', 'metadata'].includes(segment as string)))
        continue
      const isNeeded =
        path.length === 0 ||
        segment === 0 ||
        segment === 'name' ||
        segment === 'image' ||
        fieldSchema?.required?.includes(segment as string)
      if (!isNeeded && deepEqual(inA, inB))
        removals.push({ path: [...path, segment], size: JSON.stringify(inA).length })
      else walk(inA, inB, [...path, segment], childSchemaOf(fieldSchema, segment))
    }
  }
  walk(first, second, [], schema)
  return removals.sort((a, b) => b.size - a.size).map(({ path }) => path)
}

export function removePaths(versions: VersionPair, removals: readonly FieldPath[]): VersionPair {
  // Remove list items from last to first, because a removal shifts the indexes of later items.
  const index = (path: FieldPath): number => (typeof path.at(-1) === 'number' ? (path.at(-1) as number) : 0)
  const ordered = removals.toSorted((a, b) => b.length - a.length || index(b) - index(a))
  const removeFrom = (object: ApiObject): ApiObject =>
    ordered.reduce((rest, path) => withValue(rest, path, undefined), object)
  return [removeFrom(versions[0]), removeFrom(versions[1])]
}

/** Splits an update into updates that each change one field. A list counts as one field. */
export function splitByField([first, second]: VersionPair): VersionPair[] {
  const walk = (a: unknown, b: unknown, path: FieldPath): VersionPair[] => {
    if (isMap(a) && isMap(b))
      return Object.keys({ ...a, ...b }).flatMap(name => walk(childOf(a, name), childOf(b, name), [...path, name]))
    return deepEqual(a, b) ? [] : [[first, withValue(first, path, b)]]
  }
  return walk(first, second, [])
}

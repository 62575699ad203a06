// Shrinks two versions of an object by removing fields, without changing the difference between the versions.

import { type ApiObject, deepEqual, isMap } from '../../../kubernetes/object/index.js'
import { childOf, type FieldSchema, type Path, schemaOf, withValue } from './schema.js'

export type Versions = readonly [first: ApiObject, second: ApiObject]

/**
 * Returns the paths of the optional fields and list items that are equal in both versions, largest first. The first
 * item of a list is never removed.
 */
export function cutsOf([first, second]: Versions, schema: FieldSchema | undefined): Path[] {
  const cuts: { readonly path: Path; readonly size: number }[] = []
  const walk = (a: unknown, b: unknown, path: Path, its: FieldSchema | undefined): void => {
    const parts: Path = Array.isArray(a) ? [...a.keys()] : isMap(a) ? Object.keys(a) : []
    for (const part of parts) {
      const [inA, inB] = [childOf(a, part), childOf(b, part)]
      if (inB === undefined || (path.length === 0 && ['apiVersion', 'kind', 'metadata'].includes(part as string))) continue
      const isNeeded = path.length === 0 || part === 0 || part === 'name' || part === 'image' || its?.required?.includes(part as string)
      if (!isNeeded && deepEqual(inA, inB)) cuts.push({ path: [...path, part], size: JSON.stringify(inA).length })
      else walk(inA, inB, [...path, part], schemaOf(its, part))
    }
  }
  walk(first, second, [], schema)
  return cuts.sort((a, b) => b.size - a.size).map(({ path }) => path)
}

export function withoutCuts(versions: Versions, cuts: readonly Path[]): Versions {
  // Remove list items from last to first, because a removal shifts the indexes of later items.
  const index = (path: Path): number => (typeof path.at(-1) === 'number' ? (path.at(-1) as number) : 0)
  const ordered = cuts.toSorted((a, b) => b.length - a.length || index(b) - index(a))
  const cut = (object: ApiObject): ApiObject => ordered.reduce((rest, path) => withValue(rest, path, undefined), object)
  return [cut(versions[0]), cut(versions[1])]
}

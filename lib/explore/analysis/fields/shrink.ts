// Lists what can be cut from two versions of an object without touching the difference between them.

import { type ApiObject, deepEqual, isMap } from '../../../kubernetes/object/index.js'
import { childOf, type FieldSchema, type Path, schemaOf, withValue } from './schema.js'

export type Versions = readonly [first: ApiObject, second: ApiObject]

/** Returns the optional fields and further list items that both versions have alike, largest first. */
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
  // Removing an item shifts those behind it, so the last goes first.
  const index = (path: Path): number => (typeof path.at(-1) === 'number' ? (path.at(-1) as number) : 0)
  const ordered = cuts.toSorted((a, b) => b.length - a.length || index(b) - index(a))
  const cut = (object: ApiObject): ApiObject => ordered.reduce((rest, path) => withValue(rest, path, undefined), object)
  return [cut(versions[0]), cut(versions[1])]
}

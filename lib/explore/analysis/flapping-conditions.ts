// Detects a condition that flips without end. Polling the state misses it if one of its values lasts only a moment.

import { type ApiObject, isMap } from '../../kubernetes/object/index.js'
import { addToMultimap } from '../../runtime/std/index.js'
import { NameNormalizer, noNamePatterns } from './name-normalizer.js'
import { containsPattern } from './normalized-run.js'
import type { RunPhase } from './recorded-run.js'

/** An operator that flips a condition in each periodic reconcile is slower than this. */
const flipsMin = 40
const windowMs = 20_000

/** Describes the first such condition that the user does not ignore, with its message while it is false. */
export function describeFlapping(
  { changes, requests }: Pick<RunPhase, 'changes' | 'requests'>,
  ignore: readonly string[] = []
): string | undefined {
  const times = new Map(requests.map(({ revision, atMs }) => [revision, atMs]))
  const flips = new Map<string, { readonly status: unknown; readonly atMs: number }[]>()
  for (const { object, revision } of changes) {
    const atMs = times.get(revision)
    const { conditions } = (object as { status?: { conditions?: unknown } }).status ?? {}
    if (atMs === undefined || !Array.isArray(conditions)) continue
    for (const { type, status, message } of conditions.filter(isMap)) {
      const key = `${object.metadata.uid} ${type}`
      if (flips.get(key)?.at(-1)?.status === status) continue
      addToMultimap(flips, key, { status, atMs })
      const first = flips.get(key)?.at(-flipsMin)
      if (first !== undefined && atMs - first.atMs <= windowMs && status !== 'True' && !isIgnored(object, type, ignore))
        return `The condition ${type} of ${object.kind} ${object.metadata.name} keeps flipping${message ? `: ${message}` : '.'}`
    }
  }
  return undefined
}

function isIgnored(object: ApiObject, type: unknown, ignore: readonly string[]): boolean {
  const field = `${new NameNormalizer([object], noNamePatterns).key(object)} .status.conditions[${type}].status`
  return ignore.some(pattern => containsPattern(field, pattern))
}

// Computes how often each check fails in each variant. Runs without a verdict are left out.

import type { StudyReport, VariantReport } from './report/index.js'

export interface FailureRates {
  /** The name of a check can contain a varied value, so it can have several. */
  readonly names: readonly string[]
  readonly rows: readonly { readonly variant: VariantReport; readonly failed: number; readonly judged: number }[]
}

const lineOf = (name: string): string | undefined => /^line \d+:/.exec(name)?.[0]

/** Returns the checks that have failed in some run, in the order of their lines. */
export function failureRatesOf({ variants, sides }: StudyReport): FailureRates[] {
  // A line identifies a check across the variants, unless it has several, or the variants come from two files.
  const sharedLines = new Set<string>()
  for (const { failures } of variants) {
    const lines = new Set<string>()
    for (const line of failures.flatMap(({ name }) => lineOf(name) ?? []))
      (lines.has(line) ? sharedLines : lines).add(line)
  }
  const namesByCheck = new Map<string, Set<string>>()
  for (const { name } of variants.flatMap(({ failures }) => failures)) {
    const line = lineOf(name)
    if (line === undefined) continue
    const check = sides !== undefined || sharedLines.has(line) ? name : line
    namesByCheck.getOrInsertComputed(check, () => new Set()).add(name)
  }
  const judgedSeeds = variants.map(
    ({ seeds, results }) => new Set(seeds.filter((_, index) => results[index] !== 'error'))
  )
  const lineNumberOf = (check: string): number => Number.parseInt(check.slice('line '.length), 10)
  return [...namesByCheck]
    .sort(([a], [b]) => lineNumberOf(a) - lineNumberOf(b))
    .map(([, names]) => ({
      names: [...names],
      rows: variants.map((variant, index) => {
        const judged = judgedSeeds[index] as Set<number>
        const seeds = variant.failures.flatMap(failure => (names.has(failure.name) ? failure.seeds : []))
        return { variant, failed: new Set(seeds.filter(seed => judged.has(seed))).size, judged: judged.size }
      })
    }))
}

// Computes how much of an operator's own code ran, and which of its functions no run reached.

import type { GoCounters, GoFunction } from './go-coverage-files.js'

/** Generated code is left out. The figures are lower bounds, because a killed process writes no data. */
export interface Coverage {
  readonly statements: number
  /** The number of statements that ran. */
  readonly covered: number
  /** The number of processes that wrote data. */
  readonly processes: number
  /** The functions that no run reached, the largest first. */
  readonly unreached: readonly {
    readonly name: string
    readonly file: string
    readonly line: number
    readonly statements: number
  }[]
  /** The folder with the data, for `go tool covdata`. */
  readonly directory?: string
}

export interface MeasuredBinary {
  readonly functions: readonly GoFunction[]
  readonly counters: GoCounters
}

/** `go help generate` defines this line. */
const generatedLine = /^\/\/ Code generated .* DO NOT EDIT\.$/m
const generatedName =
  /(\/zz_[^/]*|[/_.]generated|\.pb(\.gw)?)\.go$|\/(generated|clientset|informers\/externalversions|listers|applyconfigurations?)\//

export const pathInModule = ({ file, module }: Pick<GoFunction, 'file' | 'module'>): string =>
  module !== '' && file.startsWith(`${module}/`) ? file.slice(module.length + 1) : file

/** The path decides only if the source is not available. */
export const isGeneratedGoFile = (path: string, source: string | undefined): boolean =>
  source === undefined ? generatedName.test(`/${path}`) : generatedLine.test(source.split(/^package /m, 1)[0] ?? '')

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0)

/** A function that several binaries contain counts once. */
export function summarizeCoverage(binaries: readonly MeasuredBinary[]): Omit<Coverage, 'processes'> {
  const merged = new Map<string, GoFunction & { readonly hasRun: readonly boolean[] }>()
  for (const { functions, counters } of binaries)
    for (const each of functions) {
      const id = `${each.file}:${each.line} ${each.name}`
      const hasRun = each.blocks.map((_, at) => Boolean(counters.get(each.key)?.[at] || merged.get(id)?.hasRun[at]))
      merged.set(id, { ...each, hasRun })
    }
  const all = [...merged.values()]
  return {
    statements: sum(all.flatMap(({ blocks }) => blocks)),
    covered: sum(all.flatMap(({ blocks, hasRun }) => blocks.filter((_, at) => hasRun[at]))),
    unreached: all
      .filter(({ blocks, hasRun }) => sum(blocks) > 0 && !hasRun.includes(true))
      .map(each => ({
        name: each.name.replace(/^\*/, ''),
        file: pathInModule(each),
        line: each.line,
        statements: sum(each.blocks)
      }))
      .sort((a, b) => b.statements - a.statements)
  }
}

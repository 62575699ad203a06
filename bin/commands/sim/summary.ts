// Formats the results of a search of built-in workloads as text.

import { countViolations } from '../../../lib/checkers/index.js'
import { shellWord } from '../../../lib/cluster/index.js'
import { linkText } from '../../../lib/dashboard/playground/index.js'
import { firstLines, formatDuration, listed } from '../../../lib/runtime/std/index.js'
import { brokenOf, type Found, isSound, type LotFound, rareText, type Shrunk, shareOf } from '../../../lib/seed-search/index.js'
import { type Case, commandOf, isFailing, type SeedAnswer, type WorkloadName, workloads } from '../../../lib/workloads/index.js'
import { table } from '../../format/table.js'

const strikesShownMax = 40
const failingShownMax = 20 // The maximum number of failing seeds listed for each workload.
const tableSeedsMin = 20 // With fewer seeds, percentages mean little.
const width = 80

/** A shrunk failing seed, and the files that describe it. */
export interface Told<Name extends string = WorkloadName, Answer = SeedAnswer> {
  readonly original: Case<Name>
  readonly shrunk: Shrunk<Name, Answer>
  readonly files: readonly string[]
}

export const ratioOf = ({ virtualMs, processorMs }: Found): string => `${(virtualMs / Math.max(1, processorMs)).toFixed(1)} : 1`

export function summary(found: Found, told: readonly Told[]): string {
  const { lots, virtualMs, tookMs } = found
  const count = lots.reduce((sum, { results, crashed }) => sum + results.length + crashed.length, 0)
  const lines = [
    `${seedsText(count)}, ${formatDuration(virtualMs)} of virtual time in ${formatDuration(tookMs)} (${ratioOf(found)} on one core)`
  ]
  for (const lot of lots) lines.push('', ...lotLines(lot))
  for (const one of told) lines.push('', ...toldLines(one))
  lines.push('', ...verdict(found, count), ...seen(found, told), `try next: ${nextOf(found, told)}`)
  return `${lines.join('\n')}\n`
}

function verdict(found: Found, count: number): string[] {
  const { lots } = found
  const failing = lots.reduce((sum, { results, crashed }) => sum + results.filter(isFailing).length + crashed.length, 0)
  const kinds = new Set(
    lots.flatMap(({ results }) => results.flatMap(({ inflicted }) => Object.keys(inflicted).filter(kind => inflicted[kind] !== 0)))
  )
  const under = kinds.size === 0 ? 'without faults' : `under ${kinds.size} kind${kinds.size === 1 ? '' : 's'} of fault`
  if (isSound(found)) return [`No guarantee was violated in ${seedsText(count)}, ${under}.`]
  if (count === 0) return ['No verdict: no seed finished.']
  if (failing === 0) return [`Failed: no guarantee was violated in ${seedsText(count)}, but coverage was too low.`]
  if (lots.every(({ results, crashed }) => crashed.length === 0 && results.every(({ violations }) => violations.length === 0)))
    return [`No verdict in ${failing} of ${seedsText(count)}, ${under}.`]
  return [`Failed: ${failing} of ${seedsText(count)} violated a guarantee, ${under}.`]
}

export const seedsText = (count: number): string => `${count} seed${count === 1 ? '' : 's'}`

function nextOf({ lots }: Found, told: readonly Told[]): string {
  if (told[0] !== undefined) return commandOf(told[0].shrunk.case)
  const workload = lots.length === 1 ? lots[0]?.lot.workload : 'all'
  const seeds = lots.flatMap(({ lot }) => lot.seeds)
  const last = seeds.reduce((most, seed) => Math.max(most, seed), 0)
  return `kabuki sim --workload ${workload} --seed ${last + 1} --seeds ${Math.max(tableSeedsMin, seeds.length)}`
}

/** Returns a playground link for the first failure, or for the seed if only one ran. */
function seen({ lots }: Found, told: readonly Told[]): string[] {
  const [lot, ...others] = lots.map(({ lot }) => lot)
  const alone = lot !== undefined && others.length === 0 && lot.seeds.length === 1 ? { ...lot, seed: lot.seeds[0] as number } : undefined
  const one = told[0]?.shrunk.case ?? alone
  const link = one && linkText({ sim: { workload: one.workload, seed: one.seed, options: one.options } })
  return link === undefined ? [] : [`see it happen: kabuki playground ${shellWord(`#${link}`)}`]
}

function lotLines({ lot, results, crashed, rare }: LotFound): string[] {
  const { workload, options } = lot
  const found = { lot, results, crashed, rare }
  const lines = results.length < tableSeedsMin ? [headOf(found), ...reached(found)] : exercised(found)
  if (results.length === 1 && results[0] !== undefined) lines.push(...detail(results[0]))
  for (const name of rare) lines.push(rareText(name))
  const failing = results.filter(isFailing)
  for (const { seed, ...result } of failing.slice(0, failingShownMax)) {
    lines.push(
      `fails: ${commandOf({ workload, seed, options })}`,
      ...firstLines(brokenOf({ seed, ...result }), 1).map(broken => `  ${broken}`)
    )
  }
  if (failing.length > failingShownMax) lines.push(`and ${failing.length - failingShownMax} more`)
  for (const { seed, error } of crashed) lines.push(`crashed: ${commandOf({ workload, seed, options })}`, indented(error))
  return lines
}

function headOf({ lot, results }: LotFound): string {
  const sum = (name: 'operations' | 'acknowledged' | 'inDoubt'): number => results.reduce((all, result) => all + result[name], 0)
  return `${lot.workload}: ${seedsText(results.length)}, ${sum('operations')} operations, ${sum('acknowledged')} writes acknowledged, ${sum('inDoubt')} in doubt`
}

function reached({ lot, results }: LotFound): string[] {
  const { events, faults } = workloads[lot.workload]
  const words = (names: readonly string[], of: (result: SeedAnswer) => Readonly<Record<string, number>>): string[] =>
    names.flatMap(name => {
      const times = results.reduce((sum, result) => sum + (of(result)[name] ?? 0), 0)
      return times === 0 ? [] : [`${name} ${times}`]
    })
  const [done, befell] = [words(events, result => result.events), words(faults, result => result.inflicted)]
  return [listed('exercised  ', done, width), listed('injected   ', befell.length === 0 ? ['nothing'] : befell, width)]
}

export function exercised(found: LotFound): string[] {
  const { lot, results } = found
  const { events, faults } = workloads[lot.workload]
  const row = (name: string, of: (result: SeedAnswer) => number | undefined): string[] => [
    name,
    `${Math.round(100 * shareOf(results, of))} %`,
    String(results.reduce((all, result) => all + (of(result) ?? 0), 0))
  ]
  return [
    headOf(found),
    table(
      ['EXERCISED', 'SEEDS', 'TIMES'],
      events.map(event => row(event, result => result.events[event]))
    ),
    table(
      ['INJECTED', 'SEEDS', 'TIMES'],
      faults.map(fault => row(fault, result => result.inflicted[fault]))
    )
  ]
}

const detail = ({ troubles, recoveredMs, traceHash }: SeedAnswer): string[] => [
  listed('faults     ', troubles.length === 0 ? ['none'] : troubles, width),
  `recovered in ${formatDuration(recoveredMs)}; trace ${traceHash}`
]

function toldLines({ original, shrunk, files }: Told): string[] {
  const { answer, runs, isDone } = shrunk
  const broken = brokenOf(answer)[0] ?? 'nothing, when the seed ran again'
  const excerpts = answer.violations.filter(({ guarantee }) => guarantee === broken).map(({ excerpt }) => excerpt)
  const shortest = excerpts.sort((a, b) => a.length - b.length)[0] ?? answer.unknown ?? ''
  return [
    `${commandOf(original)}`,
    `shrunk in ${runs} runs${isDone ? '' : ' (--shrink allows more)'}: ${sizeOf(answer)}`,
    `  ${commandOf(shrunk.case)}`,
    `violated: ${broken}${answer.violations.length > 1 ? ` (1 of ${countViolations(answer.violations)} violations)` : ''}`,
    indented(shortest),
    ...(answer.strikes.length === 0 ? [] : ['faults (numbered for --strikes):', ...strikeLines(answer)]),
    ...files.map(file => `see ${file}`)
  ]
}

const sizeOf = ({ strikes, clients, watchers, operations, virtualMs }: SeedAnswer): string =>
  `${strikes.length} faults, ${clients} clients, ${watchers} watchers, ${operations} operations, ${formatDuration(virtualMs)}`

function strikeLines({ strikes }: SeedAnswer): string[] {
  const shown = strikes.slice(0, strikesShownMax).map(({ number, atMs, kind, faults, lastsMs }) => {
    const lasts = lastsMs === Number.POSITIVE_INFINITY ? '' : ` for ${Math.round(lastsMs)} ms`
    return `    ${number}: ${kind} at ${Math.round(atMs)} ms${lasts}: ${faults.slice(0, 4).map(brief).join('; ')}${faults.length > 4 ? `; and ${faults.length - 4} more` : ''}`
  })
  return strikes.length > strikesShownMax ? [...shown, `    and ${strikes.length - strikesShownMax} more`] : shown
}

const brief = (fault: object): string =>
  Object.values(fault)
    .map(value => (typeof value === 'number' ? Number(value.toPrecision(3)) : value))
    .join(' ')

const indented = (text: string): string =>
  text
    .split('\n')
    .map(line => `    ${line}`)
    .join('\n')

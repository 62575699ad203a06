// Formats the results of a search of a user's system as text.

import { shellWord } from '../../../lib/cluster/index.js'
import { linkText } from '../../../lib/dashboard/playground/index.js'
import { counted, formatDuration } from '../../../lib/runtime/std/index.js'
import { type Found, isSound, type LotFound } from '../../../lib/seed-search/index.js'
import type { SystemAnswer } from '../../../lib/simulation/node/index.js'
import { rulesKept } from '../../../lib/user-actors/index.js'
import { type Case, flagsOf, isFailing } from '../../../lib/workloads/index.js'
import { failureLines, type Logged, storyLines } from '../../format/system-failure.js'
import { asStarted } from '../../output.js'
import { seedsText, type Told } from './summary.js'
import { type Coverage, coverageLines, searchLine } from './system-coverage.js'
import type { Searched } from './system-search.js'

export type SystemFound = Found<string, SystemAnswer>
export type SystemTold = Told<string, SystemAnswer> & Pick<SystemAnswer, 'failure' | 'strikes' | 'story'> & Commands

interface Commands {
  readonly repeat: string
  /** Undefined if the run has too many faults for a link. */
  readonly playground: string | undefined
}

/** How many log lines to show before a failure, when many seeds ran and when only one ran. */
const logsShownMax = { many: 8, alone: 200 }

/** The playground link opens at the moment of the failure, if there is one. */
export function commandsOf(one: Case<string>, answer?: SystemAnswer): Commands {
  const file = shellWord(one.workload)
  const deeds = answer?.strikes.map(({ atUs, deed }) => ({ atUs, deed })) ?? []
  const link = linkText({
    seed: one.seed,
    deeds,
    ...(one.options.steps && { steps: one.options.steps }),
    ...(answer?.failure && { at: { atUs: answer.failure.atUs }, view: 'messages' })
  })
  return { repeat: `kabuki sim ${file} ${flagsOf(one)}`, playground: link && `kabuki playground ${file} ${shellWord(`#${link}`)}` }
}

/** `alone` is set only if a single seed was requested and it passed. */
export function systemSummary(
  found: SystemFound,
  told: readonly SystemTold[],
  alone: SystemAnswer | undefined,
  coverage: Coverage
): string {
  const { search } = coverage
  const one = found.lots[0] as LotFound<string, SystemAnswer>
  const { lot, results, crashed } = one
  const count = results.length + crashed.length
  const sum = (of: (result: SystemAnswer) => number): number => results.reduce((all, result) => all + of(result), 0)
  const [faults, operations] = [sum(faultsOf), sum(one => one.operations)]
  const did = `${counted(faults, 'fault')}${operations === 0 ? '' : `, ${counted(operations, 'operation')}`}`
  const lines = [
    `${lot.workload}: ${seedsText(count)}, ${did}, ${formatDuration(found.virtualMs)} of virtual time in ${formatDuration(found.tookMs)}`
  ]
  const logsMax = lot.seeds.length === 1 ? logsShownMax.alone : logsShownMax.many
  if (search !== undefined) lines.push(searchLine(search))
  for (const each of told) lines.push('', ...toldLines(each, one, logsMax))
  if (search?.told !== undefined) lines.push('', ...guidedLines(search.told))
  if (alone !== undefined) {
    const commands = commandsOf({ ...lot, seed: alone.seed }, alone)
    lines.push(
      '',
      ...storyLines(alone.strikes, logsOf(alone, logsMax), alone.story),
      ...missedLines(alone),
      ...commandLines(commands).slice(1)
    )
  }
  const isPass = isSound(found) && search?.told === undefined
  lines.push(
    ...otherLines(one),
    ...(isPass && alone === undefined ? ['', ...coverageLines(coverage)] : []),
    '',
    verdictOf(found, one, search)
  )
  if (isPass && alone === undefined) lines.push('This is not a proof: a run that was not tried may still fail.')
  return `${lines.join('\n')}\n`
}

const faultsOf = ({ strikes, story = [] }: SystemAnswer): number =>
  strikes.filter(({ number }) => number > 0).length + story.filter(({ isFault }) => isFault).length

function toldLines(told: SystemTold, { results }: LotFound<string, SystemAnswer>, logsMax: number): string[] {
  const { original, shrunk, failure, strikes } = told
  if (failure === undefined) return [`Seed ${original.seed} failed, but passed when it ran again: the system is not deterministic.`]
  const alike = results.filter(result => result.failure?.guarantee === failure.guarantee).length
  const who =
    alike > 1 && failure.guarantee !== rulesKept ? `${alike} seeds fail this way. Seed ${original.seed}` : `Seed ${original.seed} fails`
  const isSmaller = JSON.stringify(shrunk.case) !== JSON.stringify(original)
  const how = isSmaller ? `, shrunk in ${counted(shrunk.runs, 'run')}${shrunk.isDone ? '' : ' (--shrink allows more)'}` : ''
  return [`${who}${how}:`, ...failureLines(failure, strikes, logsOf(shrunk.answer, logsMax), told.story), ...commandLines(told)]
}

function guidedLines(told: SystemTold): string[] {
  const { shrunk, failure, strikes, story } = told
  if (failure === undefined)
    return ['A guided run failed, but passed when it ran again: the system is not deterministic.', ...commandLines(told)]
  const how = shrunk.runs === 0 ? '' : `, shrunk in ${counted(shrunk.runs, 'run')}${shrunk.isDone ? '' : ' (--shrink allows more)'}`
  return [
    `A guided run fails${how}:`,
    ...failureLines(failure, strikes, logsOf(shrunk.answer, logsShownMax.many), story),
    ...commandLines(told)
  ]
}

/** After a change to the code, a replay may pass only because it no longer tests the same thing. */
function missedLines({ stepsMissed }: SystemAnswer): string[] {
  if (stepsMissed === undefined) return []
  const missed = stepsMissed === 0 ? [] : [`${counted(stepsMissed, 'step')} never met ${stepsMissed === 1 ? 'its event' : 'their events'}.`]
  return [...missed, 'Steps hit other events once the code changes. To check a fix, search again.']
}

function logsOf({ logs = [], failure }: SystemAnswer, most: number): Logged[] {
  const before = logs.filter(({ atUs }) => failure === undefined || atUs <= failure.atUs)
  const lines = before.slice(-most).map(({ atUs, address, fields }) => ({ atUs, text: `${address}: ${fields.text}` }))
  const left = before.length - lines.length
  return left === 0 ? lines : [{ atUs: before[left - 1]?.atUs ?? 0, text: `(${counted(left, 'earlier log line')} omitted)` }, ...lines]
}

const commandLines = ({ repeat, playground }: Commands): string[] => [
  `repeat it:     ${started(repeat)}`,
  `see it happen: ${playground === undefined ? 'too many faults for a link: add --trace FILE and open that file' : started(playground)}`
]

/** Reports the first seed that was undecided, the first that was not deterministic, and the first that crashed. */
function otherLines({ lot, results, crashed }: LotFound<string, SystemAnswer>): string[] {
  const repeat = (seed: number): string => `repeat it:     ${started(commandsOf({ ...lot, seed }).repeat)}`
  const unknown = results.filter(result => result.unknown !== undefined)
  const differing = results.find(({ violations, failure }) => violations.length > (failure === undefined ? 0 : 1))
  const [first] = unknown
  const [crash] = crashed
  return [
    ...(first === undefined ? [] : ['', `Undecided in ${seedsText(unknown.length)}: ${first.unknown}.`]),
    ...(first === undefined || unknown.length === results.length ? [] : [repeat(first.seed)]),
    ...(differing === undefined ? [] : ['', `Seed ${differing.seed} gave two different runs: the system is not deterministic.`]),
    ...(crash === undefined ? [] : ['', `Seed ${crash.seed} has no verdict: ${crash.error.split('\n')[0]}`, repeat(crash.seed)])
  ]
}

function verdictOf(found: SystemFound, { lot, results, crashed }: LotFound<string, SystemAnswer>, search: Searched | undefined): string {
  const count = results.length + crashed.length
  const isEarly = count < lot.seeds.length || (search !== undefined && search.runs < search.runsPlanned)
  const planned = `${lot.seeds.length} seeds${search === undefined ? '' : ` and ${search.runsPlanned} guided runs`}`
  const stopped = isEarly ? `${search === undefined ? ' ' : '\n'}The search stopped early; ${planned} were planned.` : ''
  if (!isSound(found)) return `Failed: ${results.filter(isFailing).length + crashed.length} of ${seedsText(count)} did not pass.${stopped}`
  if (search?.told !== undefined) return `Failed: ${seedsText(count)} passed, but guided run ${search.runs} did not.`
  return `No invariant was violated in ${seedsText(count)}${search === undefined ? '' : ` and ${counted(search.runs, 'guided run')}`}.${stopped}`
}

const started = (command: string): string => asStarted(` ${command}`).trim()

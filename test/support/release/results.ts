// Decides the result of each job and part, and formats the table. A part passes only if all of its jobs have passed.
// A job also passes with known differences from upstream, but the table reports those as misses.

import { findMisses } from '../misses.js'

export interface Attempt {
  readonly result: 'passed' | 'failed' | 'not run'
  readonly seconds: number
  readonly cpuSeconds?: number
  /** The prerequisites that were missing. */
  readonly missing?: readonly string[]
  /** Each says how many results differ from upstream. */
  readonly misses?: readonly string[]
  /** Only a failure needs its log. */
  readonly log?: string
  readonly revision?: Revision
  readonly ended?: string
}

/** What an attempt ran on. */
export interface Revision {
  readonly commit: string
  /** A hash of the commit's files, so a reworded commit has the same one. */
  readonly source: string
  readonly node: string
}

export interface NamedJob {
  readonly part: string
  readonly name: string
}

/** Every attempt, by the name of its job, oldest first. */
export type Attempts = Readonly<Record<string, readonly Attempt[]>>

const unlessEmpty = (list: readonly string[]) => (list.length > 0 ? list : undefined)

/**
 * Reads the skips that test/support/runner/report.ts lists, and the lines of test/support/misses.ts. Skips that match
 * `maySkip` are covered in another way.
 */
export function judge(exitCode: number | null, output: string, maySkip?: RegExp): Omit<Attempt, 'seconds'> {
  const lists = [...output.matchAll(/^Skipped for missing prerequisites:\n((?:- .*\n)+)/gm)]
  const reasons = lists.flatMap(([, list]) => list.trimEnd().split('\n')).map(line => line.slice(2))
  const missing = unlessEmpty([...new Set(reasons)].filter(reason => maySkip?.test(reason) !== true))
  const misses = unlessEmpty(findMisses(output))
  if (exitCode !== 0) return { result: 'failed', missing, misses }
  return { result: missing === undefined ? 'passed' : 'not run', missing, misses }
}

export const missesOf = (jobs: readonly NamedJob[], attempts: Attempts): string[] =>
  jobs.flatMap(({ name }) => attempts[name]?.at(-1)?.misses ?? [])

export function resultOf(jobs: readonly NamedJob[], attempts: Attempts): Attempt['result'] {
  const results = jobs.map(({ name }) => attempts[name]?.at(-1)?.result)
  if (results.includes('failed')) return 'failed'
  return results.every(result => result === 'passed') ? 'passed' : 'not run'
}

/** Returns the missing prerequisites that the regular expression `maySkip` does not allow. */
export const unallowedSkips = (attempts: Attempts, maySkip = ''): string[] =>
  Object.values(attempts)
    .flatMap(all => all.at(-1)?.missing ?? [])
    .filter(reason => maySkip === '' || !new RegExp(maySkip).test(reason))

const isOn = ({ revision }: Attempt, { source, node }: Revision): boolean =>
  revision?.source === source && revision.node === node

/** Keeps only the attempts on one source and one version of Node. */
export const attemptsOn = (revision: Revision, attempts: Attempts): Attempts =>
  Object.fromEntries(
    Object.entries(attempts).map(([name, all]) => [name, all.filter(attempt => isOn(attempt, revision))])
  )

/** A part's jobs can have passed on different revisions. The oldest of them counts. */
function lastPassOf(jobs: readonly NamedJob[], attempts: Attempts): Revision | undefined {
  const passes = jobs.map(({ name }) => attempts[name]?.findLast(({ result }) => result === 'passed'))
  if (passes.includes(undefined)) return undefined
  return passes.sort((a, b) => a.ended.localeCompare(b.ended))[0].revision
}

export const formatSeconds = (seconds: number): string =>
  `${Math.floor(seconds / 60)}m${String(seconds % 60).padStart(2, '0')}s`

function formatRow([part, result, count, time, cpuTime, lastPass]: readonly string[]): string {
  const times = `${time.padStart(9)}${cpuTime.padStart(9)}`
  return `${part.padEnd(18)}${result.padEnd(8)}${count.padStart(8)}${times}   ${lastPass}`.trimEnd()
}

/** Returns a part's row, and below it a line for each count of misses. */
function rowsOf(part: string, jobs: readonly NamedJob[], attempts: Attempts): string[] {
  const last = jobs.flatMap(({ name }) => attempts[name]?.at(-1) ?? [])
  const passed = last.filter(({ result }) => result === 'passed').length
  const total = (field: 'seconds' | 'cpuSeconds'): string =>
    formatSeconds(last.reduce((sum, attempt) => sum + (attempt[field] ?? 0), 0))
  const result = resultOf(jobs, attempts)
  const misses = missesOf(jobs, attempts)
  const revision = lastPassOf(jobs, attempts)
  const row = formatRow([
    part,
    result === 'passed' && misses.length > 0 ? 'missed' : result,
    `${passed} of ${jobs.length}`,
    total('seconds'),
    total('cpuSeconds'),
    revision === undefined ? '' : `${revision.commit}, Node ${revision.node}`
  ])
  return [row, ...misses.map(miss => `  ${miss}`)]
}

export function formatTable(jobs: readonly NamedJob[], attempts: Attempts): string {
  const hasRevisions = Object.values(attempts).some(all => all.some(({ revision }) => revision !== undefined))
  const rows = [...Map.groupBy(jobs, ({ part }) => part)].flatMap(([part, own]) => rowsOf(part, own, attempts))
  const notes = jobs.flatMap(({ name }) => notesOn(name, attempts[name] ?? []))
  return [
    formatRow(['PART', 'RESULT', 'JOBS', 'TIME', 'CPU', hasRevisions ? 'LAST PASSED ON' : '']),
    ...rows,
    ...(notes.length > 0 ? ['', ...notes] : [])
  ].join('\n')
}

/** A later pass does not remove a failure from the notes, because that failure still needs an explanation. */
function notesOn(name: string, attempts: readonly Attempt[]): string[] {
  const last = attempts.at(-1)
  const failed = last?.result === 'passed' ? 'failed before it passed. Find the cause in' : 'failed. See'
  return [
    ...attempts.filter(({ result }) => result === 'failed').map(({ log }) => `${name} ${failed}\n  ${log}`),
    ...(last?.missing ?? []).map(reason => `${name} lacks a prerequisite:\n  ${reason}`)
  ]
}

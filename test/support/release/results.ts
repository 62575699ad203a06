// Decides the result of each job and part, and formats the table. A part passes only if all of its jobs have passed.

export interface Attempt {
  readonly result: 'passed' | 'failed' | 'not run'
  readonly seconds: number
  /** The prerequisites that were missing. */
  readonly missing: readonly string[]
  readonly log?: string
  readonly revision?: Revision
  readonly endedMs?: number
}

/** What an attempt ran on. */
export interface Revision {
  readonly commit: string
  /** The hash of the commit's tree. It depends only on the files, so a reworded commit has the same one. */
  readonly source: string
  readonly node: string
}

export interface NamedJob {
  readonly part: string
  readonly name: string
}

/** Every attempt, by the name of its job, oldest first. */
export type Attempts = Readonly<Record<string, readonly Attempt[]>>

/** Reads the skips that test/support/runner/report.ts lists. Those that match `maySkip` are covered in another way. */
export function judge(exitCode: number | null, output: string, maySkip?: RegExp): Pick<Attempt, 'result' | 'missing'> {
  const lists = [...output.matchAll(/^Skipped for missing prerequisites:\n((?:- .*\n)+)/gm)]
  const reasons = lists.flatMap(([, list]) => list.trimEnd().split('\n')).map(line => line.slice(2))
  const missing = [...new Set(reasons)].filter(reason => maySkip?.test(reason) !== true)
  if (exitCode !== 0) return { result: 'failed', missing }
  return { result: missing.length > 0 ? 'not run' : 'passed', missing }
}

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
  return passes.sort((a, b) => a.endedMs - b.endedMs)[0].revision
}

export const formatSeconds = (seconds: number): string =>
  `${Math.floor(seconds / 60)}m${String(seconds % 60).padStart(2, '0')}s`

export function formatTable(jobs: readonly NamedJob[], attempts: Attempts): string {
  const hasRevisions = Object.values(attempts).some(all => all.some(({ revision }) => revision !== undefined))
  const row = (part: string, result: string, count: string, time: string, lastPass: string): string =>
    `${part.padEnd(20)}${result.padEnd(9)}${count.padStart(8)}${time.padStart(9)}${hasRevisions ? `   ${lastPass}` : ''}`
  const rows = [...new Set(jobs.map(({ part }) => part))].map(part => {
    const own = jobs.filter(job => job.part === part)
    const last = own.flatMap(({ name }) => attempts[name]?.at(-1) ?? [])
    const passed = last.filter(({ result }) => result === 'passed').length
    const seconds = last.reduce((sum, attempt) => sum + attempt.seconds, 0)
    const revision = lastPassOf(own, attempts)
    const lastPass = revision === undefined ? '-' : `${revision.commit}, Node ${revision.node}`
    return row(part, resultOf(own, attempts), `${passed} of ${own.length}`, formatSeconds(seconds), lastPass)
  })
  const notes = jobs.flatMap(({ name }) => notesOn(name, attempts[name] ?? []))
  return [
    row('PART', 'RESULT', 'JOBS', 'TIME', 'LAST PASSED ON'),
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

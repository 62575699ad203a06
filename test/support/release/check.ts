// `npm run release:check` runs the checks that this version has not yet passed, and prints the table of all checks. The
// exit code is 0 if every part has passed.
//
// A result is kept across commits. Parts that are named run again, unless they have passed on this source. With
// `--exact`, only results on this source and this version of Node count. `--table` runs nothing.

import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { releaseJobs, selectJobs } from './jobs.js'
import { runRecorded } from './recorded-run.js'
import { attemptsOn, formatTable, type Revision, resultOf } from './results.js'

const { values, positionals } = parseArgs({
  options: { table: { type: 'boolean' }, exact: { type: 'boolean' } },
  allowPositionals: true
})
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(130))
// These would select tests, record new expectations, or turn a missing prerequisite into a failure.
for (const name of Object.keys(process.env))
  if (/^(CI|ONLY|PLANS|SEED|TAP_.*|KABUKI_(?!TEST_TOOLS$).*)$/.test(name)) delete process.env[name]

const git = (...args: string[]): string => execFileSync('git', args, { encoding: 'utf8' }).trim()
const currentSource = (): string => git('rev-parse', 'HEAD^{tree}').slice(0, 12)
const revision: Revision = {
  commit: git('rev-parse', '--short=9', 'HEAD'),
  source: currentSource(),
  node: process.versions.node
}

function checkSource(): void {
  if (currentSource() === revision.source && git('status', '--porcelain') === '') return
  console.error('The source has changed. Commit or undo the changes, and run the check again.')
  process.exit(2)
}

checkSource()
const { version } = JSON.parse(readFileSync('package.json', 'utf8'))
const recorded = await runRecorded(values.table ? [] : selectJobs(releaseJobs, positionals), {
  folder: `dist/cache/release/${version}`,
  revision,
  repeatsOlder: values.exact || positionals.length > 0,
  print: console.log,
  checkSource
})
const attempts = values.exact ? attemptsOn(revision, recorded) : recorded
const result = resultOf(releaseJobs, attempts)
const current = attemptsOn(revision, recorded)
const hasOlderPasses = releaseJobs.some(
  job => resultOf([job], attempts) === 'passed' && resultOf([job], current) !== 'passed'
)
const olderPassesNote = `
Some parts passed on another commit or Node. Repeat those that the changes since
can affect, with \`npm run release:check -- PART\`.`
const verdicts = {
  passed: 'Every part passed.',
  failed: 'Some parts failed.',
  'not run':
    'Some parts have not run. Run the check again to continue. If a prerequisite is\nmissing, run test/support/release/install-prerequisites first.'
}
console.log(`
Version ${version}, commit ${revision.commit}, Node ${revision.node}

${formatTable(releaseJobs, attempts)}

${verdicts[result]}${hasOlderPasses ? olderPassesNote : ''}
Not run here: the tests on a real Windows PC and on a Mac. Only they cover
what Wine cannot do: access lists, junctions, UDP and batch file arguments.`)
process.exitCode = result === 'passed' ? 0 : 1

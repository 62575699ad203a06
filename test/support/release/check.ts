// `npm run release:check` runs the jobs that this version has not yet passed, and prints the table of all gates and
// reports. The exit code is 0 if every gate has passed.
//
// Results are kept across commits. Parts or jobs that are named run again, unless they have run on this commit.
// `--table` runs nothing.

import { readFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { releaseJobs, selectJobs } from './jobs.js'
import { runRecorded } from './recorded-run.js'
import { formatSeconds, formatTable, resultOfGates } from './results.js'
import { currentRevision, hasSourceChanged } from './revision.js'

const { values, positionals } = parseArgs({ options: { table: { type: 'boolean' } }, allowPositionals: true })
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(130))
// These would select tests, record new expectations, or turn a missing prerequisite into a failure.
for (const name of Object.keys(process.env))
  if (/^(CI|ONLY|PLANS|SEED|TAP_.*|KABUKI_(?!TEST_TOOLS$).*)$/.test(name)) delete process.env[name]

const revision = currentRevision()

function checkSource(): void {
  if (!hasSourceChanged(revision)) return
  console.error('The source has changed. Commit or undo the changes, and run the check again.')
  process.exit(2)
}

if (!values.table) checkSource()
const { version } = JSON.parse(readFileSync('package.json', 'utf8'))
const attempts = await runRecorded(values.table ? [] : selectJobs(releaseJobs, positionals), {
  folder: `dist/cache/release/${version}`,
  revision,
  repeatsOlder: positionals.length > 0,
  print: console.log,
  checkSource
})
const result = resultOfGates(releaseJobs, attempts)
const hasOlderPasses = releaseJobs.some(({ name }) => {
  const last = attempts[name]?.at(-1)
  return last?.result === 'passed' && last.revision !== revision
})
const olderPassesNote = `
Some jobs passed on another commit or Node. Repeat those that the changes since
can affect, with \`npm run release:check -- NAME\`.`
const verdicts = {
  passed: 'Every gate has passed.',
  failed: 'Some gates have failed. They run again after you commit a fix.',
  'not run':
    'Some gates have not run. Run the check again to continue. If a prerequisite is\nmissing, run test/support/release/install-prerequisites first.'
}
console.log(`
Version ${version}, commit ${revision}

${formatTable(releaseJobs, attempts)}

${verdicts[result]}${hasOlderPasses ? olderPassesNote : ''}
Not run here: the tests on a real Windows PC and on a Mac. Only they cover
what Wine cannot do: access lists, junctions, UDP and batch file arguments.`)
if (!values.table) console.log(`\nThis run took ${formatSeconds(Math.round(process.uptime()))}.`)
process.exitCode = result === 'passed' ? 0 : 1

// `npm run release:check` runs the checks that this version has not yet passed, and prints the table of all checks. The
// exit code is 0 if every part has run and none has failed.
//
// The results are in `results.json`, and are kept across commits. Parts that are named run again, unless they have
// passed on this source. `--table` runs nothing.

import { readFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { releaseJobs, selectJobs } from './jobs.js'
import { runRecorded } from './recorded-run.js'
import { attemptsOn, formatSeconds, formatTable, missesOf, resultOf } from './results.js'
import { currentRevision, hasSourceChanged, resultsFile } from './revision.js'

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
  file: resultsFile,
  version,
  logFolder: `dist/cache/release/${version}`,
  revision,
  repeatsOlder: positionals.length > 0,
  print: console.log,
  checkSource
})
const result = resultOf(releaseJobs, attempts)
const current = attemptsOn(revision, attempts)
const hasOlderPasses = releaseJobs.some(
  job => resultOf([job], attempts) === 'passed' && resultOf([job], current) !== 'passed'
)
const olderPassesNote = `
Some parts passed on another commit or Node. Repeat those that the changes since
can affect, with \`npm run release:check -- PART\`.`
const hasMisses = missesOf(releaseJobs, attempts).length > 0
const verdicts = {
  passed: hasMisses ? 'No part failed, but those marked "missed" differ from upstream.' : 'Every part passed.',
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
if (!values.table) console.log(`\nThis run took ${formatSeconds(Math.round(process.uptime()))}. Commit ${resultsFile}.`)
process.exitCode = result === 'passed' ? 0 : 1

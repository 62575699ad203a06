// `npm run release:check [-- PART…]` runs the checks that the committed source has not yet passed, and prints the table
// of all checks. `--table` only prints it. The exit code is 0 if every part has passed.

import { execFileSync } from 'node:child_process'
import { parseArgs } from 'node:util'
import { releaseJobs, selectJobs } from './jobs.js'
import { runRecorded } from './recorded-run.js'
import { formatTable, resultOf } from './results.js'

const { values, positionals } = parseArgs({ options: { table: { type: 'boolean' } }, allowPositionals: true })
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(130))
// These would select tests, record new expectations, or turn a missing prerequisite into a failure.
for (const name of Object.keys(process.env))
  if (/^(CI|ONLY|PLANS|SEED|TAP_.*|KABUKI_(?!TEST_TOOLS$).*)$/.test(name)) delete process.env[name]

const git = (...args: string[]): string => execFileSync('git', args, { encoding: 'utf8' }).trim()
/** The tree's hash depends only on the files, so a reworded commit keeps its results. */
const currentSource = (): string => git('rev-parse', 'HEAD^{tree}').slice(0, 12)
const source = currentSource()

function checkSource(): void {
  if (currentSource() === source && git('status', '--porcelain') === '') return
  console.error('The source has changed. Commit or undo the changes, and run the check again.')
  process.exit(2)
}

checkSource()
const folder = `dist/cache/release/${source}-${process.version}`
const attempts = await runRecorded(values.table ? [] : selectJobs(releaseJobs, positionals), { folder, print: console.log, checkSource })
const result = resultOf(releaseJobs, attempts)
const verdicts = {
  passed: 'Every part passed.',
  failed: 'Some parts failed.',
  'not run':
    'Some parts have not run. Run the check again to continue. If a prerequisite is\nmissing, run test/release/install-prerequisites first.'
}
console.log(`
Commit ${git('rev-parse', '--short', 'HEAD')}, source ${source}, Node ${process.version}

${formatTable(releaseJobs, attempts)}

${verdicts[result]}
Not run here: \`npm test\` on a real Windows PC and on a Mac. Only that covers
what Wine cannot do: access lists, junctions, UDP and batch file arguments.`)
process.exitCode = result === 'passed' ? 0 : 1

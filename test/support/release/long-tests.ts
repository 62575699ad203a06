// `npm run test:long [-- PART|PATH…]` runs the long tests on the working tree. `--parts` prints the parts as JSON,
// and `--shard 1/3` runs a share of the files.

import { readFileSync, rmSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { selectShard } from '../runner/select.js'
import { longJobs, selectJobs } from './jobs.js'
import { parts } from './parts.js'
import { runRecorded } from './recorded-run.js'
import { formatSeconds, formatTable, resultOf, unallowedSkips } from './results.js'

const options = { parts: { type: 'boolean' }, shard: { type: 'string' } } as const
const { values, positionals } = parseArgs({ options, allowPositionals: true })
if (values.parts) {
  console.log(JSON.stringify(parts.map(({ name }) => name)))
  process.exit()
}
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(130))

const folder = 'dist/cache/long-tests'
rmSync(folder, { recursive: true, force: true })
const jobs = selectShard(selectJobs(longJobs, positionals), values.shard ?? '1/1')
if (jobs === undefined) {
  console.error('--shard takes a share, such as 1/3.')
  process.exit(2)
}
const attempts = await runRecorded(jobs, { folder, print: console.log })
for (const [name, [{ result, log }]] of Object.entries(attempts))
  if (result === 'failed') console.log(`\n# ${name}\n${readFileSync(log, 'utf8')}`)
console.log(`\n${formatTable(jobs, attempts)}\n\nThe run took ${formatSeconds(Math.round(process.uptime()))}.`)
const isIncomplete = unallowedSkips(attempts, process.env.KABUKI_MAY_SKIP).length > 0
if (isIncomplete) console.log('Install the missing prerequisites, or allow the skips with KABUKI_MAY_SKIP=REGEXP.')
process.exitCode = isIncomplete || resultOf(jobs, attempts) === 'failed' ? 1 : 0

// Runs the rebuilt outages of examples/outages in the simulator. `npm run test:slow` runs one for each part of the
// model.

import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'
import { isLong, skipUnlessLong } from '../../../../support/long.js'
import { testdir } from '../../../../support/testdir.js'
import { simulate } from './simulate.js'

// All outages together take minutes, which is longer than tap allows a file that is run directly.

const quick = [
  'sidecar-stops-first',
  'service-selects-other-pods',
  'service-selects-version',
  'rolling-update-with-rwo-volume',
  'budget-selects-job-pods',
  'webhook-blocks-own-pods',
  'replicas-overrides-autoscaler',
  'liveness-kills-slow-start'
]
const read = name => readFileSync(`examples/outages/${name}`, 'utf8')
const rows = [...read('README.md').matchAll(/^\| \[([\w-]+)\]\S+ \| (\S+) \| (.+) \| (yes|no) \|$/gm)].map(row =>
  row.slice(1).map(cell => cell.replaceAll('`', ''))
)

t.test('the table lists every example, and each credits its report', async t => {
  const files = rows.flatMap(([name]) => [`${name}.yaml`, `${name}-fixed.yaml`])
  t.strictSame(readdirSync('examples/outages').sort(), ['README.md', ...files].sort())
  for (const [name] of rows) t.match(read(`${name}.yaml`), /^# Reported by .*https:/ms)
})

for (const [name, scenario, cause, hasPatch] of rows.filter(([, , cause]) => cause !== 'not found'))
  t.test(`${scenario} finds ${cause} in ${name}`, { skip: !quick.includes(name) && skipUnlessLong }, async t => {
    const find = async (file, options) =>
      (await simulate(testdir(t), read(file), [scenario], options)).findings.find(({ id }) =>
        id.startsWith(`${cause}:`)
      )
    t.equal((await find(`${name}.yaml`)).patch?.isOffered === true, hasPatch === 'yes')
    if (isLong) t.equal(await find(`${name}-fixed.yaml`, { triesPatches: false }), undefined, 'but not in its twin')
  })

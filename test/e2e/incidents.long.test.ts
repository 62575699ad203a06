// Runs the incidents that the simulator cannot run, and their twins, on threads. `ONLY=NAME` selects one.

import { writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import t from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'
import { incidents } from '../unit/tools/chaos/incidents.js'
import { command, runNode } from './cli-cluster-harness.js'

const timeout = 300_000
const onThreads = incidents.filter(({ name, link }) => link === undefined && name.includes(process.env.ONLY ?? ''))

for (const name of onThreads.flatMap(({ name }) => [name, `${name}-fixed`]))
  t.test(name, { skip: skipUnlessLong, timeout }, async t => {
    const bin = testdir(t)
    writeFileSync(join(bin, 'kabuki'), `#!/bin/sh\nexec '${process.execPath}' '${command}' "$@"\n`, { mode: 0o755 })
    const env = { PATH: `${bin}${delimiter}${process.env.PATH}` }
    const { code, stdout, stderr } = await runNode(
      [command, 'chaos', 'run', `examples/incidents/${name}.yaml`],
      env,
      timeout
    )
    t.equal(code, 0, 'the experiment passes', { stdout, stderr })
  })

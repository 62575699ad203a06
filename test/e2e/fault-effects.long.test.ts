// Checks the effect of every fault, on every kind of target and in every runtime, with programs that observe it from
// inside pods.

import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import t from 'tap'
import { runtimeNames } from '../../lib/faults/index.js'
import { skipUnlessLong } from '../support/long.js'
import { runFaultMatrix } from '../unit/faults/effects/fault-matrix.js'
import { ThreadsBackend } from '../unit/faults/effects/threads-backend.js'
import { portStart } from './cli-cluster-harness.js'
import { containerSkipReason } from './containers/host-requirements.js'
import { startRegistry } from './containers/registry.js'

const cache = fs.mkdtempSync(`${tmpdir()}/kabuki-cache-`)
process.env.XDG_CACHE_HOME = cache
t.teardown(() => fs.rmSync(cache, { recursive: true, force: true }))

// Each case mostly waits for real time to pass, so the runtimes are tested in parallel.
t.jobs = runtimeNames.length
for (const [at, runtime] of runtimeNames.entries()) {
  const skip = skipUnlessLong || (runtime === 'runc' && containerSkipReason()) || false
  t.test(
    `${runtime}: each fault takes effect, is rejected, or produces a warning`,
    { skip, timeout: 3_600_000 },
    async t => {
      const registry = runtime === 'runc' ? await startRegistry(['node']) : undefined
      t.teardown(() => registry?.stop())
      await runFaultMatrix(t, runtime, () =>
        new ThreadsBackend(runtime, registry?.image('node')).start(portStart + 10 * at)
      )
    }
  )
}

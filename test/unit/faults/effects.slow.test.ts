// Checks the effect of every fault on pods in the simulator. test/e2e/fault-effects.long.test.ts does so for the
// runtimes on threads.

import t from 'tap'
import { isLong } from '../../support/long.js'
import { variants } from './effects/expectations.js'
import { matrixFaults, runCell, runFaultMatrix } from './effects/fault-matrix.js'
import { simulatorBackend } from './effects/simulator-backend.js'

t.test('the table of expected effects covers every fault that can reach a pod', async t => {
  t.strictSame(
    Object.keys(variants),
    matrixFaults.map(({ name }) => name)
  )
})

t.test('each fault shows its effect, is rejected, or warns', t =>
  runFaultMatrix(
    t,
    'simulator',
    async () => simulatorBackend(),
    isLong ? /^/ : /(down|pause|partition|slow) on (node|pod)$|pause on (kube-proxy|DNS)$/
  )
)

t.test('an injection that breaks does not count as a rejection', async t => {
  const cell = {
    name: 'pause',
    target: 'pod',
    variant: { on: {} },
    fault: { action: 'pause', targets: ['pod/victim'] }
  } as const
  const testbed = { clear: () => undefined, backend: { inject: () => Promise.reject(new Error('timed out')) } }
  await t.rejects(
    runCell(cell, async () => testbed as never, undefined),
    /timed out/
  )
})

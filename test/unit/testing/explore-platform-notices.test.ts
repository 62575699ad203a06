// Tests that an exploration reports the limits of the operating system.

import { Server } from 'node:net'
import t from 'tap'
import { runExploration } from '../../../lib/testing/explore/runner/run-exploration-phases.js'

t.test('a system with one loopback address gets a notice about the addresses of pods', async t => {
  const options = { steps: [], command: [], program: { isolate: false }, signal: AbortSignal.abort() }
  const notices = async () => (await runExploration(options)).notices.join()
  if (process.platform === 'linux') t.notMatch(await notices(), 'addresses of pods')
  t.capture(Server.prototype, 'listen', () => {
    throw Object.assign(new Error('EADDRNOTAVAIL'), { code: 'EADDRNOTAVAIL' })
  })
  t.match(await notices(), 'addresses of pods')
})

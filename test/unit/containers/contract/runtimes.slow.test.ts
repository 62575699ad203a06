// Runs the contract suite against every container runtime.

import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import t from 'tap'
import { runcCapabilities } from '../../../../lib/containers/runtime/runc-runtime.js'
import { simulatedCapabilities } from '../../../../lib/containers/simulated/runtime.js'
import { standInCapabilities } from '../../../../lib/containers/stand-in/stand-in-runtime.js'
import { registrySkipReason } from '../../../e2e/containers/host-requirements.js'
import { startRegistry } from '../../../e2e/containers/registry.js'
import { skipUnlessLong } from '../../../support/long.js'
import { runtimeContract } from './suite.js'

t.test('the simulated runtime passes the runtime contract', { skip: skipUnlessLong }, t =>
  runtimeContract(t, { name: 'simulated', capabilities: simulatedCapabilities, busybox: 'busybox:1' })
)

t.test('the stand-in runtime passes the runtime contract', t => {
  const server = {
    image: 'registry.k8s.io/e2e-test-images/agnhost:2.53',
    command: ['/agnhost', 'serve-hostname', '--port=8080']
  }
  return runtimeContract(t, { name: 'stand-in', capabilities: standInCapabilities, busybox: 'busybox:1', server })
})

t.test(
  'the runc runtime passes the runtime contract',
  { skip: (skipUnlessLong || registrySkipReason()) ?? false },
  async t => {
    const registry = await startRegistry(['busybox'])
    const cache = fs.mkdtempSync(path.join(tmpdir(), 'kabuki-contract-'))
    t.teardown(async () => {
      await registry.stop()
      fs.rmSync(cache, { recursive: true, force: true })
    })
    const env = { XDG_CACHE_HOME: cache }
    await runtimeContract(t, { name: 'runc', capabilities: runcCapabilities, busybox: registry.image('busybox'), env })
  }
)

// startCluster runs this for real containers. It starts cluster-process in new namespaces and relays its traffic.

import { startInnerProcess } from '../lib/hosts/threads/namespaces/index.js'
import { restoreCallerEnv } from '../lib/runtime/threads/index.js'
import type { StartupReport } from '../lib/testing/index.js'
import { describeError, printWarning } from './output.js'

restoreCallerEnv()

try {
  const inner = await startInnerProcess(process.argv.slice(2), printWarning)
  await inner.exited
} catch (error) {
  process.stdout.write(`${JSON.stringify({ error: describeError(error) } satisfies StartupReport)}\n`)
}
process.exit()

// startCluster runs this for real containers. It starts cluster-process in new namespaces and relays its traffic.

import { startInner } from '../lib/cluster/namespaces/index.js'
import type { Told } from '../lib/testing/index.js'
import { failureText, writeError } from './output.js'

try {
  const inner = await startInner(process.argv.slice(2), text => writeError(`warning: ${text}\n`))
  await inner.ended
} catch (error) {
  process.stdout.write(`${JSON.stringify({ error: failureText(error) } satisfies Told)}\n`)
}
process.exit()

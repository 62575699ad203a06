// `kabuki up --runtime runc` runs the same command again in new namespaces. A program after `--` runs outside them.

import { constants } from 'node:os'
import { startInnerProcess } from '../../../lib/hosts/threads/namespaces/index.js'
import { printWarning, writeError } from '../../output.js'
import { runUserProgramOrReport } from '../../run-with-kubeconfig.js'

export async function upInNamespaces(program: readonly string[]): Promise<void> {
  const inner = await startInnerProcess(process.argv.slice(1), printWarning)
  const first = await Promise.race([inner.ready.then(kubeconfig => ({ kubeconfig })), inner.exited])
  if (typeof first === 'object') {
    const code = await runUserProgramOrReport(program, first.kubeconfig)
    inner.stop()
    await inner.exited
    process.exit(code)
  }
  if (typeof first === 'number') process.exit(first)
  writeError(`kabuki: the cluster was killed by ${first}\n`, () => process.exit(128 + constants.signals[first]))
}

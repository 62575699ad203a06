// Lends one cluster with one node, on threads, to the test files that need no options. The runner gives those files one
// process. A reset takes a fifteenth of the CPU time of a start.

import { type RunningCluster, startCluster } from '../../lib/index.js'
import { afterFile, afterLastFile } from '../support/after-file.js'

let starting: Promise<RunningCluster> | undefined

/**
 * Call it at the top of a file. The cluster is reset after the file, which must itself remove its programs, controllers
 * and images, and must not call `remember()`.
 */
export async function useSharedCluster(): Promise<RunningCluster> {
  const isFirst = starting === undefined
  starting ??= startCluster({ nodes: 1 })
  const cluster = await starting
  if (isFirst) afterLastFile(() => cluster.stop())
  afterFile(() => cluster.reset({ clock: true, faults: true }))
  return cluster
}

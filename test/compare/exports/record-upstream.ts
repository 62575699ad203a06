// Builds a generated cluster on upstream, exports it, and injects its fault twice: there, and in a copy of its store.

import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { drawCluster } from './random-cluster.js'
import type { Recording } from './recordings.js'
import { UpstreamCluster } from './upstream-cluster.js'

/** `onStarted` is called when the work that takes all processors is over. */
export async function recordCluster(number: number, onStarted: () => void): Promise<Recording> {
  const { nodes, objects, fault } = drawCluster(number)
  using store = mkdtempDisposableSync(join(tmpdir(), 'kabuki-compare-'))
  await using original = await UpstreamCluster.start(fault)
  await original.create(nodes)
  await original.waitForNodes()
  await original.create(objects)
  onStarted()
  await original.settle()
  const exported = await original.export()
  original.saveStore(store.path)
  await using copy = await UpstreamCluster.start(fault, store.path)
  await copy.settle()
  return { exported, fault, runs: await Promise.all([original.suffer(), copy.suffer()]) }
}

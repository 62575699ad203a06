// Records the playground up to the first stop of its guided tour. The browser plays these frames while it downloads the
// cluster's 0.7 MB of code.

import { readFileSync } from 'node:fs'
import { find, loadAll } from '../../actors/catalog.js'
import { selectControllers } from '../../lib/kubernetes/controllers/index.js'
import { buildTopology, defaultClusterConfig, networkedEnvironment } from '../../lib/kubernetes/topology/index.js'
import {
  PlaygroundPlayer,
  playgroundClusterConfig,
  playgroundFactory,
  type RecordedFrame,
  seedDefault
} from '../../lib/tools/dashboard/playground/index.js'
import { firstStopUs } from '../../lib/tools/dashboard/views/index.js'

/**
 * The recording runs slightly past the tour's first stop, so that it includes every message that is in flight at that
 * stop.
 */
const untilUs = firstStopUs + 10_000

export async function recordPlaygroundIntro(schemasFile: string): Promise<readonly RecordedFrame[]> {
  await loadAll()
  const actors = {
    controllersOf: selectControllers,
    supervisor: find('supervisor'),
    resources: new Map([['schemas.json', new Uint8Array(readFileSync(schemasFile))]]),
    machines: buildTopology({ ...defaultClusterConfig, ...playgroundClusterConfig }, networkedEnvironment).machines
  }
  const frames: RecordedFrame[] = []
  let speedChange: { readonly speed?: number } = {}
  const conductor = new PlaygroundPlayer(
    playgroundFactory(actors),
    { seed: seedDefault, deeds: [] },
    {
      onSpeedChange: speed => (speedChange = { speed }),
      onBatch: (records, nowUs) => frames.push({ ...speedChange, records, nowUs }),
      onStatus() {},
      onActions() {},
      onActionResult() {}
    }
  )
  while (conductor.nowUs < untilUs) {
    speedChange = {}
    conductor.skip(1)
  }
  return frames
}

// Records the playground up to the first stop of its guided tour. The browser plays these frames while it downloads the
// cluster's 0.7 MB of code.

import { readFileSync } from 'node:fs'
import { find, loadAll } from '../../actors/roster.js'
import { Conductor, type Frame, playgroundShape, playgroundsOf, seedDefault } from '../../lib/dashboard/playground/index.js'
import { firstStopUs } from '../../lib/dashboard/views/index.js'
import { controllersOf } from '../../lib/kubernetes/controllers/index.js'
import { defaultShape, plan, simulatedGround } from '../../lib/topology/index.js'

/** The recording runs slightly past the tour's first stop, so that it includes every message that is in flight at that stop. */
const untilUs = firstStopUs + 10_000

export async function recordOpening(schemasFile: string): Promise<readonly Frame[]> {
  await loadAll()
  const cast = {
    controllersOf,
    supervisor: find('supervisor'),
    resources: new Map([['schemas.json', new Uint8Array(readFileSync(schemasFile))]]),
    machines: plan({ ...defaultShape, ...playgroundShape }, simulatedGround).machines
  }
  const frames: Frame[] = []
  let paced: { readonly speed?: number } = {}
  const conductor = new Conductor(
    playgroundsOf(cast),
    { seed: seedDefault, deeds: [] },
    {
      paced: speed => (paced = { speed }),
      batch: (records, nowUs) => frames.push({ ...paced, records, nowUs }),
      told() {},
      did() {},
      answered() {}
    }
  )
  while (conductor.nowUs < untilUs) {
    paced = {}
    conductor.skip(1)
  }
  return frames
}

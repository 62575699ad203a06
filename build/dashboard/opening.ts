// Opening: the playground up to the first stop of its tour, recorded. A cluster is 0.7 MB of code: a browser shows these frames while that is on its way.

import { readFileSync } from 'node:fs'
import { find, loadAll } from '../../actors/roster.js'
import { Conductor, type Frame, playgroundShape, playgroundsOf, seedDefault } from '../../lib/dashboard/playground/index.js'
import { firstStopUs } from '../../lib/dashboard/views/index.js'
import { controllersOf } from '../../lib/kubernetes/controllers/index.js'
import { defaultShape, plan, simulatedGround } from '../../lib/topology/index.js'

/** The tour's first stop, and so much more that every message under way then is known. */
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

// Performs steps on a mounted faulty volume, in a process with namespaces of its own (fixture-steps.ts).

import { fileURLToPath } from 'node:url'
import type { Test } from 'tap'
import type { VolumeChanges } from '../../../../lib/containers/faulty-volume/index.js'
import { runInUserNamespace } from '../../../../lib/io/namespace/node/index.js'
import { seededRandom } from '../../../../lib/runtime/std/index.js'
import { testdir } from '../../../support/testdir.js'
import type { VolumeStep } from './fixture-steps.js'

const fixture = fileURLToPath(new URL('fixture-steps.js', import.meta.url))
const dirtyFilesMax = 12

export async function perform(
  t: Test,
  ...steps: VolumeStep[]
): Promise<{ outputs: string[]; reports: VolumeChanges[]; descriptors: number }> {
  return JSON.parse(await runInUserNamespace([process.execPath, fixture, testdir(t), JSON.stringify(steps)]))
}

/** The first random number decides whether the whole journal is lost, and one more for each file whether it is torn. */
function findTotalLossSeed(): number {
  for (let seed = 0; ; seed++) {
    const random = seededRandom(seed)
    if (random() < 0.5 && Array.from({ length: dirtyFilesMax }, random).every(value => value >= 0.5)) return seed
  }
}

/** A power loss that keeps nothing unsynced. */
export const totalLoss: VolumeStep = { restart: 'power', seed: findTotalLossSeed() }

// Draws the timed operations from all verbs, kinds and sizes, and deals them into batches. Each batch is an experiment
// with a cluster of its own.

import { seededRandom } from '../../../lib/runtime/std/index.js'
import type { Experiment, Probes } from '../faults/experiment.js'
import { PlayedNodes } from './played-nodes.js'
import { Subject } from './subject.js'
import { type Verb, verbs } from './verbs.js'

interface Operation {
  readonly verb: Verb
  readonly kind: string
  readonly size: number
}

/** The seed was drawn at random, before any operation had run. */
const seed = 10730
const operationCount = 56
const batchCount = 4
const limitS = 400
/** The components finish their writes, and their rate limits refill. */
const restS = (size: number): number => 4 + size / 40

const random = seededRandom(seed)
const shuffled = <T>(items: readonly T[]): T[] =>
  items
    .map(item => ({ item, rank: random() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ item }) => item)

/** Each pair of a verb and a kind occurs. Sizes are mostly small, as in real clusters, but a quarter exceed 200. */
function drawOperations(): Operation[] {
  const pairs = verbs.flatMap(verb => Object.keys(verb.sizesMax).map(kind => ({ verb, kind })))
  const drawn = [...pairs, ...shuffled(pairs)].slice(0, operationCount)
  return shuffled(drawn.map(pair => ({ ...pair, size: Math.ceil(pair.verb.sizesMax[pair.kind] * random() ** 3) })))
}

async function runBatch(probe: Probes, batch: readonly Operation[]): Promise<void> {
  const played = new PlayedNodes(probe)
  for (const [index, operation] of batch.entries()) {
    const { verb, kind, size } = operation
    const subject = new Subject(probe, played, `op${index}`, operation)
    await subject.createNamespace()
    const { act, isDone } = await verb.prepare(subject)
    await probe.plane.sleep(restS(size))
    probe.mark()
    await act()
    probe.record(`${verb.name} ${kind} ${size}`, await probe.when(isDone, limitS))
    await probe.plane.sleep(restS(size))
  }
  played.stop()
}

const operations = drawOperations()

/** The last batch was sealed: kabuki was not tuned on it. */
export const batches: readonly Experiment[] = Array.from({ length: batchCount }, (_, batch) => ({
  name: `batch ${batch + 1}`,
  nodes: 2,
  run: probe =>
    runBatch(
      probe,
      operations.filter((_, index) => index % batchCount === batch)
    )
}))

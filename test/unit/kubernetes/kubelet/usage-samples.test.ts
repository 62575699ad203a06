// Tests the delays of the metrics against those of eight pods under metrics-server 0.8, whose means the titles give.

import t from 'tap'
import { UsageSamples } from '../../../../lib/kubernetes/kubelet/node/usage-samples.js'
import { seededRandom } from '../../../../lib/runtime/std/index.js'

const random = seededRandom(1)

/** Returns the mean time from a moment until the first scrape whose period passes the test. */
function meanSecondsUntil(ageMs: number, isShown: (period, atMs: number) => boolean): number {
  const waits = Array.from({ length: 500 }, () => {
    const atMs = 1_000_000 + 15_000 * random()
    const samples = new UsageSamples(atMs - ageMs, random)
    for (let scrapedMs = 900_000; ; scrapedMs += 15_000) {
      const period = samples.periodAt(scrapedMs, 15_000)
      if (period !== undefined && isShown(period, atMs)) return (scrapedMs - atMs) / 1000
    }
  })
  return waits.reduce((sum, seconds) => sum + seconds) / waits.length
}

for (const [title, ageMs, isShown, upstream] of [
  ['a new pod has metrics after 20 s', 0, () => true, 20],
  ['a step of load begins to show after 19 s', 600_000, ({ untilMs }, atMs) => untilMs > atMs, 19],
  ['it shows in full after 38 s', 600_000, ({ fromMs }, atMs) => fromMs >= atMs, 38]
] as const)
  t.test(title, async t => {
    const seconds = meanSecondsUntil(ageMs, isShown)
    t.ok(Math.abs(seconds - upstream) < upstream / 4, 'the mean is within a quarter', { seconds })
  })

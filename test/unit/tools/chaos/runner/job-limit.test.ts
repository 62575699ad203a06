// Tests how many scenarios run at once.

import { setImmediate } from 'node:timers/promises'
import t from 'tap'
import { runJobs } from '../../../../../lib/tools/chaos/runner/job-limit.js'

t.test('more jobs than the minimum start only while the machine is idle', async t => {
  for (const [idleBelow, expected] of [
    [0, 2],
    [3, 3],
    [99, 4]
  ]) {
    let [running, most, done] = [0, 0, 0]
    const job = async () => {
      most = Math.max(most, ++running)
      for (let turn = 0; turn < 20; turn++) await setImmediate()
      running--
      done++
    }
    await runJobs(Array(9).fill(job), { min: 2, max: 4 }, () => setImmediate(running < idleBelow))
    t.strictSame([most, done], [expected, 9])
  }
})

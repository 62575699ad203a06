// Checks how an outcome in kabuki is judged by upstream's two runs.

import t from 'tap'
import { judgeOutcome } from './verdicts.js'

const before = { web: 3, quiet: 2 }
const outcome = (web: number, lastChangeS: number, quiet = 2) => ({
  before,
  after: { ...(web > 0 && { web }), quiet },
  changed: ['web'],
  lastChangeS
})
const resultsOf = (ours, runs): string[] => judgeOutcome(ours, runs).map(each => `${each.subject} ${each.result}`)

t.test('a result is judged only if both runs agree on it', async t => {
  const agreed = [outcome(2, 400), outcome(2, 410)]
  for (const [ours, runs, expected] of [
    [outcome(2, 460), agreed, ['web matches', 'last change matches']],
    [outcome(0, 470), agreed, ['web differs', 'last change differs']],
    [outcome(2, 400, 1), agreed, ['quiet differs', 'web matches', 'last change matches']],
    [outcome(2, 400), [outcome(2, 400), outcome(1, 300)], ['web varies', 'last change varies']],
    [outcome(0, 12), [outcome(0, 2), outcome(0, 2)], ['web matches', 'last change matches']],
    [outcome(0, 13), [outcome(0, 2), outcome(0, 2)], ['web matches', 'last change differs']]
  ])
    t.strictSame(resultsOf(ours, runs), expected)
})

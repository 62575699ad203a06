// Tests how the sentences of components and experiments are adapted to the page.

import t from 'tap'
import {
  describeDecisiveStep,
  describeExperimentResult,
  formatSecond,
  replaceTimesOfDay,
  timeOfChange,
  withoutCommands
} from '../../../../../lib/tools/dashboard/views/index.js'

t.test('a time of day in a sentence is given in the format of the page', async t => {
  const startMs = Date.parse('2025-01-01T23:59:00Z')
  const format = ms => formatSecond((ms - startMs) * 1000)
  const cases = [
    ['evicts the pod at 23:59:36, when', 'evicts the pod at 36 s, when'],
    ['evicts the pod at 00:04:00, when', 'evicts the pod at 300 s, when'],
    ['from 2025-01-01 23:59:10 to 00:20:00', 'from 10 s to 21:00'],
    ['cannot reach [fd00::10:20:30]', 'cannot reach [fd00::10:20:30]']
  ]
  for (const [text, expected] of cases) t.equal(replaceTimesOfDay(text, startMs + 5000, format), expected)
})

t.test('the advice to run kubectl becomes one that the page can follow', async t => {
  t.equal(
    withoutCommands('repair it, or run `kubectl delete validatingwebhookconfiguration policy`'),
    'repair it, or delete the validatingwebhookconfiguration policy under Objects'
  )
})

t.test("an experiment's answer and symptom are not claimed for a cluster that the user has changed since", async t => {
  const report = { answer: 'No.', errors: [], checks: [] }
  const cases = [
    [[], [], /^No\.$/, '5 s, symptom: it hangs'],
    [[4], [], /^Every step still passes/, '5 s, symptom: it hangs'],
    [[], [1], /^Every step still passes/, '5 s, symptom: it hangs'],
    [[5, 9], [], /^You have changed the cluster since/, 'Back to the symptom at 5 s']
  ]
  for (const [actionTimesUs, omitted, result, step] of cases) {
    const change = timeOfChange(actionTimesUs, omitted, 5)
    t.match(describeExperimentResult({ report }, change), result)
    t.equal(describeDecisiveStep('symptom: it hangs', '5 s', change), step)
  }
})

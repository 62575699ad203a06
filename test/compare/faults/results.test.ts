// Tests the rules by which the results of probes match, and that the recording fits the experiments and the manual.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { isGate } from './is-gate.js'
import { knownDifferences } from './known-differences.js'
import { isVarying, matchesSomeRun, readRecording, resultsMatch } from './results.js'

const page = readFileSync(new URL('../../../../docs/reference/fidelity/failures.md', import.meta.url), 'utf8')

t.test('a delay matches within a quarter or 3 s, and everything else must be equal', async t => {
  const rows = [
    [{ seconds: 0 }, { seconds: 3 }, true],
    [{ seconds: 0.1 }, { seconds: 3.2 }, false],
    [{ seconds: 40 }, { seconds: 50 }, true],
    [{ seconds: 30 }, { seconds: 50 }, false],
    [{ seconds: 1 }, 'never', false],
    [{ status: 504, seconds: 34 }, { status: 503, seconds: 34 }, false],
    [{ count: 2 }, { count: 3 }, false],
    [['a'], ['a', 'b'], false],
    [{ after: [{ seconds: 3 }] }, { after: [{ seconds: 4 }] }, true],
    [false, undefined, false]
  ]
  for (const [one, other, isMatch] of rows)
    t.strictSame([resultsMatch(one, other), resultsMatch(other, one)], [isMatch, isMatch], JSON.stringify([one, other]))
})

t.test('a result that varies upstream must match one whole run', async t => {
  const runs = [
    { status: 200, seconds: 0 },
    { status: 504, seconds: 34 }
  ]
  t.ok(isVarying(runs))
  t.ok(matchesSomeRun({ status: 504, seconds: 30 }, runs))
  t.notOk(matchesSomeRun({ status: 504, seconds: 0 }, runs))
  t.notOk(matchesSomeRun(undefined, []))
  t.ok(matchesSomeRun({ seconds: 16 }, [{ seconds: 9 }, { seconds: 26 }]))
})

t.test('only the simulator with the seed of the lists is a gate', async t => {
  const runs = [{ sim: true }, { sim: true, seed: '1' }, { sim: true, seed: '2' }, { seed: '1' }, {}]
  t.strictSame(runs.map(isGate), [true, true, false, false, false])
})

t.test('each known difference is a recorded probe, and the fidelity page names it', async t => {
  const { probes } = readRecording()
  t.strictSame(
    knownDifferences.filter(name => !(name in probes)),
    []
  )
  t.strictSame(
    knownDifferences.filter(name => !page.includes(name.split(': ')[1])),
    []
  )
})

t.test('the fidelity page gives the number of probes', async t => {
  t.equal(Number(/runs (\d+) \*probes/.exec(page)[1]), Object.keys(readRecording().probes).length)
})

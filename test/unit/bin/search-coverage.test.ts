// Tests what `kabuki sim` says about the coverage of a search.

import t from 'tap'
import { coverageLines } from '../../../bin/commands/sim/user-actors-coverage.js'

t.test('a search says what it did not reach, and whether a longer one may find more', async t => {
  const search = { runsPlanned: 100, states: 7 }
  const rows = [
    [{ search: undefined }, /^Every handler and timer ran.*--search 10000/],
    [{ search: { ...search, lateStates: 0 } }, /7 distinct states, and found no new one/],
    [{ search: { ...search, lateStates: 2 } }, /still finding new ones: 2 .*--search 400/],
    [{ unusedHandlers: [{ actors: ['a'], handlers: ['vote'] }] }, /^Handlers that never ran in a: vote/]
  ]
  for (const [coverage, expected] of rows)
    t.match(coverageLines({ unusedHandlers: [], ...coverage }).join(' '), expected)
})

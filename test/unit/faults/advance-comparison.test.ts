// Tests that the comparison of an advanced run with two waited ones can fail, and tolerates what it should.

import t from 'tap'
import { compare } from '../../e2e/advance-equals-waiting/compare.js'

const change = (what, atS, ...causes) => ({ what, atMs: 1000 * atS, causes })
const lost = (atS, ...causes) => change('lost', atS, ...causes)

/** Each row has the changes of the two waited runs and of the judged one, and the kinds of difference. */
const rows = {
  'equal runs pass': [[lost(10, 'a')], [lost(10, 'a')], [lost(10, 'a')], []],
  'a missing change fails': [[lost(10)], [lost(10)], [], ['missing']],
  'an extra change fails': [[], [], [lost(10)], ['extra']],
  'a repeated change fails': [[lost(10)], [lost(10)], [lost(10), lost(20)], ['extra']],
  'a time within the spread plus 5 s passes': [[lost(10)], [lost(13)], [lost(18)], []],
  'a later time fails': [[lost(10)], [lost(13)], [lost(18.1)], ['time']],
  'an earlier time fails': [[lost(10)], [lost(13)], [lost(4.9)], ['time']],
  'a missing cause fails': [[lost(10, 'a')], [lost(10, 'a')], [lost(10)], ['missing cause of lost']],
  'an extra cause fails': [[lost(10)], [lost(10)], [lost(10, 'a')], ['extra cause of lost']],
  'a change that varies is not judged': [[lost(10)], [], [lost(30)], []],
  'a cause that varies is not judged': [[lost(10, 'a')], [lost(10, 'b')], [lost(10)], []],
  'a varying cause does not excuse others': [[lost(9, 'a', 'b')], [lost(9, 'a')], [lost(9)], ['missing cause of lost']],
  'a change that may still be on time is not missing': [[lost(42)], [lost(42)], [], []],
  'a change that the waited runs may have just missed is not extra': [[], [], [lost(42)], []]
}

for (const [title, row] of Object.entries(rows)) {
  const [first, second, judged] = row.slice(0, 3).map(changes => ({ endMs: 45_000, changes }) as any)
  const kinds = compare(first, second, judged).differences.map(text => text.split(':')[0])
  t.strictSame(kinds, row[3], title)
}

// Tests the advice that a live restore gives about stale caches.

import t from 'tap'
import { describeStaleCaches } from '../../../lib/store/operations/index.js'

t.test('a restore advises a bump that is large enough', t => {
  const advise = (revision: number, previousRevision: number | undefined) =>
    describeStaleCaches({ backupRevision: 100, revision, previousRevision })
  t.match(advise(100, 300), /went back.*--bump-revision 1000000000\sand --mark-compacted/s)
  t.match(advise(1_000_000_100, 1_000_000_150), /bump was too small.*--bump-revision 2000000000\.$/s)
  t.match(advise(1_100, 1_100), /did not rise.*bump was too small/s)
  t.equal(advise(1_000_000_100, 300), undefined)
  t.equal(advise(100, 100), undefined)
  t.equal(advise(100, undefined), undefined)
  t.end()
})

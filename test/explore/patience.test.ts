// Tests how much patience an alarm's confirmation gets when `--for` is about to expire.

import t from 'tap'
import { patienceFor } from '../../lib/explore/analysis/index.js'

t.test('what is left has to do, unless the operator may be waiting for a timer', async t => {
  const usual = { patienceMs: 65_000, shortPatienceMs: 4_000, leftMs: 40_000, hasHealedLate: false }
  const rows: [name: string, codesOfSteps: number[][], allowance: object, ms: number][] = [
    ['no --for', [[200]], { leftMs: Number.POSITIVE_INFINITY }, 65_000],
    ['all writes worked', [[201, 200]], {}, 40_000],
    ['it wrote nothing', [[]], {}, 40_000],
    ['its last write failed', [[200, 409]], {}, 65_000],
    ['it noted an error of the server in a status', [[500, 200]], {}, 65_000],
    ['it got over a conflict', [[409, 200]], {}, 40_000],
    ['a write failed in an earlier step', [[500], [200]], {}, 40_000],
    ['it has been seen to heal late', [[200]], { hasHealedLate: true }, 65_000],
    ['a usual timer just fits', [[200]], { leftMs: 35_000 }, 35_000],
    ['a usual timer does not fit', [[200]], { leftMs: 34_999 }, 65_000],
    ['the time is over', [[200]], { leftMs: -1 }, 65_000],
    ['less than twice the first patience is left', [[200]], { shortPatienceMs: 21_000 }, 65_000],
    ['the user grants less than is left', [[200]], { patienceMs: 5_000 }, 5_000]
  ]
  for (const [name, codes, allowance, ms] of rows) {
    const steps = codes.map(its => ({ requests: its.map(code => ({ code })) }))
    t.equal(patienceFor({ steps }, { ...usual, ...allowance }), ms, name)
  }
  const requests = [{ code: 409, fault: 'api-1' }, { code: 200 }]
  t.equal(patienceFor({ steps: [{ requests }] }, usual), 65_000, 'it noted an injected conflict in a status')
})

// Tests the timeout for confirming an anomaly when `--for` is about to expire, and the notice about timeouts that the
// clock may cause.

import t from 'tap'
import { clockTimeoutNotices, recoveryTimeoutFor } from '../../../../lib/testing/explore/analysis/index.js'

t.test('the timeout is cut to the remaining time, unless the operator may be waiting for a timer', async t => {
  const defaults = { patienceMs: 65_000, shortPatienceMs: 4_000, leftMs: 40_000, hasHealedLate: false }
  const rows: [name: string, codesOfSteps: number[][], allowance: object, ms: number][] = [
    ['no --for', [[200]], { leftMs: Number.POSITIVE_INFINITY }, 65_000],
    ['all writes succeeded', [[201, 200]], {}, 40_000],
    ['the operator wrote nothing', [[]], {}, 40_000],
    ['the last write failed', [[200, 409]], {}, 65_000],
    ['a server error was followed by a successful write', [[500, 200]], {}, 65_000],
    ['the operator recovered from a conflict', [[409, 200]], {}, 40_000],
    ['a write failed in an earlier step', [[500], [200]], {}, 40_000],
    ['the operator has recovered late before', [[200]], { hasHealedLate: true }, 65_000],
    ['a typical retry timer just fits in the remaining time', [[200]], { leftMs: 35_000 }, 35_000],
    ['a typical retry timer does not fit in the remaining time', [[200]], { leftMs: 34_999 }, 65_000],
    ['no time remains', [[200]], { leftMs: -1 }, 65_000],
    ['less than twice the short timeout remains', [[200]], { shortPatienceMs: 21_000 }, 65_000],
    ['the configured timeout is shorter than the remaining time', [[200]], { patienceMs: 5_000 }, 5_000]
  ]
  for (const [name, codes, overrides, ms] of rows) {
    const steps = codes.map(stepCodes => ({ requests: stepCodes.map(code => ({ code })) }))
    t.equal(recoveryTimeoutFor({ steps }, { ...defaults, ...overrides }), ms, name)
  }
  const requests = [{ code: 409, fault: 'api-1' }, { code: 200 }]
  t.equal(
    recoveryTimeoutFor({ steps: [{ requests }] }, defaults),
    65_000,
    'an injected conflict was followed by a successful write'
  )
})

t.test('a timeout in the log gets one notice if the operator follows the clock', async t => {
  const rows: [log: string, followsClock: true | undefined, notices: number][] = [
    ['context deadline exceeded', true, 1],
    ['code = DeadlineExceeded', true, 1],
    ['timed out waiting for the condition', true, 1],
    ['TimeoutError: aborted', true, 1],
    ['watching with timeoutSeconds=300', true, 0],
    ['context deadline exceeded', undefined, 0]
  ]
  for (const [log, followsClock, count] of rows)
    t.equal(clockTimeoutNotices(Array(2).fill({ log, followsClock })).length, count, log)
})

// Tests that durations are parsed like Go's `time.ParseDuration`.

import t from 'tap'
import { parseGoDuration } from '../../../../lib/runtime/std/index.js'

t.test('durations that Go accepts parse to the same value', async t => {
  const cases: [text: string, nanos: bigint][] = [
    ['-0', 0n],
    ['+1h2m3.5s', 3_723_500_000_000n],
    ['.5s1.s', 1_500_000_000n],
    ['1us1µs1μs', 3_000n],
    ['1.9ns', 1n],
    ['0.3333333333333333333h', 1_200_000_000_000n],
    [`${'0'.repeat(300)}1ms`, 1_000_000n],
    ['9223372036854775807ns', 2n ** 63n - 1n],
    ['-9223372036854775808ns', -(2n ** 63n)]
  ]
  for (const [text, nanos] of cases) t.equal(parseGoDuration(text), nanos, text)
})

t.test('durations that Go rejects are rejected', async t => {
  const texts = [
    '',
    '-',
    '00',
    '5',
    '1s5',
    's',
    '.s',
    '1.2.3s',
    '1d',
    '1 s',
    '1s-1s',
    '1constructor',
    '9223372036854775808ns',
    '2562048h'
  ]
  for (const text of texts) t.equal(parseGoDuration(text), undefined, text)
})

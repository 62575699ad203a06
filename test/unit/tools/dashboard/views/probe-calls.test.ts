// Tests the rows and sentences that show the calls of probes.

import t from 'tap'
import {
  callPaths,
  describeFailure,
  failuresAt,
  nextFailureUs,
  probeRowsOf,
  snapToFailure
} from '../../../../../lib/tools/dashboard/views/index.js'

const calls = (probe: string, fields = {}) => ({
  ...{ what: 'calls', atUs: 0, probe, sinceUs: 10_000, untilUs: 20_000, count: 1, failure: '', succeeded: 0 },
  ...{ clientNodes: [], endpoint: '', pod: '', podNode: '', ...fields }
})
const failed = (probe: string, fields = {}) => calls(probe, { failure: 'refused', ...fields })

t.test('the probes with the most failed calls get their own rows', async t => {
  const cases = [
    [[calls('a')], ['a']],
    [[calls('a'), calls('b')], ['2 probes']],
    [
      [calls('a'), failed('b')],
      ['b', 'a']
    ],
    [
      [calls('a'), calls('b'), failed('c')],
      ['c', '2 other probes']
    ],
    [[1, 2, 3, 4, 5].map(count => failed(`p${count}`, { count })), ['p5', 'p4', 'p3', '2 other probes']]
  ]
  for (const [records, labels] of cases)
    t.strictSame(
      probeRowsOf(records).map(({ label }) => label),
      labels
    )
})

t.test('a short failure stays visible and can be clicked, and a partial one has half the height', async t => {
  const range = { fromUs: 0, toUs: 100_000_000 }
  const records = [failed('a'), failed('a', { sinceUs: 50_000_000, untilUs: 200_000_000, succeeded: 1 })]
  t.strictSame(callPaths(records, range), {
    succeeded: '',
    failed: 'M0.0001 1h0.0030v-1h-0.0030z',
    partly: 'M0.5000 1h0.5000v-0.5h-0.5000z'
  })
  t.strictSame(
    [200_000, 30_000_000, 60_000_000].map(us => snapToFailure(records, us, range)),
    [10_000, 30_000_000, 60_000_000]
  )
})

t.test('a link whose time is rounded shows its failure, and the next failure after the last is the first', async t => {
  const records = [calls('a'), failed('a'), failed('b', { sinceUs: 15_000, untilUs: 30_000 })]
  t.strictSame(
    [0, 9_600, 16_000, 20_000].map(us =>
      failuresAt(records, us)
        .map(({ probe }) => probe)
        .join('')
    ),
    ['', 'a', 'ba', 'b']
  )
  t.strictSame(
    [0, 10_000, 15_000].map(us => nextFailureUs(records, us)),
    [10_000, 15_000, 10_000]
  )
})

t.test('a failure says as much about its destination as is known', async t => {
  const cases = [
    [{}, '1 call failed: refused'],
    [
      { count: 2, clientNodes: ['n1', 'n2'], endpoint: '10.0.0.1' },
      '2 calls from n1 and n2 to 10.0.0.1 failed: refused'
    ],
    [
      { clientNodes: ['n1'], endpoint: '10.0.0.1', pod: 'shop/web', podNode: 'n2' },
      '1 call from n1 to the pod shop/web on n2 failed: refused'
    ]
  ]
  for (const [fields, expected] of cases) {
    const { before, after } = describeFailure(failed('a', fields))
    t.equal(`${before}${fields.pod ?? ''}${after}`, expected)
  }
})

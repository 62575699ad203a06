// Tests the verdict on a run, given only its events.

import t from 'tap'
import { RunChecker, type RunEvent } from '../../../../lib/tools/user-actors/index.js'
import { actorsImport, loadSource } from './fixture-run-user-files.js'

const systemOf = (fields: string) =>
  loadSource(`${actorsImport} const idle = start({ init() {}, on: {} })
    export default defineSystem({ machines: { a: { x: idle }, b: { x: idle } }, settleMs: 1, ${fields} })`)

const published = (atUs: number, address: string, facts = {}): RunEvent => ({ what: 'shown', atUs, address, facts })
const down = (atUs: number, address: string, reason = 'killed'): RunEvent => ({ what: 'down', atUs, address, reason })
const healed: RunEvent = { what: 'healed', atUs: 1000 }
const operation = (
  fromUs: number,
  atUs: number,
  kind: 'read' | 'write',
  value: string,
  outcome: 'ok' | 'failed' | 'unknown' = 'ok'
): RunEvent[] => {
  const name = { address: 'a/x', id: `${kind} ${fromUs}`, value }
  return [
    { what: 'invoked', atUs: fromUs, kind, key: 'k', ...name },
    { what: 'returned', atUs, outcome, ...name }
  ]
}

/** The expected verdict is the time of the failure, or 'passes' or 'unknown'. */
type Row = readonly [name: string, events: readonly RunEvent[], verdict: number | 'passes' | 'unknown']

const testVerdicts = (name: string, fields: string, rows: readonly Row[]) =>
  t.test(name, async t => {
    const system = await systemOf(fields)
    for (const [name, events, expected] of rows) {
      const checker = new RunChecker(system)
      for (const event of events.toSorted((a, b) => a.atUs - b.atUs)) checker.handleEvent(event)
      const { failure, unknown } = checker.verdict(2000)
      t.equal(failure?.atUs ?? (unknown === undefined ? 'passes' : 'unknown'), expected, name)
    }
  })

const leads = { leads: true }
testVerdicts('always', 'always: { one: facts => Object.values(facts).filter(one => one.leads).length < 2 }', [
  [
    'two leaders for a single moment violate the invariant',
    [published(3, 'a/x'), published(1, 'a/x', leads), published(2, 'b/x', leads)],
    2
  ],
  [
    "an actor's facts are cleared when it dies",
    [published(1, 'a/x', leads), down(2, 'a/x'), published(3, 'b/x', leads)],
    'passes'
  ],
  ['a broken rule fails the run', [published(1, 'a/x', leads), down(2, 'a/x', 'failed: it threw')], 2],
  ['a run without any facts is inconclusive', [published(1, 'a/x')], 'unknown']
])

const [busy, done] = [{ isBusy: true }, { isBusy: false }]
const initialEvents = [published(1, 'a/x', busy), published(1, 'b/x'), healed]
testVerdicts('eventually', `eventually: { done: facts => !facts['a/x'].isBusy }`, [
  ['a condition that never holds fails', initialEvents, 2000],
  [
    'a condition that holds briefly in the second half passes',
    [...initialEvents, published(1600, 'a/x', done), published(1700, 'a/x', busy)],
    'passes'
  ],
  [
    'a condition that holds only in the first half fails',
    [...initialEvents, published(1100, 'a/x', done), published(1200, 'a/x', busy)],
    2000
  ],
  ['a condition that holds from the first half on passes', [...initialEvents, published(1100, 'a/x', done)], 'passes'],
  ['a condition that holds only because an actor is down fails', [...initialEvents, down(1100, 'a/x')], 2000],
  [
    'a fault after the healing makes the run inconclusive',
    [...initialEvents, { what: 'struck', atUs: 1100 }],
    'unknown'
  ]
])

testVerdicts('operations', '', [
  ['a run without operations is inconclusive', [], 'unknown'],
  ['a stale read fails', [...operation(1, 2, 'write', '1'), ...operation(3, 4, 'read', 'null')], 4],
  [
    'a stale read that starts in the turn that ended the write fails',
    [...operation(1, 2, 'write', '1'), ...operation(2, 4, 'read', 'null')],
    4
  ],
  [
    'a read that is concurrent with a write may return the old value',
    [...operation(1, 3, 'write', '1'), ...operation(2, 4, 'read', 'null')],
    'passes'
  ],
  [
    'an indeterminate write may take effect later',
    [...operation(1, 2, 'write', '1', 'unknown'), ...operation(3, 4, 'read', 'null'), ...operation(5, 6, 'read', '1')],
    'passes'
  ],
  [
    'reading the value of a rejected write fails',
    [...operation(1, 2, 'write', '1', 'failed'), ...operation(3, 4, 'read', '1')],
    4
  ]
])

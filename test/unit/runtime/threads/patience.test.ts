// Tests how long the steps of an advance wait for a cluster that is not idle.

import t from 'tap'
import { type Obstruction, Patience } from '../../../../lib/runtime/threads/clocks/patience.js'

/** Returns when a step gives up on an obstruction that lasts. */
function waitOf(patience: Patience, obstructionAt: (ms: number) => Obstruction, turnsPerMs: number): number {
  let waitedMs = 0
  while (patience.keepsWaiting(obstructionAt(waitedMs), waitedMs, turnsPerMs * waitedMs)) waitedMs += 10
  return waitedMs
}

const busy = (): Obstruction => ({ reason: 'busy' })

t.test('a cluster under load is waited for once, and again after it was idle', async t => {
  const patience = new Patience(false)
  t.strictSame([waitOf(patience, busy, 100), waitOf(patience, busy, 100)], [2_000, 50])
  t.equal(patience.keepsWaiting(undefined, 0, 0), false)
  t.equal(waitOf(patience, busy, 100), 2_000)
})

t.test('a slow machine gets longer than a loaded cluster, but a stuck thread only once', async t => {
  const patience = new Patience(false)
  t.strictSame([waitOf(patience, busy, 0), waitOf(patience, busy, 0), waitOf(patience, busy, 0)], [10_000, 50, 50])
})

t.test('a program that does not respond is waited for once, and quick I/O always', async t => {
  const patience = new Patience(false)
  const ioSince = (ageMs: number) => (ms: number) => ({ reason: 'io', ioAgeMs: ageMs + ms }) as const
  t.equal(waitOf(patience, ioSince(0), 0), 10_090)
  t.equal(waitOf(patience, ioSince(10_090), 0), 0)
  t.equal(waitOf(patience, ioSince(0), 0), 100)
})

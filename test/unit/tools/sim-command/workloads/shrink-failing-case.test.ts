import t from 'tap'
import {
  replayCommandOf,
  type ShrinkTrial,
  type ShrunkCase,
  type SimCase,
  shrink
} from '../../../../../lib/tools/sim-command/workloads/index.js'

const limits = { forMs: 12_000, forMsMin: 500 }
const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at + 1)

/**
 * A fake bug that is triggered if a run has all of these strikes, and at least this duration and number of clients and
 * operations.
 */
interface Bug {
  readonly strikes: readonly number[]
  readonly forMs: number
  readonly clients: number
  readonly operations: number
}

function trialOf({ options }: SimCase, bug: Bug): ShrinkTrial {
  const forMs = options.forMs ?? limits.forMs
  const strikes = (options.strikes ?? range(40)).filter(strike => strike * 100 <= forMs)
  const clients = Math.min(options.clients ?? 9, 9)
  const watchers = Math.min(options.watchers ?? 4, 4)
  const operations = Math.min(options.operations ?? 2000, forMs / 6)
  const hasAllStrikes = bug.strikes.every(strike => strikes.includes(strike))
  return {
    fails: hasAllStrikes && forMs >= bug.forMs && clients >= bug.clients && operations >= bug.operations,
    strikes,
    clients,
    watchers,
    operations
  }
}

function shrinkFully(bug: Bug): ShrunkCase & { rounds: number } {
  const start: SimCase = { workload: 'kv', seed: 7, options: {} }
  const shrinker = shrink(start, trialOf(start, bug), limits)
  let rounds = 0
  let next = shrinker.next()
  for (; next.done !== true; rounds++) next = shrinker.next(next.value.map(candidate => trialOf(candidate, bug)))
  return { ...next.value, rounds }
}

t.test('shrinking removes everything that the failure does not need', async t => {
  const bugs: [string, Bug][] = [
    ['no strike', { strikes: [], forMs: 0, clients: 0, operations: 0 }],
    ['one strike', { strikes: [3], forMs: 1000, clients: 2, operations: 10 }],
    ['two strikes far apart', { strikes: [2, 39], forMs: 0, clients: 1, operations: 1 }],
    ['five strikes', { strikes: [1, 5, 9, 17, 33], forMs: 5000, clients: 9, operations: 500 }],
    ['the whole run', { strikes: range(40), forMs: 12_000, clients: 9, operations: 2000 }]
  ]
  for (const [name, bug] of bugs) {
    const { case: minimized, trial, rounds } = shrinkFully(bug)
    t.ok(trial.fails && trialOf(minimized, bug).fails, `${name}: the shrunk case still fails`)
    t.strictSame(trial.strikes, bug.strikes, `${name}: only the required strikes remain`)
    t.equal(trial.clients, bug.clients, name)
    t.equal(trial.watchers, 0, name)
    t.ok(trial.operations <= Math.max(1, bug.operations), `${name}: ${trial.operations} operations`)
    const minimumMs = Math.max(bug.forMs, 500, 100 * Math.max(0, ...bug.strikes))
    t.ok(
      (minimized.options.forMs ?? limits.forMs) <= minimumMs * 1.3,
      `${name}: ${minimized.options.forMs} ms is close to the minimum of ${minimumMs} ms`
    )
    t.ok(rounds < 200, `${name}: ${rounds} rounds`)
  }
})

t.test('shrinking leaves a failing simulation unchanged if no smaller version fails', async t => {
  const start: SimCase = { workload: 'kv', seed: 7, options: {} }
  const trial = trialOf(start, { strikes: [], forMs: 0, clients: 0, operations: 0 })
  const shrinker = shrink(start, trial, limits)
  let next = shrinker.next()
  while (next.done !== true) next = shrinker.next(next.value.map(() => ({ ...trial, fails: false })))
  t.strictSame(next.value, { case: start, trial })
})

t.test('a workload, seed and options are formatted as one `kabuki sim` command line', async t => {
  const rows: [SimCase, string][] = [
    [{ workload: 'kv', seed: 7, options: {} }, 'kabuki sim --workload kv --seed 7'],
    [
      {
        workload: 'txn',
        seed: 0,
        options: { forMs: 4000, faults: ['crashThread', 'isolate'], strikes: [3, 9, 14], clients: 2 }
      },
      'kabuki sim --workload txn --seed 0 --for 4s --faults crashThread,isolate --strikes 3,9,14 --clients 2'
    ],
    [
      { workload: 'watch', seed: 1, options: { forMs: 1500, faults: [], strikes: [], watchers: 0, operations: 12 } },
      'kabuki sim --workload watch --seed 1 --for 1500ms --faults none --strikes none --watchers 0 --operations 12'
    ]
  ]
  for (const [candidate, line] of rows) t.equal(replayCommandOf(candidate), line)
})

// Tests the properties in figure 3 of the Raft paper, and the guarantees built on them, under random network faults and
// crashes. The test cluster checks them after every event. Each seed has a safety phase with faults, and then a
// liveness phase in which the healed cluster must converge.

import t from 'tap'
import { isLong } from '../../../support/long.js'
import { checkConvergence, fuzzRaft, membershipFuzzOptions } from './fuzzer.js'

const seeds = Number(process.env.RAFT_SEEDS ?? (isLong ? 1000 : 150))

const first = Number(process.env.RAFT_SEED ?? 1)
const last = process.env.RAFT_SEED === undefined ? seeds : first

t.test(
  'Raft stays safe and converges under random faults, membership changes, disk losses and leadership transfers',
  async t => {
    let committed = 0
    let completedReads = 0
    let changed = 0
    let joint = 0
    let rejoined = 0
    for (let seed = first; seed <= last; seed++) {
      try {
        const cluster = fuzzRaft(seed, membershipFuzzOptions(seed))
        committed += cluster.acknowledged
        completedReads += cluster.readResults.size
        changed += cluster.memberships.length - 1
        joint += cluster.memberships.filter(({ membership }) => membership.outgoing !== undefined).length
        const problem = checkConvergence(cluster)
        rejoined += cluster.rejoined
        if (problem !== undefined) t.fail(`seed ${seed} does not converge: ${problem}`)
      } catch (error) {
        t.fail(`seed ${seed}: ${error instanceof Error ? error.message : error}`, {
          stack: (error instanceof Error && error.stack) || ''
        })
      }
    }
    t.comment(
      `${committed} entries committed, ${completedReads} reads answered, ${changed} changes, ${joint} of them joint, ${rejoined} rejoined`
    )
    if (process.env.RAFT_SEED !== undefined) return
    t.ok(committed > seeds * 10, 'entries are committed')
    t.ok(completedReads > seeds * 3, 'reads complete')
    t.ok(changed > seeds * 2, 'the membership changes')
    t.ok(joint > seeds / 6, 'joint changes occur')
    t.ok(rejoined > seeds / 10, 'members rejoin')
  }
)

t.test('Raft stays safe under random faults, and converges after they end', async t => {
  let committed = 0
  let completedReads = 0
  let terms = 0
  let snapshots = 0
  for (let seed = first; seed <= last; seed++) {
    try {
      const cluster = fuzzRaft(seed)
      committed += cluster.acknowledged
      completedReads += cluster.readResults.size
      terms += Math.max(...cluster.members.map(member => member.disk.hardState.term))
      const problem = checkConvergence(cluster)
      snapshots += cluster.members.filter(member => member.disk.snapshot !== null).length
      if (problem !== undefined) t.fail(`seed ${seed} does not converge: ${problem}`)
    } catch (error) {
      t.fail(`seed ${seed}: ${error instanceof Error ? error.message : error}`, {
        stack: (error instanceof Error && error.stack) || ''
      })
    }
  }
  t.comment(
    `${committed} entries committed, ${completedReads} reads answered, ${terms} terms, ${snapshots} members with snapshots`
  )
  if (process.env.RAFT_SEED !== undefined) return
  // A run in which nothing happens would prove nothing.
  t.ok(committed > seeds * 10, 'entries are committed')
  t.ok(completedReads > seeds * 3, 'reads complete')
  t.ok(terms > seeds * 3, 'leaders change')
  t.ok(snapshots > seeds, 'snapshots are taken')
})

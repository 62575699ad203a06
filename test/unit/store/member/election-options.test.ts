// Tests that etcd's --pre-vote, --heartbeat-interval and --election-timeout are validated, and reach the store's
// members.

import t from 'tap'
import { readStartOptions } from '../../../../bin/commands/up/start-cluster-options.js'
import { resolveClusterConfig } from '../../../../lib/hosts/threads/assemble-cluster.js'
import { buildTopology, simulatedEnvironment } from '../../../../lib/kubernetes/topology/index.js'
import { raftConfigOf, tickMsOf } from '../../../../lib/store/member/config.js'
import { readSubmittedExperiment } from '../../../../lib/tools/chaos/experiment/index.js'
import { FakeDisk, MemberHarness, peers, self } from './member-harness.js'

async function timingOf(options) {
  const { machines } = buildTopology(
    resolveClusterConfig(await readStartOptions({ timing: 'kubernetes', ...options })),
    simulatedEnvironment
  )
  const { args } = machines.flatMap(({ children }) => children).find(({ actor }) => actor === 'store')
  const { preVote = true, heartbeatTicks, electionTicks, electionJitterTicks } = raftConfigOf({ self }, args)
  return [
    preVote,
    ...[heartbeatTicks, electionTicks, electionTicks + electionJitterTicks].map(ticks => ticks * tickMsOf(args))
  ]
}

t.test("the defaults are etcd's, and an option changes only its own value", async t => {
  t.strictSame(await timingOf({}), [true, 100, 1000, 2000])
  t.strictSame(await timingOf({ timing: 'quick' }), [true, 100, 500, 1000])
  t.strictSame(await timingOf({ timing: 'quick', heartbeatIntervalMs: 200 }), [true, 200, 1000, 2000])
  t.strictSame(await timingOf({ preVote: false }), [false, 100, 1000, 2000])
  t.strictSame(await timingOf({ preVote: true, electionTimeoutMs: 5000 }), [true, 100, 5000, 10_000])
  t.strictSame(await timingOf({ flags: ['--pre-vote=false', '--heartbeat-interval=50'] }), [false, 50, 1000, 2000])
})

t.test('values that etcd rejects are rejected', async t => {
  const tooShort = /election timeout \(1000 ms\) must be at least 5 times the heartbeat interval \(201 ms\)/
  await t.rejects(timingOf({ heartbeatIntervalMs: 201 }), tooShort)
  t.throws(
    () => readSubmittedExperiment({ text: 'cluster: { heartbeatIntervalMs: 201 }\nsteps: [{ wait: 1s }]' }),
    tooShort
  )
  await t.rejects(timingOf({ electionTimeoutMs: 50_001 }), /--election-timeout.*50000/)
  await t.rejects(timingOf({ flags: ['--pre-vote=maybe'] }), /--pre-vote/)
})

t.test("an experiment's cluster accepts durations with a unit", async t => {
  const clusterOf = (fields: string) =>
    readSubmittedExperiment({ text: `cluster: { ${fields} }\nsteps: [{ wait: 1s }]` }).cluster
  t.strictSame(clusterOf('electionTimeout: 1s, heartbeatInterval: 50ms, nodeGrace: 5s'), {
    electionTimeoutMs: 1000,
    heartbeatIntervalMs: 50,
    nodeGraceMs: 5000
  })
  t.throws(() => clusterOf('electionTimeout: 400ms'), /cluster.electionTimeout: .*at least 5 times/)
  t.throws(() => clusterOf('electionTimeout: 51s'), /must be from 50ms to 50s/)
  t.throws(() => clusterOf('electionTimeout: 1s, electionTimeoutMs: 1000'), /is the same as electionTimeoutMs/)
})

t.test('without pre-vote, the first member does not campaign as soon as it restarts', async t => {
  const config = { raft: { preVote: false } }
  const hasCampaigned = (disk: FakeDisk, incarnation: number): boolean => {
    const harness = new MemberHarness([self, ...peers], disk, config, incarnation)
    for (const peer of peers) harness.reply(peer, 'currentTerm', { term: 0, lastIndex: 0 })
    harness.settle()
    return harness.sentRaftMessages().some(({ type }) => type === 'vote')
  }
  const disk = new FakeDisk()
  t.ok(hasCampaigned(disk, 1), 'it starts the first election of a new store')
  t.notOk(hasCampaigned(disk, 2))
})

// Tests when a member may take part in electing a new leader if reads rely on the leader's lease.

import t from 'tap'
import { alone, Bench, BenchDisk, peers, self } from './bench.js'

const leased = { leaseReads: true, supervisor: 'root/cluster' }
const machine = 'root/control-0'

/** Creates the disk of a member that has already run in a three-member store. */
function formerly(): BenchDisk {
  const disk = new BenchDisk()
  const former = new Bench([self, ...peers], disk, leased)
  former.raft({ type: 'append', from: peers[0], to: self, term: 3, prevIndex: 0, prevTerm: 0, entries: [], commit: 0 })
  former.settle()
  return disk
}

const asksForVotes = (bench: Bench): boolean => bench.messages().some(({ type }) => type === 'preVote')

const born = (cluster: number, own: number): Bench => {
  const bench = new Bench([self, ...peers], formerly(), leased, 2)
  bench.reply(machine, 'children', [{ address: self, restarts: own }])
  bench.reply('root/cluster', 'children', [{ address: machine, restarts: cluster }])
  for (const peer of peers) bench.reply(peer, 'currentTerm', { term: 3 })
  bench.settle()
  return bench
}

t.test("a restarted member waits for the leader's lease to expire before it campaigns, unless the whole cluster restarted", async t => {
  t.ok(asksForVotes(born(0, 0)), 'the member campaigns immediately after a restart of the whole cluster')
  for (const [cluster, own, what] of [
    [0, 1, 'alone'],
    [1, 0, 'the member waits after a restart of its machine']
  ] as const) {
    const bench = born(cluster, own)
    t.notOk(asksForVotes(bench), what)
    bench.tick(60)
    t.ok(asksForVotes(bench), 'the member campaigns once the lease has expired')
  }
})

t.test("a new member or a single member is not bound by an earlier leader's lease", async t => {
  const bench = new Bench([self, ...peers], new BenchDisk(), leased)
  t.equal(bench.reply(machine, 'children', []), false, 'a new member does not ask its supervisor about restarts')
  const disk = new BenchDisk()
  alone(disk, leased)
  t.equal(new Bench([self], disk, leased, 2).reply(machine, 'children', []), false)
})

t.test('a follower campaigns early after its leader is reported dead only if the actor at that address does not lead', async t => {
  for (const [leads, isFree] of [
    [false, true],
    [true, false]
  ] as const) {
    const bench = new Bench([self, ...peers], new BenchDisk(), leased)
    bench.raft({ type: 'heartbeat', from: peers[0], to: self, term: 3, commit: 0, round: 1 })
    bench.settle()
    bench.dies(peers[0])
    t.ok(bench.reply(peers[0], 'leads', { leads }))
    bench.tick(3)
    t.equal(asksForVotes(bench), isFree, `the follower campaigns only if the peer does not lead (leads: ${leads})`)
  }
})

t.test('a member reports whether it is the leader in a given term', async t => {
  const bench = alone(undefined, leased)
  const { term } = bench.answer(bench.put('currentTerm', undefined))
  t.strictSame(bench.answer(bench.put('leads', { term })), { leads: true })
  t.strictSame(bench.answer(bench.put('leads', { term: term + 1 })), { leads: false })
})

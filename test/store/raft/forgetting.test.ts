// Tests that entries that every member holds are dropped from memory before a snapshot covers them.

import t from 'tap'
import type { Cluster } from './cluster.js'
import { elect, led, ofType, proposeMany } from './led.js'

const firstIndexes = (made: Cluster, ids: string): number[] => [...ids].map(id => made.raft(id).status().firstIndex)

function write(made: Cluster, id: string, count: number): void {
  proposeMany(made, id, count)
  made.settle()
}

t.test('a short log is kept, and a longer one drops the entries that all members hold', async t => {
  const made = led(3, { logBytesMin: 1000 })
  write(made, 'a', 5)
  t.strictSame(firstIndexes(made, 'abc'), [1, 1, 1])
  write(made, 'a', 20)
  write(made, 'a', 1)
  t.ok(Math.min(...firstIndexes(made, 'abc')) > 10)
})

t.test('entries that a member lacks are kept everywhere, so the next leader needs no snapshot for it', async t => {
  const made = led(3, { logBytesMin: 0 })
  write(made, 'a', 5)
  made.crash('c')
  write(made, 'a', 20)
  write(made, 'a', 1)
  t.strictSame(firstIndexes(made, 'ab'), [7, 7])
  made.crash('a')
  made.restart('c')
  for (let i = 0; i < 100 && !made.raft('b').isLeader; i++) made.pass(1)
  made.pass(10)
  t.equal(made.member('c').applied, 28)
  t.strictSame([made.member('b').disk.snapshot, made.member('c').disk.snapshot], [null, null])
})

t.test('after losing a link, a new leader resumes from the index that all members held, without a snapshot', async t => {
  const made = led(3, { logBytesMin: 0 })
  write(made, 'a', 5)
  write(made, 'a', 1)
  made.crash('a')
  for (let i = 0; i < 100 && !made.raft('b').isLeader; i++) made.pass(1)
  elect(made, 'b')
  made.act('b', raft => raft.peerDown('a'))
  made.restart('a')
  made.pass(10)
  t.equal(made.member('a').applied, 8)
  t.strictSame([made.member('b').disk.snapshot, ofType(made.network, 'snapshot')], [null, []])
})

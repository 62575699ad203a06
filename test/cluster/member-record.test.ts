// The record of a cluster in etcd: who gets in, with which number, and what the others are told.

import t from 'tap'
import { admit, type Candidate, type ClusterRecord, clockWasMoved, type Member, recordOf } from '../../lib/cluster/members/record.js'

const settings = { fixed: { '--service-cluster-ip-range': '10.96.0.0/16' }, agreed: { '--node-grace': '50s' } }
const member = (number: number, more: Partial<Member> = {}): Member => ({
  number,
  id: `d${number}`,
  host: 'here',
  port: 6443,
  kubernetesMinor: 34,
  isEphemeral: false,
  encryption: {},
  ...more
})
const shared = (...members: Member[]): ClusterRecord => ({ format: 1, id: 'c', authority: 'ours', isShared: true, settings, members })
const single = { ...shared(member(0)), isShared: false }
const pair = shared(member(0), member(1))
const loopback = { ...single, settings: { ...settings, fixed: { '--service-cluster-ip-range': '' } } }

const joiner = (own: Partial<Member> = {}, more: Partial<Candidate> = {}): Candidate => ({
  member: member(9, own),
  authority: 'ours',
  keysOf: 'c',
  memberOf: undefined,
  settings,
  ...more
})
const stranger = (more: Partial<Candidate> = {}, own: Partial<Member> = {}) => joiner(own, { authority: '', keysOf: undefined, ...more })
const second = (more: Partial<Candidate> = {}, own: Partial<Member> = {}) => joiner({ id: 'd1', ...own }, { memberOf: 'c', ...more })
const otherGrace = { settings: { ...settings, agreed: { '--node-grace': '8s' } } }
const otherRange = { settings: { ...settings, fixed: { '--service-cluster-ip-range': '10.97.0.0/16' } } }
const keys = (...secrets: string[]) => ({ encryption: { secrets } })

const cases: readonly (readonly [name: string, record: ClusterRecord | undefined, running: number[], Candidate, number | RegExp])[] = [
  ['an empty prefix, or one of an earlier release', undefined, [], stranger(), 0],
  ['a data directory whose etcd was emptied', undefined, [], stranger({ memberOf: 'c' }), 0],
  ['keys, and no cluster', undefined, [], joiner(), /no cluster is stored there/],
  ['a lost data directory', single, [], stranger(), 0],
  ['the old one after it', single, [], stranger({ authority: 'old', memberOf: 'c' }), 0],
  ['a stranger beside one that runs', single, [0], stranger(), /has not exported its keys/],
  ['a data directory of another cluster', single, [], stranger({ authority: 'x', memberOf: 'x' }), /belongs to cluster x/],
  ['keys of another cluster', pair, [], joiner({}, { keysOf: 'x' }), /keys belong to cluster x/],
  ['a stranger after the hand-over', pair, [], stranger(), /has a different CA/],
  ['an address for loopback Services', loopback, [], stranger({}, { address: '192.0.2.1' }), /have permanent loopback addresses/],
  ['the next', pair, [0], joiner(), 2],
  ['a number that was freed', shared(member(0), member(2)), [0], joiner(), 1],
  ['that of an ephemeral one that has ended', shared(member(0), member(1, { isEphemeral: true })), [0], joiner(), 1],
  ['not while it runs', shared(member(0), member(1, { isEphemeral: true })), [1], joiner(), 2],
  ['not while its nodes are deleted', shared(member(0), member(1, { isEphemeral: true, isRemoved: true })), [], joiner(), 2],
  ['a ninth', shared(...[0, 1, 2, 3, 4, 5, 6, 7].map(at => member(at))), [], joiner(), /at most 8 members/],
  ['a restart', pair, [0], second(), 1],
  ['a copy', pair, [1], second(), /is already running from a copy/],
  ['a removed one', shared(member(0)), [0], second(), /was removed/],
  ['one that is being removed', shared(member(0), member(1, { isRemoved: true })), [0], second(), /was removed/],
  ['a setting that differs', pair, [0], second(otherGrace), /--node-grace: the cluster has 50s, this kabuki 8s/],
  ['may change while no other runs', pair, [], second(otherGrace), 1],
  ['but not by a new member', pair, [], joiner({}, otherGrace), /must agree/],
  ['the range may not', pair, [], second(otherRange), /must agree/],
  ['a moved clock', { ...shared(member(0)), aloneBecause: clockWasMoved }, [0], joiner(), /clock was advanced/],
  ['a scaled one of its own', pair, [], second({ aloneBecause: clockWasMoved }), /clock was advanced/],
  ['which the last member may have', shared(member(1)), [], second({ aloneBecause: clockWasMoved }), 1],
  [
    'the next version beside a member that runs',
    pair,
    [0],
    second({}, { kubernetesMinor: 35 }),
    /serves Kubernetes 1.34.*stop all members/
  ],
  ['the next version while none runs', pair, [], second({}, { kubernetesMinor: 35 }), 1],
  ['a member that follows an upgrade', shared(member(0, { kubernetesMinor: 36 }), member(1)), [0], second({}, { kubernetesMinor: 36 }), 1],
  ['one that does not', shared(member(0, { kubernetesMinor: 35 }), member(1)), [], second(), /cannot go back to 1.34/],
  ['the last member skips a version', shared(member(1)), [], second({}, { kubernetesMinor: 36 }), /cannot skip to 1.36/],
  ['another machine without an address', pair, [0], joiner({ host: 'there' }), /with --advertise-address/],
  ['a key that is only read yet', pair, [0], second({}, keys('', 'k')), 1],
  ['one that the other lacks', pair, [0], second({}, keys('k', '')), /could not read each other's secrets/],
  ['a rotation', shared(member(0, keys('old', 'new')), member(1)), [0], second({}, keys('new', 'old')), 1],
  ['its last step too early', shared(member(0, keys('old', 'new')), member(1)), [0], second({}, keys('new')), /could not read/]
]

t.test('who gets in', async t => {
  for (const [name, record, running, candidate, expected] of cases) {
    const admitted = admit({ record, running: new Set(running) }, candidate)
    if (expected instanceof RegExp) t.match(typeof admitted === 'string' && admitted, expected, name)
    else {
      const own = typeof admitted === 'string' ? admitted : admitted.record.members.filter(({ number }) => number === expected)
      t.strictSame(own, [{ ...candidate.member, number: expected }], name)
    }
  }
})

t.test('what is no record', async t => {
  t.strictSame(recordOf(JSON.stringify(pair)), pair)
  for (const text of ['', 'null', '{"format":1}', JSON.stringify({ ...pair, members: [null] })]) t.match(recordOf(text), /is damaged/)
})

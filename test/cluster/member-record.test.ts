// Tests which processes may join a cluster in an external etcd, the member numbers they get, and the rejection messages.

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
  ['a process becomes member 0 if the prefix has no record', undefined, [], stranger(), 0],
  ['a member becomes member 0 after etcd was emptied', undefined, [], stranger({ memberOf: 'c' }), 0],
  ['keys are rejected if no cluster is stored', undefined, [], joiner(), /no cluster is stored there/],
  ['a new data directory replaces the only member if it is stopped', single, [], stranger(), 0],
  ['the old data directory can replace that member again', single, [], stranger({ authority: 'old', memberOf: 'c' }), 0],
  ['a process without keys cannot join a running cluster', single, [0], stranger(), /has not exported its keys/],
  ['a data directory of another cluster is rejected', single, [], stranger({ authority: 'x', memberOf: 'x' }), /belongs to cluster x/],
  ['the keys of another cluster are rejected', pair, [], joiner({}, { keysOf: 'x' }), /keys belong to cluster x/],
  ['a process without keys is rejected after the keys were exported', pair, [], stranger(), /has a different CA/],
  [
    'an advertised address is rejected if Services have loopback addresses',
    loopback,
    [],
    stranger({}, { address: '192.0.2.1' }),
    /have permanent loopback addresses/
  ],
  ['a new member gets the next number', pair, [0], joiner(), 2],
  ['a new member reuses a freed number', shared(member(0), member(2)), [0], joiner(), 1],
  ['a new member takes the number of a stopped ephemeral member', shared(member(0), member(1, { isEphemeral: true })), [0], joiner(), 1],
  ['a running ephemeral member keeps its number', shared(member(0), member(1, { isEphemeral: true })), [1], joiner(), 2],
  [
    'a number is not reused while its nodes are being deleted',
    shared(member(0), member(1, { isEphemeral: true, isRemoved: true })),
    [],
    joiner(),
    2
  ],
  ['a ninth member is rejected', shared(...[0, 1, 2, 3, 4, 5, 6, 7].map(at => member(at))), [], joiner(), /at most 8 members/],
  ['a restarted member keeps its number', pair, [0], second(), 1],
  ['a copy of a running member is rejected', pair, [1], second(), /is already running from a copy/],
  ['a removed member cannot rejoin', shared(member(0)), [0], second(), /was removed/],
  ['a member that is being removed cannot rejoin', shared(member(0), member(1, { isRemoved: true })), [0], second(), /was removed/],
  [
    'a different setting is rejected while another member runs',
    pair,
    [0],
    second(otherGrace),
    /--node-grace: the cluster has 50s, this kabuki 8s/
  ],
  ['a member may change a setting while no other member runs', pair, [], second(otherGrace), 1],
  ['a new member cannot change a setting', pair, [], joiner({}, otherGrace), /must agree/],
  ['the Service range cannot change', pair, [], second(otherRange), /must agree/],
  [
    'a cluster whose clock was moved rejects new members',
    { ...shared(member(0)), aloneBecause: clockWasMoved },
    [0],
    joiner(),
    /clock was advanced/
  ],
  ['a member with a scaled clock is rejected', pair, [], second({ aloneBecause: clockWasMoved }), /clock was advanced/],
  ['the only member may scale its clock', shared(member(1)), [], second({ aloneBecause: clockWasMoved }), 1],
  [
    'an upgrade is rejected while another member runs',
    pair,
    [0],
    second({}, { kubernetesMinor: 35 }),
    /serves Kubernetes 1.34.*stop all members/
  ],
  ['an upgrade is allowed while no member runs', pair, [], second({}, { kubernetesMinor: 35 }), 1],
  [
    'a member can catch up with an upgraded cluster',
    shared(member(0, { kubernetesMinor: 36 }), member(1)),
    [0],
    second({}, { kubernetesMinor: 36 }),
    1
  ],
  [
    'a member with an older version is rejected',
    shared(member(0, { kubernetesMinor: 35 }), member(1)),
    [],
    second(),
    /cannot go back to 1.34/
  ],
  ['the only member cannot skip a version', shared(member(1)), [], second({}, { kubernetesMinor: 36 }), /cannot skip to 1.36/],
  ['a member on another machine needs an advertised address', pair, [0], joiner({ host: 'there' }), /with --advertise-address/],
  ['a member may add an encryption key for reading only', pair, [0], second({}, keys('', 'k')), 1],
  [
    'a member may not write with a key that another member lacks',
    pair,
    [0],
    second({}, keys('k', '')),
    /could not read each other's secrets/
  ],
  [
    'a member may rotate to a key that all members have',
    shared(member(0, keys('old', 'new')), member(1)),
    [0],
    second({}, keys('new', 'old')),
    1
  ],
  [
    'a member may not drop a key that another member still writes with',
    shared(member(0, keys('old', 'new')), member(1)),
    [0],
    second({}, keys('new')),
    /could not read/
  ]
]

t.test('a candidate gets the right member number or rejection message', async t => {
  for (const [name, record, running, candidate, expected] of cases) {
    const admitted = admit({ record, running: new Set(running) }, candidate)
    if (expected instanceof RegExp) t.match(typeof admitted === 'string' && admitted, expected, name)
    else {
      const own = typeof admitted === 'string' ? admitted : admitted.record.members.filter(({ number }) => number === expected)
      t.strictSame(own, [{ ...candidate.member, number: expected }], name)
    }
  }
})

t.test('a malformed cluster record is reported as damaged', async t => {
  t.strictSame(recordOf(JSON.stringify(pair)), pair)
  for (const text of ['', 'null', '{"format":1}', JSON.stringify({ ...pair, members: [null] })]) t.match(recordOf(text), /is damaged/)
})

// Tests which processes may join a cluster in an external etcd, the member numbers they get, and the rejection
// messages.

import t from 'tap'
import {
  admitMember,
  type ClusterMember,
  type ClusterRecord,
  clockMovedReason,
  type JoinCandidate,
  parseClusterRecord
} from '../../../../lib/hosts/threads/members/membership-record-and-join-rules.js'

const settings = { fixed: { '--service-cluster-ip-range': '10.96.0.0/16' }, agreed: { '--node-grace': '50s' } }
const member = (number: number, overrides: Partial<ClusterMember> = {}): ClusterMember => ({
  number,
  id: `d${number}`,
  host: 'here',
  port: 6443,
  kubernetesMinor: 34,
  isEphemeral: false,
  encryption: {},
  ...overrides
})
const shared = (...members: ClusterMember[]): ClusterRecord => ({
  format: 1,
  id: 'c',
  authority: 'ours',
  isShared: true,
  settings,
  members
})
const single = { ...shared(member(0)), isShared: false }
const pair = shared(member(0), member(1))
const loopback = { ...single, settings: { ...settings, fixed: { '--service-cluster-ip-range': '' } } }

const joiner = (entry: Partial<ClusterMember> = {}, overrides: Partial<JoinCandidate> = {}): JoinCandidate => ({
  member: member(9, entry),
  authority: 'ours',
  keysOf: 'c',
  memberOf: undefined,
  settings,
  ...overrides
})
const withoutKeys = (overrides: Partial<JoinCandidate> = {}, entry: Partial<ClusterMember> = {}) =>
  joiner(entry, { authority: '', keysOf: undefined, ...overrides })
const memberOne = (overrides: Partial<JoinCandidate> = {}, entry: Partial<ClusterMember> = {}) =>
  joiner({ id: 'd1', ...entry }, { memberOf: 'c', ...overrides })
const otherGrace = { settings: { ...settings, agreed: { '--node-grace': '8s' } } }
const otherRange = { settings: { ...settings, fixed: { '--service-cluster-ip-range': '10.97.0.0/16' } } }
const keys = (...secrets: string[]) => ({ encryption: { secrets } })

const cases: readonly (readonly [
  name: string,
  record: ClusterRecord | undefined,
  running: number[],
  JoinCandidate,
  number | RegExp
])[] = [
  ['a process becomes member 0 if the prefix has no record', undefined, [], withoutKeys(), 0],
  ['a member becomes member 0 after etcd was emptied', undefined, [], withoutKeys({ memberOf: 'c' }), 0],
  ['keys are rejected if no cluster is stored', undefined, [], joiner(), /no cluster is stored there/],
  ['a new data directory replaces the only member if it is stopped', single, [], withoutKeys(), 0],
  [
    'the old data directory can replace that member again',
    single,
    [],
    withoutKeys({ authority: 'old', memberOf: 'c' }),
    0
  ],
  ['a process without keys cannot join a running cluster', single, [0], withoutKeys(), /has not exported its keys/],
  [
    'a data directory of another cluster is rejected',
    single,
    [],
    withoutKeys({ authority: 'x', memberOf: 'x' }),
    /belongs to cluster x/
  ],
  ['the keys of another cluster are rejected', pair, [], joiner({}, { keysOf: 'x' }), /keys belong to cluster x/],
  ['a process without keys is rejected after the keys were exported', pair, [], withoutKeys(), /has a different CA/],
  [
    'an advertised address is rejected if Services have loopback addresses',
    loopback,
    [],
    withoutKeys({}, { address: '192.0.2.1' }),
    /have permanent loopback addresses/
  ],
  ['a new member gets the next number', pair, [0], joiner(), 2],
  ['a new member reuses a freed number', shared(member(0), member(2)), [0], joiner(), 1],
  [
    'a new member takes the number of a stopped ephemeral member',
    shared(member(0), member(1, { isEphemeral: true })),
    [0],
    joiner(),
    1
  ],
  [
    'a running ephemeral member keeps its number',
    shared(member(0), member(1, { isEphemeral: true })),
    [1],
    joiner(),
    2
  ],
  [
    'a number is not reused while its nodes are being deleted',
    shared(member(0), member(1, { isEphemeral: true, isRemoved: true })),
    [],
    joiner(),
    2
  ],
  [
    'a ninth member is rejected',
    shared(...[0, 1, 2, 3, 4, 5, 6, 7].map(at => member(at))),
    [],
    joiner(),
    /at most 8 members/
  ],
  ['a restarted member keeps its number', pair, [0], memberOne(), 1],
  ['a copy of a running member is rejected', pair, [1], memberOne(), /is already running from a copy/],
  ['a removed member cannot rejoin', shared(member(0)), [0], memberOne(), /was removed/],
  [
    'a member that is being removed cannot rejoin',
    shared(member(0), member(1, { isRemoved: true })),
    [0],
    memberOne(),
    /was removed/
  ],
  [
    'a different setting is rejected while another member runs',
    pair,
    [0],
    memberOne(otherGrace),
    /--node-grace: the cluster has 50s, this kabuki 8s/
  ],
  ['a member may change a setting while no other member runs', pair, [], memberOne(otherGrace), 1],
  ['a new member cannot change a setting', pair, [], joiner({}, otherGrace), /must agree/],
  ['the Service range cannot change', pair, [], memberOne(otherRange), /must agree/],
  [
    'a cluster whose clock was moved rejects new members',
    { ...shared(member(0)), aloneBecause: clockMovedReason },
    [0],
    joiner(),
    /clock was advanced/
  ],
  [
    'a member with a scaled clock is rejected',
    pair,
    [],
    memberOne({ aloneBecause: clockMovedReason }),
    /clock was advanced/
  ],
  ['the only member may scale its clock', shared(member(1)), [], memberOne({ aloneBecause: clockMovedReason }), 1],
  [
    'an upgrade is rejected while another member runs',
    pair,
    [0],
    memberOne({}, { kubernetesMinor: 35 }),
    /serves Kubernetes 1.34.*stop all members/
  ],
  ['an upgrade is allowed while no member runs', pair, [], memberOne({}, { kubernetesMinor: 35 }), 1],
  [
    'a member can catch up with an upgraded cluster',
    shared(member(0, { kubernetesMinor: 36 }), member(1)),
    [0],
    memberOne({}, { kubernetesMinor: 36 }),
    1
  ],
  [
    'a member with an older version is rejected',
    shared(member(0, { kubernetesMinor: 35 }), member(1)),
    [],
    memberOne(),
    /cannot go back to 1.34/
  ],
  [
    'the only member cannot skip a version',
    shared(member(1)),
    [],
    memberOne({}, { kubernetesMinor: 36 }),
    /cannot skip to 1.36/
  ],
  [
    'a member on another machine needs an advertised address',
    pair,
    [0],
    joiner({ host: 'there' }),
    /with --advertise-address/
  ],
  ['a member may add an encryption key for reading only', pair, [0], memberOne({}, keys('', 'k')), 1],
  [
    'a member may not write with a key that another member lacks',
    pair,
    [0],
    memberOne({}, keys('k', '')),
    /could not read each other's secrets/
  ],
  [
    'a member may rotate to a key that all members have',
    shared(member(0, keys('old', 'new')), member(1)),
    [0],
    memberOne({}, keys('new', 'old')),
    1
  ],
  [
    'a member may not drop a key that another member still writes with',
    shared(member(0, keys('old', 'new')), member(1)),
    [0],
    memberOne({}, keys('new')),
    /could not read/
  ]
]

t.test('a request to join a cluster gets the right member number or rejection message', async t => {
  for (const [name, record, running, candidate, expected] of cases) {
    const admitted = admitMember({ record, running: new Set(running) }, candidate)
    if (expected instanceof RegExp) t.match(typeof admitted === 'string' && admitted, expected, name)
    else {
      const entry =
        typeof admitted === 'string' ? admitted : admitted.record.members.filter(({ number }) => number === expected)
      t.strictSame(entry, [{ ...candidate.member, number: expected }], name)
    }
  }
})

t.test('a malformed cluster record is reported as damaged', async t => {
  t.strictSame(parseClusterRecord(JSON.stringify(pair)), pair)
  for (const text of ['', 'null', '{"format":1}', JSON.stringify({ ...pair, members: [null] })])
    t.match(parseClusterRecord(text), /is damaged/)
})

// Tests the translation of keys, versions and failures between our storage protocol and etcd.

import t from 'tap'
import { EtcdTranslator, KeyPrefix } from '../../../../lib/store/etcd-storage/index.js'
import { type Call, verifyMember } from '../../../../lib/store/etcd-storage/member-verification.js'
import { checkEtcdVersion, hasReliableProgress } from '../../../../lib/store/etcd-storage/supported-versions.js'
import {
  isMemberFailure,
  isTlsFailure,
  toStorageRejection
} from '../../../../lib/store/etcd-storage/translate-errors.js'

t.test('keys are mapped under the etcd prefix, with or without slashes around it', async t => {
  const table: readonly (readonly [prefix: string, key: string, inEtcd: string | undefined])[] = [
    ['/registry', '/registry/pods/a', '/registry/pods/a'],
    ['registry/', '/registry/pods/a', '/registry/pods/a'],
    ['/a/b/', '/registry/pods/a', '/a/b/pods/a'],
    ['/', '/registry/pods/a', '/pods/a'],
    ['/a', '/registry0', '/a0'],
    ['/a', '', ''],
    ['/a', '/elsewhere', undefined]
  ]
  for (const [prefix, key, inEtcd] of table)
    t.equal(new KeyPrefix(prefix).toEtcd(key), inEtcd, `the key ${key} is mapped correctly under the prefix ${prefix}`)
  const prefix = new KeyPrefix('/a')
  t.equal(prefix.fromEtcd('/a/pods/b'), '/registry/pods/b')
  t.equal(prefix.fromEtcd('/ab/pods/b'), undefined, 'a longer prefix with the same start does not match')
  t.equal(prefix.fromEtcd('compact_rev_key'), undefined)
  t.strictSame(
    prefix.rangeToEtcd('\0', '\0'),
    { key: '/a/', end: '/a0' },
    'the range of all keys maps to the prefix only'
  )
  t.strictSame(prefix.rangeToEtcd('/registry/', '/registry0'), { key: '/a/', end: '/a0' })
  t.equal(
    prefix.rangeToEtcd('/registry/', '\0'),
    undefined,
    'an open-ended range is rejected because it would exceed the prefix'
  )
  const translation = new EtcdTranslator(prefix)
  const inTxn = {
    compares: [],
    success: [{ type: 'put', key: '/elsewhere', value: new Uint8Array(0) }],
    failure: []
  } as const
  for (const rejection of [translation.rangeRequest({ key: '/elsewhere' }), translation.txnRequest(inTxn)])
    t.match(rejection, { code: 'invalid', definite: true, detail: /elsewhere/ })
})

t.test('a watch skips events outside the cluster prefix, but still advances its revision past them', async t => {
  const kv = (key: string, modRevision: number) => ({
    key,
    modRevision,
    createRevision: 0,
    version: 1,
    value: new Uint8Array(0),
    lease: 0
  })
  const events = [kv('/a/pods/b', 7), kv('/other/pods/b', 8)].map(kv => ({ type: 0, kv }))
  // While a watch catches up, etcd sends old events with the newest revision in the header.
  const header = { clusterId: 1n, memberId: 1n, revision: 20 }
  const response = { header, created: false, canceled: false, compactRevision: 0, cancelReason: '', events }
  const translation = new EtcdTranslator(new KeyPrefix('/a'))
  t.match(translation.watchBatch(response), {
    revision: 8,
    events: { length: 1, 0: { kv: { key: '/registry/pods/b' } } }
  })
  t.strictSame(translation.watchBatch({ ...response, events: [] }), { revision: 20, events: [] })
})

t.test(
  'the etcd version determines whether it is usable and whether its progress notifications are reliable',
  async t => {
    const table: readonly (readonly [version: string, usable: boolean, progress: boolean])[] = [
      ['2.3.8', false, false],
      ['3.3.27', false, false],
      ['3.4.0', true, false],
      ['3.4.23', true, false],
      ['3.4.31', true, true],
      ['3.5.0', true, false],
      ['3.5.12', true, false],
      ['3.5.13', true, true],
      ['3.6.0-rc.1', true, true],
      ['4.0.0', true, true],
      ['', false, false]
    ]
    for (const [version, usable, progress] of table) {
      t.equal(checkEtcdVersion(version) === undefined, usable, `version ${version} is accepted or rejected correctly`)
      t.equal(
        hasReliableProgress(version),
        progress,
        `the progress notifications of version ${version} are classified correctly`
      )
    }
  }
)

t.test(
  'each etcd failure is classified by error code, whether the request may have taken effect, and whether to try another member',
  async t => {
    const table: readonly (readonly [
      code: string,
      detail: string,
      sent: boolean,
      called: string,
      definite: boolean,
      another: boolean
    ])[] = [
      ['OUT_OF_RANGE', 'etcdserver: mvcc: required revision has been compacted', true, 'compacted', true, false],
      ['INVALID_ARGUMENT', 'etcdserver: request is too large', true, 'request too large', true, false],
      ['RESOURCE_EXHAUSTED', 'etcdserver: mvcc: database space exceeded', true, 'no space', false, false],
      ['PERMISSION_DENIED', 'etcdserver: permission denied', true, 'denied', true, false],
      ['UNAVAILABLE', 'etcdserver: no leader', true, 'no leader', true, true],
      ['UNAVAILABLE', 'etcdserver: leader changed', true, 'unavailable', false, true],
      ['UNAVAILABLE', 'etcdserver: request timed out', true, 'unavailable', false, true],
      ['UNAVAILABLE', 'Connection dropped', true, 'unavailable', false, true],
      ['UNAVAILABLE', 'No connection established. Last error: ECONNREFUSED', false, 'unavailable', true, true],
      ['DEADLINE_EXCEEDED', 'Deadline exceeded after 1.000s', true, 'unavailable', false, true],
      ['timeout', '', true, 'unavailable', false, true],
      ['UNKNOWN', 'raft proposal dropped', true, 'unavailable', false, true]
    ]
    for (const [code, detail, sent, expectedCode, definite, triesOtherMember] of table) {
      const definiteHere = !sent || code === 'OUT_OF_RANGE' || code === 'INVALID_ARGUMENT'
      const failure = { code, detail, definite: definiteHere }
      t.hasStrict(toStorageRejection(failure), { code: expectedCode, definite }, detail)
      t.equal(isMemberFailure(failure), triesOtherMember, `the failover decision is correct for "${detail}"`)
    }
    for (const detail of [
      'self-signed certificate',
      'unable to get local issuer certificate',
      'wrong version number',
      'ERR_TLS_CERT_ALTNAME_INVALID'
    ])
      t.ok(isTlsFailure({ code: 'UNAVAILABLE', detail, definite: true }), detail)
    t.notOk(isTlsFailure({ code: 'UNAVAILABLE', detail: 'connect ECONNREFUSED 127.0.0.1:1', definite: true }))
  }
)

t.test('an etcd member is accepted even if it hides its version from non-root users', async t => {
  const outcomes = [
    { ok: false, error: { code: 'PERMISSION_DENIED', detail: 'etcdserver: permission denied', definite: true } },
    { ok: true, value: { header: { clusterId: 7n, revision: 1_000 }, kvs: [] } }
  ]
  const call: Call = function* () {
    return yield { step: 'sleep', clock: 'monotonic', delayMs: 0 }
  }
  const flow = verifyMember('e', call, { prefix: new KeyPrefix('/registry'), clusterId: 7n })
  const last = outcomes.reduce((_step, outcome) => flow.next(outcome), flow.next())
  t.strictSame(last, { done: true, value: { clusterId: 7n, version: '' } })
})

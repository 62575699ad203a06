// Tests authentication and authorization in a store member: logins, tokens, and the permission checks that run when a
// command is applied, a key is read or a lease is renewed.

import t from 'tap'
import { store } from '../../../../actors/store.js'
import { storePorts } from '../../../../lib/io/simulated/index.js'
import type { Outcome, Ref } from '../../../../lib/runtime/actor/index.js'
import { World } from '../../../../lib/runtime/sim/index.js'
import type { AuthChange } from '../../../../lib/store/auth/index.js'
import { Tokens, tokenOf } from '../../../../lib/store/member/auth/tokens.js'
import type { StoreMemberProtocol } from '../../../../lib/store/member/index.js'
import type { StoreAuthRequest, StoreCaller } from '../../../../lib/store/storage/index.js'
import { FakeDisk, type MemberHarness, peers, self, startSingleMember } from './member-harness.js'

const encoder = new TextEncoder()
const anonymous: StoreCaller = {}
const callerNamed = (commonName: string): StoreCaller => ({ commonName })

function sendAndSettle(harness: MemberHarness, type: string, body?: unknown): any {
  const id = harness.deliver(type, body)
  for (let turn = 0; turn < 4; turn++) harness.settle()
  return harness.responseTo(id) ?? harness.failureOf(id)
}
const change = (harness: MemberHarness, change: AuthChange, caller?: StoreCaller): any =>
  sendAndSettle(harness, 'changeAuth', { change, ...callerField(caller) })
const callerField = (caller?: StoreCaller): object => (caller === undefined ? {} : { caller })
const putOf = (key: string, overrides: object = {}) => ({ type: 'put', key, value: encoder.encode('v'), ...overrides })
const txnOf = (...success: object[]) => ({ compares: [], success, failure: [] })
const put = (harness: MemberHarness, caller: StoreCaller | undefined, key: string, overrides: object = {}): any =>
  sendAndSettle(harness, 'txn', { ...txnOf(putOf(key, overrides)), ...callerField(caller) })

/** These changes create root, a user that may read and write `/u/` and write `/w/`, and a user without a role. */
const authSetup: readonly AuthChange[] = [
  { type: 'addUser', name: 'root', hash: 'h' },
  { type: 'grantRole', user: 'root', role: 'root' },
  { type: 'addUser', name: 'u', hash: 'h' },
  { type: 'addUser', name: 'idle', hash: 'h' },
  { type: 'addRole', name: 'r' },
  { type: 'grantPermission', role: 'r', permission: { access: 'readwrite', key: '/u/', end: '/u0' } },
  { type: 'grantPermission', role: 'r', permission: { access: 'write', key: '/w/', end: '/w0' } },
  { type: 'grantRole', user: 'u', role: 'r' }
]

function startWithAuth(disk?: FakeDisk): MemberHarness {
  const harness = startSingleMember(disk)
  for (const authChange of authSetup) t.hasStrict(change(harness, authChange), { isEnabled: false })
  t.hasStrict(sendAndSettle(harness, 'grantLease', { id: 5, ttlSeconds: 1000 }), { id: 5 })
  for (const key of ['/u/seed', '/w/seed', '/secret'])
    put(harness, undefined, key, key === '/secret' ? { lease: 5 } : {})
  t.hasStrict(change(harness, { type: 'enable' }), { isEnabled: true })
  return harness
}

const deniedError = { code: 'permission denied', definite: true, detail: 'etcdserver: permission denied' }
const emptyUserError = { code: 'user empty', definite: true, detail: 'etcdserver: user name is empty' }

t.test("a write is rejected if its user's role is revoked between its proposal and its application", async t => {
  const harness = startWithAuth()
  const revision = (): number => sendAndSettle(harness, 'revision').revision
  const before = revision()
  // These requests all go into one log entry, in this order.
  const [granted, revoked, late, anonymousLate, internalWrite] = [
    harness.deliver('txn', { ...txnOf(putOf('/u/1')), caller: callerNamed('u') }),
    harness.deliver('changeAuth', { change: { type: 'revokeRole', user: 'u', role: 'r' } }),
    harness.deliver('txn', { ...txnOf(putOf('/u/2')), caller: callerNamed('u') }),
    harness.deliver('txn', { ...txnOf(putOf('/u/3')), caller: anonymous }),
    harness.deliver('txn', txnOf(putOf('/u/4')))
  ]
  harness.settle()
  t.equal(harness.responseTo(granted).revision, before + 1)
  t.hasStrict(harness.responseTo(revoked), { isEnabled: true })
  t.hasStrict(harness.failureOf(late), {
    code: 'auth revision old',
    definite: true,
    detail: 'etcdserver: revision of auth store is old'
  })
  t.hasStrict(harness.failureOf(anonymousLate), emptyUserError)
  t.equal(
    harness.responseTo(internalWrite).revision,
    before + 2,
    'a write from a kabuki component needs no credentials'
  )
  t.hasStrict(put(harness, callerNamed('u'), '/u/5'), deniedError, 'a new write is denied because the user has no role')
  t.equal(revision(), before + 2)
  // This imitates a write forwarded by a follower that has not applied the revocation yet.
  const proposal = (authRevision: number): any =>
    sendAndSettle(harness, 'propose', {
      type: 'put',
      key: '/u/6',
      value: new Uint8Array(),
      by: { user: 'u', authRevision }
    })
  t.hasStrict(proposal(9), { code: 'auth revision old' })
  t.hasStrict(proposal(10), deniedError)
})

t.test('an anonymous write that was accepted before auth was enabled is rejected when it is applied', async t => {
  const harness = startSingleMember()
  for (const authChange of authSetup) change(harness, authChange)
  const enabled = harness.deliver('changeAuth', { change: { type: 'enable' }, caller: anonymous })
  const late = harness.deliver('txn', { ...txnOf(putOf('a')), caller: anonymous })
  harness.settle()
  t.hasStrict(harness.responseTo(enabled), { isEnabled: true })
  t.hasStrict(harness.failureOf(late), emptyUserError)
})

t.test('each type of request is allowed only for callers with the required permission', async t => {
  const harness = startWithAuth()
  const root = callerNamed('root')
  const u = callerNamed('u')
  const userWithoutRole = callerNamed('idle')
  const range = (key: string, end?: string, overrides: object = {}) =>
    ['range', { key, ...(end === undefined ? {} : { end }), ...overrides }] as const
  const txn = (...success: object[]) => ['txn', txnOf(...success)] as const
  const compare = { key: '/secret', target: 'version', result: 'equal', operand: 0 }
  const nested = (inner: object) => txn({ type: 'txn', compares: [], success: [], failure: [inner] })
  /**
   * Each case names the callers that may send the request: all authenticated users, the user "u" and root, or only
   * root.
   */
  const cases: readonly (readonly [request: readonly [type: string, body?: object], who: 'users' | 'u' | 'root'])[] = [
    [range('/u/seed'), 'u'],
    [range('/u/', '/u0'), 'u'],
    [range('/u/', '/u0', { serializable: true }), 'u'],
    [range('/secret'), 'root'],
    [range('/secret', undefined, { serializable: true }), 'root'],
    [range('/u/', '\0'), 'root'],
    [range('/w/seed'), 'root'],
    [txn(putOf('/u/a')), 'u'],
    [txn(putOf('/w/a')), 'u'],
    [txn(putOf('/w/a', { prevKv: true })), 'root'],
    [txn(putOf('/u/a', { lease: 5 })), 'root'],
    [txn(putOf('/secret', { lease: 5 })), 'root'],
    [txn({ type: 'range', key: '/u/a' }), 'u'],
    [txn({ type: 'range', key: '/w/a' }), 'root'],
    [txn({ type: 'delete', key: '/w/', end: '/w0' }), 'u'],
    [txn({ type: 'delete', key: '/w/', end: '/w0', prevKv: true }), 'root'],
    [nested(putOf('/u/a')), 'u'],
    [nested(putOf('/secret')), 'root'],
    [nested({ type: 'range', key: '/secret' }), 'root'],
    [['txn', { compares: [compare], success: [], failure: [] }], 'root'],
    [['txn', { compares: [], success: [], failure: [putOf('/secret')] }], 'root'],
    [['grantLease', { id: 0, ttlSeconds: 100 }], 'users'],
    [['keepAliveLease', { id: 5 }], 'root'],
    [['keepAliveLease', { id: 99 }], 'users'],
    [['lease', { id: 5 }], 'users'],
    [['lease', { id: 5, keys: true }], 'root'],
    [['leases', {}], 'root'],
    [['members', {}], 'users'],
    [['status', {}], 'users'],
    [['alarms', { action: 'get' }], 'users'],
    [['alarms', { action: 'deactivate' }], 'root'],
    [['hash', { revision: 0 }], 'root'],
    [['log', { index: 1 }], 'root'], // A request without a rule of its own requires root.
    [['freshSnapshot', {}], 'root'],
    [['addMember', { address: '-', isLearner: true }], 'root'],
    [['removeMember', { address: 'control-9/store' }], 'root'],
    [['promoteMember', { address: 'control-9/store' }], 'root'],
    [['transferLeadership', { to: peers[0] }], 'root'],
    [['admit', { need: { key: '/u/seed' } }], 'u'],
    [['admit', { need: 'user' }], 'users'],
    [['auth', { type: 'users' }], 'root'],
    [['auth', { type: 'roles' }], 'root'],
    [['auth', { type: 'user', name: 'root' }], 'root'],
    [['auth', { type: 'user', name: 'u' }], 'u'],
    [['auth', { type: 'role', name: 'r' }], 'u'],
    [['auth', { type: 'addRole', name: 'another' }], 'root'],
    [['auth', { type: 'deleteRole', name: 'another' }], 'root'],
    [['revokeLease', { id: 5 }], 'root'],
    [['compact', { revision: 3 }], 'root']
  ]
  const isDenied = (response: any): boolean =>
    ['permission denied', 'user empty', 'user not found'].includes(response.code)
  for (const [[type, body], allowedGroup] of cases) {
    const label = `${type} ${JSON.stringify(body)}`
    const allowedCallers = { users: [userWithoutRole, u, root], u: [u, root], root: [root] }[allowedGroup]
    for (const caller of [anonymous, userWithoutRole, u, root]) {
      const response = sendAndSettle(harness, type, { ...body, caller })
      if (caller === anonymous) t.hasStrict(response, emptyUserError, `${label} is rejected for an anonymous caller`)
      else
        t.equal(
          !isDenied(response),
          allowedCallers.includes(caller),
          `${label} is allowed for ${caller.commonName} only with permission: ${JSON.stringify(response)}`
        )
    }
  }
  const watch = (key: string, caller: StoreCaller): any => {
    const id = harness.deliver('watch', [256, { key, startRevision: 0, caller }], 'root/client', 'open')
    harness.settle()
    return harness.failureOf(id)
  }
  t.equal(watch('/u/a', u), undefined)
  t.hasStrict(watch('/secret', u), deniedError)
  t.hasStrict(watch('/u/a', anonymous), emptyUserError)
  t.hasStrict(
    sendAndSettle(harness, 'auth', { type: 'status', caller: anonymous }),
    { isEnabled: true, authRevision: 11 },
    'an anonymous caller may read the auth status'
  )
})

t.test(
  "a token is valid until its user's password changes, it expires from disuse, or the member restarts",
  async t => {
    const disk = new FakeDisk()
    const harness = startWithAuth(disk)
    const authRevision = (): number => sendAndSettle(harness, 'auth', { type: 'status' }).authRevision
    const logIn = (user: string): string =>
      change(harness, { type: 'authenticate', user, token: `token-${user}`, authRevision: authRevision() }).token
    const read = (token: string, target = harness): any =>
      sendAndSettle(target, 'range', { key: '/u/seed', caller: { token, commonName: 'root' } })
    const invalidTokenError = { code: 'invalid auth token', definite: true, detail: 'etcdserver: invalid auth token' }
    const token = logIn('u')
    t.match(token, /^token-u\.\d+$/)
    t.hasStrict(read(token), { count: 1 })
    t.hasStrict(put(harness, { token }, '/u/token'), { succeeded: true })
    t.hasStrict(
      read('token-u.1'),
      invalidTokenError,
      'an invalid token is rejected even with a valid client certificate'
    )
    t.hasStrict(read('garbage'), invalidTokenError)
    harness.nowMs += 299_000
    t.hasStrict(read(token), { count: 1 })
    harness.nowMs += 299_000
    t.hasStrict(read(token), { count: 1 }, "a token's lifetime counts from its last use")
    harness.nowMs += 300_001
    t.hasStrict(read(token), invalidTokenError)
    const second = logIn('u')
    change(harness, { type: 'changePassword', name: 'u', hash: 'new' })
    t.hasStrict(read(second), invalidTokenError)
    const third = logIn('u')
    t.hasStrict(read(third), { count: 1 })
    t.hasStrict(change(harness, { type: 'authenticate', user: 'u', token: 'x', authRevision: 3 }), {
      code: 'auth revision old'
    })
    const next = startSingleMember(disk, undefined, 2)
    t.hasStrict(
      read(third, next),
      invalidTokenError,
      'a restart invalidates the token, because the log does not record the time of the login'
    )
    t.hasStrict(
      sendAndSettle(next, 'range', { key: '/u/seed', caller: callerNamed('u') }),
      { count: 1 },
      'users survive a restart'
    )
    t.hasStrict(sendAndSettle(next, 'range', { key: '/secret', caller: callerNamed('u') }), deniedError)
  }
)

t.test('a member catches up with the log before it checks a token from a newer login', async t => {
  const harness = startWithAuth()
  const { authRevision } = sendAndSettle(harness, 'auth', { type: 'status' })
  const logIn = (token: string): string =>
    change(harness, { type: 'authenticate', user: 'u', token, authRevision }).token
  const next = 1 + Number(logIn('first').split('.')[1])
  const body = { key: '/u/seed', caller: { token: `second.${next}` } }
  const [early, forged] = [
    harness.deliver('range', body),
    harness.deliver('range', { ...body, caller: { token: `none.${next + 100}` } })
  ]
  harness.settle()
  t.hasStrict(harness.effects.at(-1), { kind: 'ask', to: self, type: 'revision' })
  t.equal(harness.responseTo(early) ?? harness.failureOf(early), undefined)
  t.equal(logIn('second'), `second.${next}`)
  harness.reply(self, 'revision', { revision: 9 })
  t.hasStrict(
    harness.failureOf(forged),
    { code: 'invalid auth token' },
    'a forged token is rejected once the member has caught up'
  )
  harness.effects.splice(
    harness.effects.findLastIndex(effect => effect.kind === 'ask' && effect.type === 'revision'),
    1
  )
  harness.reply(self, 'revision', { revision: 9 })
  t.hasStrict(harness.effects.at(-1), { kind: 'ask', to: self, type: 'range', body })
  harness.reply(self, 'range', { count: 1 })
  t.hasStrict(harness.responseTo(early), { count: 1 })
  const watch = harness.deliver(
    'watch',
    [256, { key: '/u/a', startRevision: 0, caller: { token: `third.${next + 1}` } }],
    'root/client',
    'open'
  )
  harness.settle()
  t.hasStrict(
    harness.failureOf(watch),
    { code: 'no leader', definite: true },
    'a watch with a token that is not applied yet fails with a retriable error'
  )
})

t.test('a full token cache evicts the least recently used token', async t => {
  const tokens = new Tokens(10)
  tokens.add('old', 'a', 10, 0)
  t.equal(tokens.size, 0, 'a token from an earlier incarnation is ignored')
  for (let at = 0; at < 100_000; at++) tokens.add(tokenOf('t', at), 'a', 11, at / 100)
  t.equal(tokens.userOf('t.0', 5_000), 'a')
  tokens.add('more', 'b', 12, 5_000)
  t.equal(tokens.size, 100_000)
  t.strictSame(
    ['t.0', 't.1', 't.2', 'more'].map(token => tokens.userOf(token, 5_001)),
    ['a', undefined, 'a', 'b']
  )
  tokens.add('later', 'b', 13, 302_000)
  t.ok(tokens.size < 90_000, 'the next login removes the expired tokens')
  tokens.dropUser('b')
  t.strictSame(
    ['later', 'more'].map(token => tokens.userOf(token, 302_001)),
    [undefined, undefined]
  )
})

t.test('logins and acknowledged auth changes at one member take effect at all three members', async t => {
  const world = new World({ seed: 7, ports: storePorts })
  const members = ['control-0/store', 'control-1/store', 'control-2/store'] as const
  for (const member of members) world.start(member, store, { clusterId: 'c', members })
  const call = (at: number, type: string, body: object): any => {
    const to = members[at % 3] as string as Ref<StoreMemberProtocol>
    const outcome = world.client.call(to, 30_000, type as 'range', body as never) as Outcome<unknown>
    return outcome.ok ? outcome.value : outcome.error
  }
  const auth = (at: number, request: StoreAuthRequest): any => call(at, 'auth', request)
  world.runUntil(() => call(0, 'revision', {}).revision === 1, 20_000)
  for (const request of [
    { type: 'addUser', name: 'root', password: 'secret' },
    { type: 'grantRole', user: 'root', role: 'root' },
    { type: 'addUser', name: 'u', password: 'pw' },
    { type: 'addUser', name: 'cn', noPassword: true },
    { type: 'addRole', name: 'r' },
    { type: 'grantPermission', role: 'r', permission: { access: 'readwrite', key: 'a' } }
  ] as StoreAuthRequest[])
    t.hasStrict(auth(1, { ...request, caller: anonymous }), { isEnabled: false }, JSON.stringify(request))
  const logIn = (at: number, name: string, password: string): any => call(at, 'authenticate', { name, password })
  t.hasStrict(logIn(0, 'u', 'pw'), { code: 'auth not enabled' })
  t.hasStrict(auth(2, { type: 'enable', caller: anonymous }), { isEnabled: true })
  t.hasStrict(logIn(0, 'u', 'wrong'), {
    code: 'auth failed',
    detail: 'etcdserver: authentication failed, invalid user ID or password'
  })
  t.hasStrict(logIn(0, 'cn', 'x'), { code: 'no password user' })
  t.hasStrict(logIn(0, 'who', 'x'), { code: 'auth failed' })
  t.hasStrict(auth(0, { type: 'addUser', name: 'long', password: 'x'.repeat(1_025) }), { code: 'invalid' })
  for (let round = 0; round < 9; round++) {
    const root = { token: logIn(round, 'root', 'secret').token }
    // The followers have not applied the login yet.
    for (const at of [0, 1, 2])
      t.hasStrict(
        call(at, 'txn', { ...txnOf(putOf('root')), caller: root }),
        { succeeded: true },
        `member ${at} accepts the token`
      )
    const u = { token: logIn(round + 1, 'u', 'pw').token }
    const read = (): any => call(round + 2, 'range', { key: 'a', caller: u })
    t.hasStrict(read(), deniedError)
    t.hasStrict(auth(round, { type: 'grantRole', user: 'u', role: 'r', caller: root }), { isEnabled: true })
    t.hasStrict(read(), { count: round === 0 ? 0 : 1 }, 'a role granted at one member takes effect at another')
    const written = call(round + 1, 'txn', { ...txnOf(putOf('a')), caller: u })
    t.ok(written.succeeded === true || written.code === 'auth revision old', JSON.stringify(written))
    if (written.succeeded !== true) call(round, 'txn', txnOf(putOf('a')))
    t.hasStrict(auth(round + 1, { type: 'revokeRole', user: 'u', role: 'r', caller: root }), { isEnabled: true })
    t.hasStrict(read(), deniedError, 'a role revoked at one member is also revoked at another')
    t.hasStrict(auth(round + 2, { type: 'changePassword', name: 'u', password: 'pw', caller: root }), {
      isEnabled: true
    })
    t.hasStrict(read(), { code: 'invalid auth token' })
  }
  t.hasStrict(
    call(0, 'range', { key: 'a', caller: { token: `x.${2 ** 40}` } }),
    { code: 'invalid auth token' },
    'a token that refers to a nonexistent log entry is rejected'
  )
  t.hasStrict(auth(0, { type: 'users' }), { users: ['cn', 'root', 'u'] })
  t.hasStrict(auth(1, { type: 'roles' }), { roles: ['r'] })
  t.hasStrict(auth(2, { type: 'role', name: 'r' }), { permissions: [{ access: 'readwrite', key: 'a' }] })
})

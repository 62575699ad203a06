// Tests the store's users and roles: every error, the auth revision, and which keys a set of permissions covers.

import t from 'tap'
import { integerBelow, seededRandom } from '../../../../lib/runtime/std/index.js'
import {
  Auth,
  type AuthChange,
  type AuthFailureCode,
  anonymous,
  authLimits,
  type Permission,
  PermittedKeys
} from '../../../../lib/store/auth/index.js'
import { CommandReader, CommandWriter, hashStore, Mvcc, restore, snapshot } from '../../../../lib/store/mvcc/index.js'

const addUser = (name: string, hash: string | undefined = `hash of ${name}`): AuthChange => ({
  type: 'addUser',
  name,
  hash
})
const noPassword = (name: string): AuthChange => ({ type: 'addUser', name })
const deleteUser = (name: string): AuthChange => ({ type: 'deleteUser', name })
const changePassword = (name: string, hash = 'another'): AuthChange => ({ type: 'changePassword', name, hash })
const grantRole = (user: string, role: string): AuthChange => ({ type: 'grantRole', user, role })
const revokeRole = (user: string, role: string): AuthChange => ({ type: 'revokeRole', user, role })
const addRole = (name: string): AuthChange => ({ type: 'addRole', name })
const deleteRole = (name: string): AuthChange => ({ type: 'deleteRole', name })
const grant = (role: string, access: Permission['access'], key: string, end?: string): AuthChange => ({
  type: 'grantPermission',
  role,
  permission: { access, key, ...(end === undefined ? {} : { end }) }
})
const revoke = (role: string, key: string, end?: string): AuthChange => ({ type: 'revokePermission', role, key, end })
const logIn = (user: string, authRevision: number): AuthChange => ({
  type: 'authenticate',
  user,
  token: 'token',
  authRevision
})
const enable: AuthChange = { type: 'enable' }
const disable: AuthChange = { type: 'disable' }

function authOf(...changes: readonly AuthChange[]): Auth {
  const auth = new Auth()
  for (const change of changes) {
    const failure = auth.apply(change)
    if (failure !== undefined) throw new Error(`${change.type}: ${failure}`)
  }
  return auth
}

const enabledSetup = [addUser('root'), grantRole('root', 'root'), enable]

t.test('each auth change fails with the right error, or bumps the auth revision when it should', async t => {
  const cases: readonly (readonly [
    before: readonly AuthChange[],
    change: AuthChange,
    expected: AuthFailureCode | 'same' | 'new'
  ])[] = [
    [[], enable, 'rootUserNotFound'],
    [[addUser('root')], enable, 'rootRoleNotGranted'],
    [[addUser('root'), grantRole('root', 'root')], enable, 'same'],
    [enabledSetup, enable, 'same'],
    [enabledSetup, disable, 'new'],
    [[], disable, 'same'],
    [[], addUser('a'), 'new'],
    [[], noPassword('a'), 'new'],
    [[], addUser(''), 'userEmpty'],
    [[addUser('a')], addUser('a'), 'userExists'],
    [[], addUser('x'.repeat(authLimits.nameLengthMax + 1)), 'tooManyOfAuth'],
    [[addUser('a')], deleteUser('a'), 'new'],
    [[], deleteUser('a'), 'userNotFound'],
    [enabledSetup, deleteUser('root'), 'invalidAuthManagement'],
    [[addUser('root')], deleteUser('root'), 'new'],
    [[addUser('a')], changePassword('a'), 'new'],
    [[noPassword('a')], changePassword('a'), 'new'],
    [[], changePassword('a'), 'userNotFound'],
    [[addUser('a'), addRole('r')], grantRole('a', 'r'), 'new'],
    [[addUser('a'), addRole('r'), grantRole('a', 'r')], grantRole('a', 'r'), 'same'],
    [[addUser('a')], grantRole('a', 'r'), 'roleNotFound'],
    [[addUser('a')], grantRole('a', 'root'), 'new'],
    [[addRole('r')], grantRole('a', 'r'), 'userNotFound'],
    [[addUser('a'), addRole('r'), grantRole('a', 'r')], revokeRole('a', 'r'), 'new'],
    [[addUser('a'), addRole('r')], revokeRole('a', 'r'), 'roleNotGranted'],
    [[], revokeRole('a', 'r'), 'userNotFound'],
    [enabledSetup, revokeRole('root', 'root'), 'invalidAuthManagement'],
    [[], addRole('r'), 'new'],
    [[], addRole(''), 'roleEmpty'],
    [[addRole('r')], addRole('r'), 'roleExists'],
    [[addRole('r')], deleteRole('r'), 'new'],
    [[], deleteRole('r'), 'roleNotFound'],
    [[...enabledSetup, addRole('root')], deleteRole('root'), 'invalidAuthManagement'],
    [[addRole('r')], grant('r', 'read', 'a'), 'new'],
    [[addRole('r'), grant('r', 'read', 'a')], grant('r', 'write', 'a'), 'new'],
    [[], grant('r', 'read', 'a'), 'roleNotFound'],
    [[addRole('r')], grant('r', 'read', ''), 'invalidAuthManagement'],
    [[addRole('r')], grant('r', 'read', 'b', 'b'), 'invalidAuthManagement'],
    [[addRole('r')], grant('r', 'read', 'b', 'a'), 'invalidAuthManagement'],
    [[addRole('r')], grant('r', 'read', 'b', '\0'), 'new'],
    [[addRole('r')], grant('r', 'read', 'x'.repeat(authLimits.keyLengthMax + 1)), 'tooManyOfAuth'],
    [[addRole('r'), grant('r', 'read', 'a', 'b')], revoke('r', 'a', 'b'), 'new'],
    [[addRole('r'), grant('r', 'read', 'a', 'b')], revoke('r', 'a'), 'permissionNotGranted'],
    [[addRole('r'), grant('r', 'read', 'a')], revoke('r', 'a', ''), 'new'],
    [[], revoke('r', 'a'), 'roleNotFound'],
    [[addUser('a')], logIn('a', 2), 'authNotEnabled'],
    [[...enabledSetup, addUser('a')], logIn('a', 4), 'same'],
    [[...enabledSetup, addUser('a')], logIn('a', 3), 'authRevisionOld'],
    [[...enabledSetup, noPassword('a')], logIn('a', 4), 'authFailed'],
    [enabledSetup, logIn('a', 3), 'authFailed']
  ]
  for (const [before, change, expected] of cases) {
    const auth = authOf(...before)
    const revisionBefore = auth.revision
    const failure = auth.apply(change)
    const actual = failure ?? (auth.revision === revisionBefore ? 'same' : 'new')
    t.equal(
      actual,
      expected,
      `${JSON.stringify(change)} has the expected result after ${JSON.stringify(before.at(-1))}`
    )
    t.equal(auth.revision, actual === 'new' ? revisionBefore + 1 : revisionBefore)
  }
  t.equal(new Auth().revision, 1)
})

t.test('at the limit, new users and permissions are rejected, but existing ones can still be changed', async t => {
  const auth = authOf(...Array.from({ length: authLimits.usersMax }, (_, at) => noPassword(`u${at}`)))
  t.equal(auth.apply(noPassword('more')), 'tooManyOfAuth')
  t.equal(auth.apply(deleteUser('u1')), undefined)
  t.equal(auth.apply(noPassword('more')), undefined)
  const role = authOf(
    addRole('r'),
    ...Array.from({ length: authLimits.permissionsPerRoleMax }, (_, at) => grant('r', 'read', `k${at}`))
  )
  t.equal(role.apply(grant('r', 'read', 'more')), 'tooManyOfAuth')
  t.equal(role.apply(grant('r', 'write', 'k1')), undefined)
})

t.test('a user can access exactly the keys that its roles permit', async t => {
  const auth = authOf(
    ...enabledSetup,
    ...[
      addRole('r'),
      grant('r', 'readwrite', 'a'),
      grant('r', 'write', 'w', 'x'),
      grant('r', 'read', 'c', 'e'),
      grant('r', 'read', 'e', 'g')
    ],
    ...[
      addRole('open'),
      grant('open', 'read', 'y', '\0'),
      addUser('u'),
      grantRole('u', 'r'),
      grantRole('u', 'open'),
      addUser('nobody')
    ]
  )
  const { revision } = auth
  const cases: readonly (readonly [
    user: string,
    keys: readonly [key: string, end?: string],
    access: 'read' | 'write',
    expected?: AuthFailureCode
  ])[] = [
    ['root', ['\0', '\0'], 'write'],
    ['u', ['a'], 'read'],
    ['u', ['a'], 'write'],
    ['u', ['a', 'a\0'], 'write'],
    ['u', ['a', 'b'], 'write', 'permissionDenied'],
    ['u', ['a', '\0'], 'read', 'permissionDenied'],
    ['u', ['w1'], 'write'],
    ['u', ['w1'], 'read', 'permissionDenied'],
    ['u', ['w', 'x'], 'write'],
    ['u', ['x'], 'write', 'permissionDenied'],
    ['u', ['c', 'g'], 'read'],
    ['u', ['d', 'f'], 'read'],
    ['u', ['c', 'g\0'], 'read', 'permissionDenied'],
    ['u', ['bz'], 'read', 'permissionDenied'],
    ['u', ['y', '\0'], 'read'],
    ['u', ['zzz', '\0'], 'read'],
    ['u', ['z'], 'read'],
    ['nobody', ['a'], 'read', 'permissionDenied'],
    ['not a user', ['a'], 'read', 'permissionDenied']
  ]
  for (const [user, [key, end], access, expected] of cases)
    t.equal(
      auth.checkKeyAccess({ user, authRevision: revision }, { key, end }, access),
      expected,
      `${user} gets the expected decision to ${access} ${JSON.stringify([key, end])}`
    )
  t.equal(auth.checkKeyAccess(anonymous, { key: 'a' }, 'read'), 'userEmpty')
  t.equal(auth.checkKeyAccess({ user: 'root', authRevision: revision - 1 }, { key: 'a' }, 'read'), 'authRevisionOld')
  t.strictSame(
    ['', 'root', 'u', 'not a user'].map(user => auth.checkAdmin({ user, authRevision: 1 })),
    ['userEmpty', undefined, 'permissionDenied', 'userNotFound']
  )
  auth.apply(deleteRole('r'))
  const caller = { user: 'u', authRevision: auth.revision }
  t.equal(
    auth.checkKeyAccess(caller, { key: 'a' }, 'read'),
    'permissionDenied',
    'deleting a role removes its permissions'
  )
  t.equal(auth.checkKeyAccess(caller, { key: 'z' }, 'read'), undefined)
  t.strictSame(auth.user('u')?.roles, ['open'])
  auth.apply(grantRole('u', 'root'))
  t.equal(
    auth.checkKeyAccess({ ...caller, authRevision: auth.revision }, { key: 'a' }, 'write'),
    undefined,
    'the role root permits everything'
  )
})

t.test('a range is permitted if each of its keys is covered by some permission', async t => {
  // The test uses keys of up to two letters. A range is covered if each key in it is, and any other key is covered
  // along with the test key before it.
  const letters = ['a', 'b', 'c']
  const all = letters.flatMap(one => [one, `${one}\0`, ...letters.map(two => one + two)]).sort()
  const mismatches: string[] = []
  let covered = 0
  let split = 0
  for (let seed = 0; seed < 3_000; seed++) {
    const random = seededRandom(seed)
    const randomKey = (): string => all[integerBelow(random, all.length)] as string
    const randomRange = () => {
      const [key, end] = [randomKey(), randomKey()].sort() as [string, string]
      const kind = integerBelow(random, 4)
      return kind === 0 || key === end ? { key } : kind === 1 ? { key, end: '\0' } : { key, end }
    }
    const granted = Array.from({ length: 1 + integerBelow(random, 4) }, randomRange)
    const isIn = ({ key, end }: { key: string; end?: string }, one: string): boolean =>
      end === undefined ? one === key : one >= key && (end === '\0' || one < end)
    const permitted = new PermittedKeys(granted)
    const query = randomRange()
    const probes = [...all, ...all.map(key => `${key}\0`), ...all.map(key => `${key}zz`), 'd'].filter(key =>
      isIn(query, key)
    )
    const expected = probes.every(key => granted.some(one => isIn(one, key)))
    if (permitted.has(query) !== expected) mismatches.push(`${JSON.stringify(query)} of ${JSON.stringify(granted)}`)
    if (expected) covered++
    if (expected && !granted.some(one => probes.every(key => isIn(one, key)))) split++
  }
  t.strictSame(mismatches, [])
  t.ok(
    covered > 300 && split > 10,
    `enough ranges are covered (${covered}), some only by several permissions together (${split})`
  )
})

const changes: readonly AuthChange[] = [
  ...[
    addUser('root'),
    addUser('ü\u{1f600}', 'scrypt$1'),
    noPassword('cn'),
    changePassword('root', ''),
    changePassword('cn', 'not kept')
  ],
  ...[addRole('r'), addRole('日本'), grantRole('root', 'root'), grantRole('cn', 'r'), grantRole('cn', '日本')],
  ...[
    grant('r', 'read', 'a'),
    grant('r', 'write', '\xff\0', '\0'),
    grant('r', 'readwrite', 'c', 'd'),
    grant('日本', 'read', 'x', 'z')
  ],
  ...[
    revoke('r', 'a'),
    revokeRole('cn', 'r'),
    enable,
    logIn('root', 17),
    deleteUser('ü\u{1f600}'),
    deleteRole('日本'),
    disable,
    enable
  ]
]

t.test('auth changes and their callers survive log encoding, and an anonymous caller adds no bytes', async t => {
  const writer = new CommandWriter('life')
  const callers = [undefined, anonymous, { user: 'é', authRevision: 2 ** 40 }]
  const expected: unknown[] = []
  for (const [at, change] of changes.entries()) {
    const caller = callers[at % 3]
    writer.add(at, { type: 'auth', change }, caller)
    expected.push([at, { type: 'auth', change }, caller])
  }
  writer.add(100, { type: 'put', key: 'k', value: new Uint8Array([1]) }, anonymous)
  expected.push([100, { type: 'put', key: 'k', value: new Uint8Array([1]) }, anonymous])
  const reader = new CommandReader()
  reader.reset(writer.take())
  const actual: unknown[] = []
  for (let command = reader.next(); command !== undefined; command = reader.next())
    actual.push([reader.number, command, reader.caller])
  t.strictSame(JSON.parse(JSON.stringify(actual)), JSON.parse(JSON.stringify(expected)))
  const lengthOf = (caller?: { user: string; authRevision: number }): number => {
    writer.add(0, { type: 'put', key: 'k', value: new Uint8Array(0) }, caller)
    return writer.take().length
  }
  t.equal(lengthOf(anonymous), lengthOf())
  t.equal(lengthOf({ user: 'root', authRevision: 9 }), lengthOf() + 6)
})

t.test("the auth state survives a snapshot and does not affect the store's hash", async t => {
  const store = new Mvcc()
  const before = hashStore(store)
  for (const change of changes)
    t.hasStrict(store.apply({ type: 'auth', change }), { type: 'auth' }, JSON.stringify(change))
  t.equal(store.revision, 1, "auth changes do not bump the store's revision")
  t.strictSame(hashStore(store), before)
  const bytes = Buffer.concat([...snapshot(store)])
  const restored = restore([bytes])
  t.ok(Buffer.concat([...snapshot(restored)]).equals(bytes))
  t.equal(restored.auth.isEnabled, true)
  t.equal(restored.auth.revision, store.auth.revision)
  t.strictSame(restored.auth.users(), [
    { name: 'cn', hash: undefined, roles: [] },
    { name: 'root', hash: '', roles: ['root'] }
  ])
  t.strictSame(restored.auth.roles(), [
    {
      name: 'r',
      permissions: [
        { access: 'readwrite', key: 'c', end: 'd' },
        { access: 'write', key: '\xff\0', end: '\0' }
      ]
    }
  ])
})

t.test('log entries and snapshots from before auth support can still be read', async t => {
  // This entry is in format version 2.
  const entry =
    '0102036f6c640601053c0201010161036f6e65050401010a01610002032101620100020001630374776f000a0107016d00050102'
  const saved =
    '040000006bf3331c0102020204000000c5ee4f5f02053c0004000000ded4c36906016d000b0000003308022904016102010205036f6e65020000007a0d225e0501'
  const store = new Mvcc()
  store.applyEntry(Buffer.from(entry, 'hex'))
  const restored = restore([Buffer.from(saved, 'hex')])
  for (const one of [store, restored]) {
    t.hasStrict(one.range({ key: '\0', end: '\0' }), { count: 1, kvs: [{ key: 'a', lease: 5, modRevision: 2 }] })
    t.hasStrict(
      [one.compactRevision, one.leases.list().length, one.alarms.list()],
      [2, 1, [{ member: 'm', alarm: 'noSpace' }]]
    )
    t.strictSame([one.auth.isEnabled, one.auth.revision, one.auth.users()], [false, 1, []])
  }
  t.ok(Buffer.concat([...snapshot(restored)]).equals(Buffer.concat([...snapshot(store)])))
})

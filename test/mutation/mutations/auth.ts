// Planted bugs in the store's access control: where permissions are checked, and how they are cached.

import type { Mutation } from '../mutation.js'

const writesAuthorized = 'a write is done only if its caller may write there when it takes effect'
const readsAuthorized = 'a linearizable read tells only what its caller may read when it takes effect'
const authQueriesAccurate = 'what is told of users and roles is what the changes up to that auth revision made of them'
const membersAgree = 'members that are at one auth revision hold the same users and roles'
const anonymousRejected = 'while auth is on, who shows nothing is let in nowhere; while it is off, everybody is'
const authRevisionMonotonic = 'the auth revision never goes back, and grows by one with each change'
const staleTokensRejected =
  'a token is good for nothing once its user has another password or is gone, or auth was turned off'
const permittedNeverDenied = 'who has the permission all the while is not denied it'

export const authMutations: readonly Mutation[] = [
  {
    name: 'a write is authorized when it is proposed instead of when it is applied',
    modelledOn:
      'etcd [authApplierV3](https://github.com/etcd-io/etcd/blob/release-3.5/server/etcdserver/apply_auth.go): permissions are checked again when an entry is applied, since they may have changed since it was proposed',
    file: 'lib/store/mvcc/mvcc.ts',
    replace: [
      [
        'caller === undefined || !this.auth.isEnabled ? undefined : checkCommandAccess(this, caller, command)',
        'undefined as Failure | undefined'
      ],
      [
        '    return raft.isLeader &&',
        '    const { mvcc } = this.#deps.stateMachine\n    const denied = caller !== undefined && mvcc.auth.isEnabled ? checkCommandAccess(mvcc, caller, command) : undefined\n    if (denied !== undefined) return toRejection(denied)\n    return raft.isLeader &&',
        'lib/store/member/kv/writes.ts'
      ],
      [
        'const pendingMax =',
        "import { toRejection } from './convert-requests-and-results.js'\nimport { checkCommandAccess } from '../../mvcc/authorization.js'\nconst pendingMax =",
        'lib/store/member/kv/writes.ts'
      ]
    ],
    workload: 'permissions',
    caught: { seeds: 14, of: 20 },
    seedsMax: 8,
    caughtBy: [writesAuthorized, permittedNeverDenied, staleTokensRejected, anonymousRejected]
  },
  {
    name: 'restoring a snapshot disables auth',
    modelledOn:
      'etcd [#11651](https://github.com/etcd-io/etcd/issues/11651), members whose auth stores differ after a restart: what was applied and what was kept did not agree',
    file: 'lib/store/mvcc/snapshot.ts',
    replace: [
      [
        'auth.restoreStatus(reader.byte() === 1, reader.number())',
        'auth.restoreStatus(reader.byte() === 2, reader.number())'
      ]
    ],
    workload: 'permissions',
    caught: { seeds: 18, of: 20 },
    seedsMax: 6,
    caughtBy: [
      authRevisionMonotonic,
      authQueriesAccurate,
      membersAgree,
      anonymousRejected,
      writesAuthorized,
      readsAuthorized
    ]
  },
  {
    name: 'cached permissions remain valid after they are revoked',
    modelledOn:
      'etcd [range_perm_cache](https://github.com/etcd-io/etcd/blob/release-3.5/server/auth/range_perm_cache.go): each change to users or roles invalidates the permission cache',
    file: 'lib/store/auth/auth.ts',
    replace: [['    this.#permissionCache.clear()\n', '']],
    workload: 'permissions',
    caught: { seeds: 16, of: 20 },
    seedsMax: 7,
    caughtBy: [
      writesAuthorized,
      readsAuthorized,
      permittedNeverDenied,
      'a serializable read tells only what its caller may have read at some time before'
    ]
  },
  {
    name: 'a token remains valid after a password change',
    modelledOn:
      'etcd [authStore.UserChangePassword](https://github.com/etcd-io/etcd/blob/release-3.5/server/auth/store.go): a password change invalidates the user’s tokens',
    file: 'lib/store/member/auth/tokens.ts',
    replace: [["change.type === 'deleteUser' || change.type === 'changePassword'", "change.type === 'deleteUser'"]],
    workload: 'permissions',
    caught: { seeds: 13, of: 20 },
    seedsMax: 8,
    caughtBy: [staleTokensRejected]
  },
  {
    name: 'a linearizable read is authorized before its read index is confirmed',
    modelledOn:
      'etcd [doSerialize](https://github.com/etcd-io/etcd/blob/release-3.5/server/etcdserver/v3_server.go): the caller is checked after the read is confirmed, and again after it completes',
    file: 'lib/store/member/kv/key-value-service.ts',
    replace: [
      [
        'reads.confirmKeyRead(ctx, reply => ctx.reply(reply, this.#readLocally(ctx, from, query)))',
        'this.#deps.access.checkRead(ctx, query) ?? reads.confirmKeyRead(ctx, reply => ctx.reply(reply, readRange(this.#deps.stateMachine.mvcc, query)))'
      ]
    ],
    workload: 'permissions',
    caught: { seeds: 7, of: 20 },
    seedsMax: 15,
    caughtBy: [readsAuthorized, permittedNeverDenied, staleTokensRejected, anonymousRejected]
  }
]

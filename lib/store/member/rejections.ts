// Rejections that several components use. All are definite: the request has had no effect.

import { type Refusal, refuse } from '../../runtime/actor/index.js'

export const recovering = (): Refusal => refuse('no leader', 'this member is recovering')

export const notLeaderDetail = 'it leads no more'

/** Rejects a request that only the leader may handle. */
export const notLeader = (): Refusal => refuse('no leader', notLeaderDetail)

export const noLeaderKnown = (): Refusal => refuse('no leader', 'etcdserver: no leader')

/** Uses etcd's message for a database that is over its quota, even if the cause is a full disk. */
export const noSpaceLeft = (): Refusal => refuse('no space', 'etcdserver: mvcc: database space exceeded')

export const invalidToken = (): Refusal => refuse('invalid auth token', 'etcdserver: invalid auth token')

// Rejections that several components use. All are definite: the request has had no effect.

import { type Rejection, reject } from '../../runtime/actor/index.js'
import { recoveringDetail } from '../storage/index.js'

export const recovering = (): Rejection => reject('no leader', recoveringDetail)

export const notLeaderDetail = 'it leads no more'

/** Rejects a request that only the leader may handle. */
export const notLeader = (): Rejection => reject('no leader', notLeaderDetail)

export const noLeaderKnown = (): Rejection => reject('no leader', 'etcdserver: no leader')

/** Uses etcd's message for a database that is over its quota, even if the cause is a full disk. */
export const noSpaceLeft = (): Rejection => reject('no space', 'etcdserver: mvcc: database space exceeded')

export const invalidToken = (): Rejection => reject('invalid auth token', 'etcdserver: invalid auth token')

// Runs the conformance suite against our own store in three ways: on threads through its first member, in the simulator
// through its second member, and through its etcd gateways with the `etcd-storage` actor.

import { load } from '../../../../actors/catalog.js'
import type { EtcdArgs } from '../../../../actors/etcd.js'
import { isLong } from '../../../support/long.js'
import { reservePorts } from '../../../support/reservations.js'
import { storageConformance } from './conformance.js'
import { startSimulatedStorage } from './simulator-harness.js'
import { startStorageOnThreads } from './threads-harness.js'

const members = ['control-0/store', 'control-1/store', 'control-2/store']
const store = await load('store')
const args = { clusterId: 'conformance', members }

if (isLong)
  storageConformance('our store passes the conformance suite on worker threads', () =>
    startStorageOnThreads(members.map(address => ({ address, actor: 'store', args })))
  )
storageConformance('our store passes the conformance suite in the simulator', () =>
  startSimulatedStorage(2, store, members, members[1] as string)
)
if (isLong)
  storageConformance('our store passes the conformance suite through its etcd API', async () => {
    // Each gateway listens on the first port plus its machine's number.
    const firstPort = await reservePorts(members.length)
    const servers = members.map((_, at) => `http://127.0.0.1:${firstPort + at}`)
    const gateway: EtcdArgs = { cluster: 'conformance', listen: { address: '127.0.0.1', firstPort } }
    const to = 'client-0/etcd-storage'
    const actors = [
      ...members.map(address => ({ address, actor: 'store', args })),
      ...members.map((_, at) => ({ address: `control-${at}/etcd`, actor: 'etcd', args: gateway })),
      { address: to, actor: 'etcd-storage', args: { servers, prefix: '/registry', compactEveryMs: 0 } }
    ]
    return startStorageOnThreads(actors, to)
  })

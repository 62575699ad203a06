// Maps gRPC method paths to their handlers. A call to any other method fails with Unimplemented.

import { authService } from './auth.js'
import { clusterService } from './cluster-service.js'
import { kvService } from './kv.js'
import { leaseService, serveKeepAlive } from './lease.js'
import { maintenanceService } from './maintenance.js'
import type { StreamHandler, UnaryHandler } from './method-handler.js'
import { serveSnapshot } from './snapshot.js'
import { serveWatch } from './watch.js'

const tables: readonly (readonly [service: string, table: Readonly<Record<string, UnaryHandler>>])[] = [
  ['KV', kvService],
  ['Lease', leaseService],
  ['Cluster', clusterService],
  ['Maintenance', maintenanceService],
  ['Auth', authService]
]

export const unaryHandlers: Readonly<Record<string, UnaryHandler>> = Object.fromEntries(
  tables.flatMap(([service, table]) =>
    Object.entries(table).map(([method, unary]) => [`/etcdserverpb.${service}/${method}`, unary])
  )
)

export const streamHandlers: Readonly<Record<string, StreamHandler>> = {
  '/etcdserverpb.Watch/Watch': serveWatch,
  '/etcdserverpb.Lease/LeaseKeepAlive': serveKeepAlive,
  '/etcdserverpb.Maintenance/Snapshot': serveSnapshot
}

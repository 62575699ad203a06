// This operator only logs that it lost its Lease, and keeps working. Two instances then both take the backup that is
// due once per configuration. The fixed version works only while its Lease is valid, and exits when it loses it.

import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { ignoreNotFound, pathOf, requestJson, type StoredObject } from '../api.js'
import { assertCacheCurrent, create, isFixed, listChildren, type Pattern, remove } from '../operator-framework.js'

const leaseDurationSeconds = 8
const renewMs = 1_000
const dumpMs = 100
const identity = randomUUID()
let leadsUntilMs = 0
let observed = { version: '', atMs: 0 }

export const pattern: Pattern = {
  owns: ['configmaps'],
  async start() {
    while ((await tryAcquireOrRenew().catch(console.log)) !== true) await sleep(renewMs)
    void keepLease()
  },
  async reconcile(database) {
    await assertCacheCurrent(database)
    const { config } = database.spec
    const desired = { metadata: { generateName: `${database.metadata.name}-backup-` }, data: { config } }
    const backups = await listChildren(database, 'configmaps')
    const isDue = !backups.some(backup => backup.data?.config === config)
    if (isDue) await sleep(dumpMs)
    if (isFixed && performance.now() > leadsUntilMs) throw new Error('the Lease may have run out')
    if (isDue) await create(database, 'configmaps', desired)
    for (const backup of backups) if (backup.data?.config !== config) await remove('configmaps', backup)
  }
}

async function keepLease(): Promise<void> {
  do await sleep(renewMs)
  while ((await tryAcquireOrRenew().catch(console.log)) !== false)
  console.log('leader election lost')
  if (isFixed) process.exit(1)
}

/** Acquires or renews the Lease. Resolves to false if another instance holds it. */
async function tryAcquireOrRenew(): Promise<boolean> {
  const startedMs = performance.now()
  const path = pathOf('leases', 'default', 'databases')
  const lease = await requestJson<StoredObject<{ holderIdentity?: string }>>('GET', path).catch(ignoreNotFound)
  const spec = {
    holderIdentity: identity,
    leaseDurationSeconds,
    renewTime: new Date().toISOString().replace('Z', '000Z')
  }
  if (lease === undefined)
    await requestJson('POST', pathOf('leases', 'default'), { metadata: { name: 'databases' }, spec })
  else {
    // As in client-go, expiry is measured on the local clock, from the last observed change of the Lease.
    if (lease.metadata.resourceVersion !== observed.version)
      observed = { version: lease.metadata.resourceVersion, atMs: performance.now() }
    const isHeldByOther = (lease.spec.holderIdentity || identity) !== identity
    if (isHeldByOther && performance.now() < observed.atMs + leaseDurationSeconds * 1_000) return false
    await requestJson('PUT', path, { ...lease, spec })
  }
  leadsUntilMs = startedMs + leaseDurationSeconds * 1_000 - renewMs
  return true
}

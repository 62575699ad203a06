// This operator has no bug. Like operators built before 2022, it elects its leader with an annotation on a ConfigMap.

import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { ignoreNotFound, pathOf, requestJson } from '../api.js'
import { assertCacheCurrent, ensure, type Pattern } from '../operator-framework.js'

const annotation = 'control-plane.alpha.kubernetes.io/leader'
const holderIdentity = randomUUID()
const leaseDurationSeconds = 137
const renewMs = 2_000

export const pattern: Pattern = {
  owns: ['configmaps'],
  async start() {
    while (!(await tryAcquireOrRenew())) await sleep(renewMs)
    void keepLock()
  },
  async reconcile(database) {
    await assertCacheCurrent(database)
    await ensure(database, 'configmaps', {
      metadata: { name: database.metadata.name },
      data: { config: database.spec.config }
    })
  }
}

async function keepLock(): Promise<never> {
  do await sleep(renewMs)
  while (await tryAcquireOrRenew())
  process.exit(1)
}

async function tryAcquireOrRenew(): Promise<boolean> {
  const path = pathOf('configmaps', 'default', 'lock')
  const lock = await requestJson('GET', path).catch(ignoreNotFound)
  const held = JSON.parse(lock?.metadata.annotations?.[annotation] ?? '{}')
  if (held.holderIdentity !== holderIdentity && Date.now() < Date.parse(held.renewTime) + 1_000 * leaseDurationSeconds)
    return false
  const annotations = { [annotation]: JSON.stringify({ holderIdentity, leaseDurationSeconds, renewTime: new Date() }) }
  const metadata = { ...lock?.metadata, name: 'lock', annotations }
  await (lock === undefined
    ? requestJson('POST', pathOf('configmaps', 'default'), { metadata })
    : requestJson('PUT', path, { metadata }))
  return true
}

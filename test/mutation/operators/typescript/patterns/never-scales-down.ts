// This operator never scales its StatefulSet down, so the final size depends on which intermediate specs it happened to
// see.

import {
  assertCacheCurrent,
  containers,
  ensure,
  getCachedChild,
  isFixed,
  type Pattern,
  setStatus
} from '../operator-framework.js'

export const pattern: Pattern = {
  owns: ['statefulsets'],
  async reconcile(database) {
    await assertCacheCurrent(database)
    const { name } = database.metadata
    const labels = { database: name }
    const statefulSet = getCachedChild<{ replicas: number }>(database, 'statefulsets', name)
    const replicas = isFixed
      ? database.spec.replicas
      : Math.max(database.spec.replicas, statefulSet?.spec.replicas ?? 0)
    const { status } = await ensure(database, 'statefulsets', {
      metadata: { name, labels },
      spec: { replicas, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } }
    })
    await setStatus(database, { readyReplicas: status?.readyReplicas ?? 0 })
  }
}

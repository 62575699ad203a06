// This operator updates its StatefulSet only while all pods are ready, so it never recovers from an image that cannot
// be pulled.

import { assertCacheCurrent, containers, ensure, getCachedChild, isFixed, type Pattern } from '../operator-framework.js'

export const pattern: Pattern = {
  owns: ['statefulsets'],
  async reconcile(database) {
    await assertCacheCurrent(database)
    const { name } = database.metadata
    const { replicas, image = containers[0].image } = database.spec
    const labels = { database: name }
    const statefulSet = getCachedChild<{ replicas: number }>(database, 'statefulsets', name)
    if (!isFixed && statefulSet !== undefined && statefulSet.status?.readyReplicas !== statefulSet.spec.replicas) return
    const template = { metadata: { labels }, spec: { containers: [{ ...containers[0], image }] } }
    // With Parallel, Kubernetes replaces a pod that is not ready.
    const spec = { replicas, podManagementPolicy: 'Parallel', selector: { matchLabels: labels }, template }
    await ensure(database, 'statefulsets', { metadata: { name, labels }, spec })
  }
}

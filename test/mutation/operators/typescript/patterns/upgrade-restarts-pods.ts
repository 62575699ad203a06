// This operator writes its own version into the pod template, so every upgrade restarts the database. The fixed variant
// annotates only the StatefulSet. The `--old` flag selects the old version of either variant.

import { assertCacheCurrent, containers, ensure, isFixed, type Pattern } from '../operator-framework.js'

const annotations = { version: process.argv.includes('--old') ? '1' : '2' }

export const pattern: Pattern = {
  owns: ['statefulsets'],
  async reconcile(database) {
    await assertCacheCurrent(database)
    const { name } = database.metadata
    const labels = { database: name }
    const template = { metadata: { labels, ...(!isFixed && { annotations }) }, spec: { containers } }
    await ensure(database, 'statefulsets', {
      metadata: { name, labels, annotations },
      spec: { replicas: database.spec.replicas, selector: { matchLabels: labels }, template }
    })
  }
}

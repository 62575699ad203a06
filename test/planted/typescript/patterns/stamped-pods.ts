// Stamped pods: it writes its own version into the pod template, so every upgrade restarts the database. The twin writes the version only
// on the StatefulSet. With `--old`, this is the old version of either.

import { confirm, containers, ensure, isMended, type Pattern } from '../operator.js'

const annotations = { version: process.argv.includes('--old') ? '1' : '2' }

export const pattern: Pattern = {
  owns: ['statefulsets'],
  async reconcile(database) {
    await confirm(database)
    const { name } = database.metadata
    const labels = { database: name }
    const template = { metadata: { labels, ...(!isMended && { annotations }) }, spec: { containers } }
    await ensure(database, 'statefulsets', {
      metadata: { name, labels, annotations },
      spec: { replicas: database.spec.replicas, selector: { matchLabels: labels }, template }
    })
  }
}

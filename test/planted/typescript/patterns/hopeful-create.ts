// Hopeful create: it remembers a pod that its cache does not show yet, but only once the create has succeeded. If the answer is lost while
// the cache lags, it creates a second one. The twin asks the server before it creates.

import { cachedChildren, containers, create, isMended, listChildren, type Pattern, repair } from '../operator.js'

/** The databases whose pod is on its way to the cache. */
const expected = new Set<string>()

export const pattern: Pattern = {
  owns: ['pods'],
  async reconcile(database) {
    const { name, uid } = database.metadata
    const wanted = { metadata: { generateName: `${name}-`, labels: { database: name } }, spec: { containers } }
    const [pod] = isMended ? await listChildren(database, 'pods') : cachedChildren(database, 'pods')
    if (pod !== undefined) {
      expected.delete(uid)
      await repair('pods', pod, wanted)
    } else if (!expected.has(uid)) {
      await create(database, 'pods', wanted)
      if (!isMended) expected.add(uid)
    }
  }
}

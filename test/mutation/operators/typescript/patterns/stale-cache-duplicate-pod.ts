// This operator tracks pods that its cache does not show yet, but only after the create has succeeded. If the response
// is lost while the cache lags, it creates a second pod. The fixed version checks the server before it creates one.

import {
  cachedChildren,
  containers,
  create,
  isFixed,
  listChildren,
  type Pattern,
  repair
} from '../operator-framework.js'

/** The UIDs of the databases whose pod was created but is not in the cache yet. */
const expected = new Set<string>()

export const pattern: Pattern = {
  owns: ['pods'],
  async reconcile(database) {
    const { name, uid } = database.metadata
    const desired = { metadata: { generateName: `${name}-`, labels: { database: name } }, spec: { containers } }
    const [pod] = isFixed ? await listChildren(database, 'pods') : cachedChildren(database, 'pods')
    if (pod !== undefined) {
      expected.delete(uid)
      await repair('pods', pod, desired)
    } else if (!expected.has(uid)) {
      await create(database, 'pods', desired)
      if (!isFixed) expected.add(uid)
    }
  }
}

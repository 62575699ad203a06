// This operator has no watch timeout, and waits for the server to end each watch. If the connection is silently
// dropped, it never receives another event.

import { ensure, isFixed, type Pattern, setStatus } from '../operator-framework.js'

export const pattern: Pattern = {
  owns: ['configmaps'],
  hasEndlessWatches: !isFixed,
  async reconcile(database) {
    const { name, generation } = database.metadata
    await ensure(database, 'configmaps', { metadata: { name }, data: { config: database.spec.config } })
    await setStatus(database, { observedGeneration: generation })
  }
}

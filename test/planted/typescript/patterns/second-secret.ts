// This operator assumes that both of its Secrets exist if the first one does. If it crashes between the two creates,
// the second Secret is never created.

import { randomBytes } from 'node:crypto'
import { cached, create, type Database, isMended, type Pattern, repair, setStatus } from '../operator.js'

export const pattern: Pattern = {
  owns: ['secrets'],
  async reconcile(database) {
    const { name, generation } = database.metadata
    if (isMended || cached(database, 'secrets', `${name}-ssl`) === undefined) {
      await ensureKey(database, `${name}-ssl`)
      await ensureKey(database, `${name}-ssl-internal`)
    }
    await setStatus(database, { observedGeneration: generation })
  }
}

function ensureKey(database: Database, name: string): Promise<unknown> {
  const secret = cached(database, 'secrets', name)
  const key = secret?.data?.key ?? randomBytes(32).toString('base64')
  const wanted = { metadata: { name, labels: { database: database.metadata.name } }, data: { key } }
  return secret === undefined ? create(database, 'secrets', wanted) : repair('secrets', secret, wanted)
}

// This operator assumes that both of its Secrets exist if the first one does. If it crashes between the two creates,
// the second Secret is never created.

import { randomBytes } from 'node:crypto'
import {
  create,
  type Database,
  getCachedChild,
  isFixed,
  type Pattern,
  repair,
  setStatus
} from '../operator-framework.js'

export const pattern: Pattern = {
  owns: ['secrets'],
  async reconcile(database) {
    const { name, generation } = database.metadata
    if (isFixed || getCachedChild(database, 'secrets', `${name}-ssl`) === undefined) {
      await ensureKey(database, `${name}-ssl`)
      await ensureKey(database, `${name}-ssl-internal`)
    }
    await setStatus(database, { observedGeneration: generation })
  }
}

function ensureKey(database: Database, name: string): Promise<unknown> {
  const secret = getCachedChild(database, 'secrets', name)
  const key = secret?.data?.key ?? randomBytes(32).toString('base64')
  const desired = { metadata: { name, labels: { database: database.metadata.name } }, data: { key } }
  return secret === undefined ? create(database, 'secrets', desired) : repair('secrets', secret, desired)
}

// This operator should replace a token after ten hours. Its check compares milliseconds with seconds, so every resync
// replaces the token.

import { randomBytes } from 'node:crypto'
import { ensure, getCachedChild, isFixed, type Pattern, requeue } from '../operator-framework.js'

const refreshSeconds = 36_000
const resyncMs = 300_000

export const pattern: Pattern = {
  owns: ['secrets'],
  async reconcile(database) {
    requeue(database, resyncMs)
    const name = `${database.metadata.name}-token`
    const ageMs = Date.now() - Date.parse(getCachedChild(database, 'secrets', name)?.metadata.annotations?.issued ?? '')
    if ((isFixed ? ageMs / 1_000 : ageMs) < refreshSeconds) return
    const metadata = { name, annotations: { issued: new Date().toISOString() } }
    await ensure(database, 'secrets', { metadata, data: { token: randomBytes(24).toString('base64') } })
  }
}

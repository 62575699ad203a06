// This operator has no bug. Each process appends to a file of its own in the folder $STARTS, so a test can count who
// did which work.

import { randomUUID } from 'node:crypto'
import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { assertCacheCurrent, ensure, type Pattern } from '../operator-framework.js'

const file = join(process.env.STARTS as string, randomUUID())

export const pattern: Pattern = {
  owns: ['configmaps'],
  async reconcile(database) {
    await assertCacheCurrent(database)
    const { name, generation } = database.metadata
    appendFileSync(file, `generation ${generation}\n`)
    await ensure(database, 'configmaps', { metadata: { name }, data: { spec: JSON.stringify(database.spec) } }).catch(
      error => {
        appendFileSync(file, `error ${error.code}\n`)
        throw error
      }
    )
  }
}

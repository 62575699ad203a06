// This operator assumes that a backup has a schedule, although the schema makes it optional. The resulting error
// crashes the process.

import { assertCacheCurrent, ensure, isFixed, type Pattern } from '../operator-framework.js'

export const pattern: Pattern = {
  owns: ['configmaps'],
  async reconcile(database) {
    await assertCacheCurrent(database)
    const { backup, config } = database.spec
    const schedule =
      backup === undefined ? 'never' : isFixed ? (backup.schedule ?? 'daily') : (backup.schedule as string)
    // An error thrown in this callback is uncaught.
    const trimmed = await new Promise<string>(resolve => setImmediate(() => resolve(schedule.trim())))
    await ensure(database, 'configmaps', {
      metadata: { name: database.metadata.name },
      data: { config, schedule: trimmed }
    })
  }
}

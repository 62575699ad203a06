// Absent schedule: it assumes that a backup has a schedule, although the schema makes that optional. The error ends the process.

import { confirm, ensure, isMended, type Pattern } from '../operator.js'

export const pattern: Pattern = {
  owns: ['configmaps'],
  async reconcile(database) {
    await confirm(database)
    const { backup, config } = database.spec
    const schedule = backup === undefined ? 'never' : isMended ? (backup.schedule ?? 'daily') : (backup.schedule as string)
    // Nothing catches an error in a callback.
    const trimmed = await new Promise<string>(resolve => setImmediate(() => resolve(schedule.trim())))
    await ensure(database, 'configmaps', { metadata: { name: database.metadata.name }, data: { config, schedule: trimmed } })
  }
}

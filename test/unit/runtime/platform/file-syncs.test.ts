// Tests which directories are synced.

import { once } from 'node:events'
import * as path from 'node:path'
import { Worker } from 'node:worker_threads'
import t from 'tap'
import { skipSyncsIn } from '../../../../lib/runtime/platform/index.js'
import { testdir } from '../../../support/testdir.js'

/** Writes a journal in a new thread, and counts the calls that sync. */
async function countSyncs(directory: string): Promise<number> {
  const script = `
    const fs = require('node:fs'), { parentPort, workerData } = require('node:worker_threads')
    let count = 0
    fs.fsyncSync = fs.fdatasyncSync = () => count++
    import('${new URL('../../../../lib/runtime/threads/disk/journal.js', import.meta.url)}').then(({ Journal, undoUnsynced }) => {
      require('node:module').syncBuiltinESMExports()
      const synced = new SharedArrayBuffer(8), journal = new Journal(workerData, synced)
      journal.append(Buffer.from('entry'))
      journal.writeFile('vote', Buffer.from('1'))
      journal.close()
      if (undoUnsynced(workerData, synced) > 0) throw new Error('a simulated power loss undid an acknowledged write')
      parentPort.postMessage(count)
    })`
  return (await once(new Worker(script, { eval: true, workerData: directory, execArgv: [] }), 'message'))[0]
}

t.test(
  'threads skip syncs only in the chosen directory, and acknowledged writes survive a simulated power loss',
  async t => {
    const directory = path.join(testdir(t, { data: {} }), 'data')
    const restore = skipSyncsIn(directory)
    t.equal(await countSyncs(path.join(directory, 'store')), 0)
    t.ok((await countSyncs(`${directory}-lasting`)) > 0)
    restore()
    t.ok((await countSyncs(path.join(directory, 'later'))) > 0)
  }
)

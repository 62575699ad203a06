// Runs one study for `study()` (lib/testing/study.ts), with the flags and the code of `kabuki study`. It stops its runs
// when its parent disconnects or exits.

import { once } from 'node:events'
import { Command } from 'commander'
import type { StudyMessage } from '../lib/testing/index.js'
import { addOptions } from './commands/study/command-options.js'
import { runOrJoin, type StudyOptions } from './commands/study/run-study.js'
import { writePage } from './commands/study/write-results.js'
import { Interruption } from './interrupt-signals.js'
import { describeError } from './output.js'

const disconnection = new AbortController()
process.on('disconnect', () => disconnection.abort())
if (!process.connected) disconnection.abort()
const signal = AbortSignal.any([disconnection.signal, new Interruption().signal])

/** A message to a parent that is gone is dropped. */
const send = (message: StudyMessage): Promise<unknown> => new Promise(resolve => process.send?.(message, resolve))

async function run(): Promise<StudyMessage> {
  const command = addOptions(new Command('study').exitOverride().configureOutput({ writeErr: () => undefined }))
  const options = command.parse().opts<StudyOptions>()
  const { report, writeErrors } = await runOrJoin(command.args, options, {
    signal,
    onProgress: progress => void send({ progress })
  })
  if (options.html !== undefined) await writePage(report, options.html)
  return { report, warnings: writeErrors }
}

await send(await run().catch(error => ({ error: describeError(error).replace(/^error: /, '') })))
// The parent disconnects once it has the result.
if (process.connected) await once(process, 'disconnect')
process.exit()

// The worker thread for one machine of a user's system.

import { getEnvironmentData } from 'node:worker_threads'
import { createDiskPort } from '../../../io/disk/node/port.js'
import type { AnyActor } from '../../../runtime/actor/index.js'
import { immediatePort, runWorker, type ThreadListener } from '../../../runtime/threads/index.js'
import { type ActorReport, actorNameOf, loadSystem, wrapUserActor } from '../index.js'
import { importCompiled } from '../node/index.js'
import { RunEventLog } from './event-log.js'
import { createCallWriter } from './track-running-handlers.js'
import { type SystemWorkerConfig, workerConfigKey } from './worker-config.js'

const { compiled, place: logOptions, calls } = getEnvironmentData(workerConfigKey) as SystemWorkerConfig
const eventLog = new RunEventLog(logOptions)
const system = loadSystem(await importCompiled(compiled))

/**
 * Reports for the checker are sent as log events. That way they stay ordered after an earlier save, and are discarded
 * if the turn throws.
 */
const reportEventName = 'report'

const listener: ThreadListener = {
  started: address => eventLog.append({ what: 'started', address }),
  ended: (address, reason) => void (system.actors.has(address) && eventLog.append({ what: 'down', address, reason })),
  logged(address, event, fields) {
    if (event === reportEventName) eventLog.append(fields as ActorReport)
    else if (event === 'log') eventLog.append({ what: 'logged', address, text: String(fields.text) })
    return event === reportEventName
  }
}

async function load(name: string): Promise<AnyActor> {
  const address = system.addresses.find(candidate => actorNameOf(candidate) === name) as string
  const onCall = createCallWriter(calls, system.addresses.indexOf(address))
  return wrapUserActor({ ...system, onCall }, address, { report: (ctx, report) => ctx.log(reportEventName, report) })
}

runWorker({ load }, () => ({ disk: immediatePort(async () => createDiskPort) }), listener)

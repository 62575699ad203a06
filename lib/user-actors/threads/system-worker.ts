// The worker thread for one machine of a user's system.

import { getEnvironmentData } from 'node:worker_threads'
import { disk } from '../../io/disk/node/port.js'
import type { AnyActor } from '../../runtime/actor/index.js'
import { immediate, runWorker, type Witness } from '../../runtime/threads/index.js'
import { actorNameOf, actorOf, loadSystem, type Report } from '../index.js'
import { importCompiled } from '../node/index.js'
import { callWriter } from './calls.js'
import { Sightings } from './sightings.js'
import { type WorkerOrder, workerOrderName } from './worker-order.js'

const { compiled, place, calls } = getEnvironmentData(workerOrderName) as WorkerOrder
const sightings = new Sightings(place)
const system = loadSystem(await importCompiled(compiled))

/**
 * Reports for the checker are sent as log events. That way they stay ordered after an earlier save, and are discarded
 * if the turn throws.
 */
const forJudge = 'report'

const witness: Witness = {
  started: address => sightings.note({ what: 'started', address }),
  ended: (address, reason) => void (system.actors.has(address) && sightings.note({ what: 'down', address, reason })),
  logged(address, event, fields) {
    if (event === forJudge) sightings.note(fields as Report)
    else if (event === 'log') sightings.note({ what: 'logged', address, text: String(fields.text) })
    return event === forJudge
  }
}

async function load(name: string): Promise<AnyActor> {
  const address = system.addresses.find(one => actorNameOf(one) === name) as string
  const onCall = callWriter(calls, system.addresses.indexOf(address))
  return actorOf({ ...system, onCall }, address, { report: (ctx, report) => ctx.log(forJudge, report) })
}

runWorker({ load }, () => ({ disk: immediate(async () => disk) }), witness)

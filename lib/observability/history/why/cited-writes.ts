// Finds the write that a record names as its cause. After a restore, the author may still have had a lost write in its
// cache, so the store's present contents do not decide. If two writes remain possible, neither is chosen.

import type { WriteId } from '../../../runtime/trace/index.js'
import type { History, Recorded, Write } from './history.js'
import { actorOfRecord } from './lookup.js'
import { actorOf, isController, machineOf } from './names.js'

/** An API server may record a write after a client has reacted to it, but not by more than this. */
const recordLagMs = 1_000

/** Returns the write, or a sentence that says why it is not known. */
export function findCitedWrite(history: History, id: WriteId, effect: Recorded): Write | string {
  const named = history.timelines.findAll(id, effect.position)
  const [write, other] = named.length < 2 ? named : named.filter(write => mayHaveSeen(history, effect, write))
  if (write === undefined) return `The record does not have the write at revision ${id.revision}.`
  if (other === undefined) return write
  return `Two writes have had the revision ${id.revision} because of a restore, and the record cannot tell which one this followed.`
}

function mayHaveSeen(history: History, effect: Recorded, write: Write): boolean {
  if (write.clusterMs > effect.clusterMs + recordLagMs) return false
  const restore = history.timelines.restoreAfter(write)
  if (restore === undefined || !history.timelines.isLost(write, effect.position)) return true
  // The write may have come back with one restore, and have been lost again with another.
  const lastRestore = history.timelines.restoreAt(effect.atUs) ?? restore
  return hasCacheFromBefore(history, effect, lastRestore.position)
}

/** Whether the author, or an API server from which it may have listed, has been running since before a position. */
function hasCacheFromBefore(history: History, effect: Recorded, position: number): boolean {
  const author = actorOfRecord(effect)
  const process = isController(author) ? `${machineOf(author)}/controller-manager` : author
  const start = history.lives.lastStart(process, effect.position)
  if (start === undefined || start.position < position) return true
  const servers = history.lives.addresses.filter(address => actorOf(address) === 'apiserver')
  return servers.length === 0 || servers.some(server => history.lives.survives(server, position, start.position))
}

// Presents a cluster's actors as API objects. A restarted actor keeps its name and gets a new UID.

import { createHash } from 'node:crypto'
import type { KabukiObject } from '../../../kubernetes/apiserver/index.js'
import type { ActorLine } from '../../../kubernetes/health/index.js'
import { kabukiGroup } from '../../../kubernetes/names/index.js'
import { machineOf } from '../../../runtime/actor/index.js'
import { unknownCount } from '../../../runtime/std/index.js'

const states = { running: 'Running', paused: 'Paused', down: 'Down', held: 'HeldDown', 'given up': 'Down' } as const
const unknownMailboxNote = 'Its mailbox is unknown until its thread responds.'

/**
 * Converts actor statuses to API objects. It omits `client` actors, removed store members, and on-demand actors that
 * are not running. `startId` distinguishes this start of the cluster from earlier ones.
 */
export const actorObjects = (lines: readonly ActorLine[], startId: string): KabukiObject[] =>
  lines
    .filter(({ onDemand, removed, actor }) => onDemand !== true && removed !== true && actor !== 'client')
    .map(line => toActorObject(line, startId))

function toActorObject(line: ActorLine, startId: string): KabukiObject {
  const { address, actor, thread, state, restarts, mailbox } = line
  const machine = machineOf(address)
  const role = actor === 'controller' ? address.slice(machine.length + 1) : (actor.split(':')[0] as string)
  const leadership =
    actor === 'store' ? line.role : line.leader === true ? 'leader' : line.leader === false ? 'follower' : undefined
  const uid = createHash('sha256').update(`${startId} ${address} ${restarts}`).digest('hex')
  return {
    metadata: {
      name: address
        .toLowerCase()
        .replaceAll('/', '.')
        .replace(/[^a-z0-9.]+/g, '-')
        .replace(/-$/, ''),
      uid: uid.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*/, '$1-$2-$3-$4-$5'),
      labels: { [`${kabukiGroup}/machine`]: machine, [`${kabukiGroup}/role`]: role }
    },
    status: {
      address,
      machine,
      thread,
      role: leadership === undefined ? role : `${role}:${leadership}`,
      state: states[state],
      restarts,
      ...(mailbox === unknownCount ? { note: unknownMailboxNote } : { mailbox })
    }
  }
}

// A probe actor that shows the effects of faults on itself and on its links, clock and disk, and a supervisor for it.

import { supervisorOf } from '../../../../actors/supervisor.js'
import type { ClusterCatalog } from '../../../../lib/hosts/threads/index.js'
import { disk } from '../../../../lib/io/disk/index.js'
import { type Actor, type AnyActor, ask, type Ref } from '../../../../lib/runtime/actor/index.js'

export interface ProbeProtocol {
  time(): number
  /** Replies once the other probe has replied. */
  reach(other: string): boolean
  write(): boolean
}

const timeoutMs = 600_000

const probe: Actor<ProbeProtocol, void, null> = {
  name: 'probe',
  ports: [disk],
  init: () => null,
  on: {
    time: ctx => ctx.clusterMs,
    *reach(_ctx, _state, other) {
      return (yield* ask(other as Ref<ProbeProtocol>, timeoutMs, 'time')).ok
    },
    *write(ctx) {
      return (yield* ask(ctx.port(disk), timeoutMs, 'writeFile', { name: 'note', bytes: new Uint8Array(8192) })).ok
    }
  }
}

export const supervisor = supervisorOf(() => probe as unknown as AnyActor) as unknown as AnyActor

/** The supervisor restarts actors immediately and never gives up. */
export const policy = { firstDelayMs: 1, delayMsMax: 1, restartsMax: 1_000_000 }

export const load: ClusterCatalog['load'] = async name =>
  name === 'probe' ? (probe as unknown as AnyActor) : supervisor

// The actor catalog from which worker threads load the disk test actor.

import type { AnyActor } from '../../../../lib/runtime/actor/index.js'
import { diskOwner } from './request-forwarding-actor.js'

export const load = async (): Promise<AnyActor> => diskOwner as unknown as AnyActor

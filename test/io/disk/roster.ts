// The actor catalog from which worker threads load the disk test actor.

import type { AnyActor } from '../../../lib/runtime/actor/index.js'
import { keeper } from './keeper.js'

export const load = async (): Promise<AnyActor> => keeper as unknown as AnyActor

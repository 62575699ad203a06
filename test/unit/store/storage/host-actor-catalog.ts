// The actor catalog for running the conformance suite on worker threads.

import { load as loadActor } from '../../../../actors/catalog.js'
import type { AnyActor } from '../../../../lib/runtime/actor/index.js'
import { probe } from './client-actor.js'

export const load = async (name: string): Promise<AnyActor> =>
  name === 'probe' ? (probe as unknown as AnyActor) : loadActor(name)

// The actor catalog for running the conformance suite on worker threads.

import { load as loadActor } from '../../../actors/roster.js'
import type { AnyActor } from '../../../lib/runtime/actor/index.js'
import { probe } from './probe.js'

export const load = async (name: string): Promise<AnyActor> => (name === 'probe' ? (probe as unknown as AnyActor) : loadActor(name))

// The actors that the tests in this folder run on real threads: a node, a fake API server and a test driver.

import { load as loadCast } from '../../../../actors/catalog.js'
import type { Actor, AnyActor, Context } from '../../../../lib/runtime/actor/index.js'
import { fakeApi } from './fake-api.js'

export interface TestDriverProtocol {
  perform(work: (ctx: Context<TestDriverProtocol>) => void): void
}

/**
 * Runs a function of the test inside an actor turn. It lives in the main thread, so that functions can be sent to it.
 */
const testDriver: Actor<TestDriverProtocol, object, null> = {
  name: 'hand',
  init: () => null,
  on: { perform: (ctx, _state, work) => work(ctx) }
}

const testActors: Readonly<Record<string, AnyActor>> = { apiserver: fakeApi as AnyActor, hand: testDriver as AnyActor }

export const load = async (name: string): Promise<AnyActor> => testActors[name] ?? (await loadCast(name))

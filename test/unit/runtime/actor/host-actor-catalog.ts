// The actor catalog from which worker threads load the test actors in the tests of the real host.

import type { ClusterCatalog } from '../../../../lib/hosts/threads/index.js'
import type { AnyActor } from '../../../../lib/runtime/actor/index.js'
import { jarPort, testActors } from './test-actors.js'

export const load: ClusterCatalog['load'] = async name => {
  const actor = testActors[name]
  if (actor === undefined) throw new Error(`no actor is called ${name}`)
  return actor as unknown as AnyActor
}

export const ports: ClusterCatalog['ports'] = { jar: async () => () => jarPort }

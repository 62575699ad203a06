// An actor catalog with a custom I/O port that reports its thread's view of the address table and the firewall.

import type { ClusterCatalog } from '../../../../lib/hosts/threads/index.js'
import { Network, setFirewall } from '../../../../lib/io/network/index.js'
import { type AnyActor, ask } from '../../../../lib/runtime/actor/index.js'

const kind = { name: 'own' }
const client: AnyActor = {
  name: 'asker',
  ports: [kind],
  init: () => undefined,
  on: {
    *look(ctx) {
      return yield* ask(ctx.port(kind), 10_000, 'look')
    },
    *fence(ctx, _state, firewall) {
      return yield* ask(ctx.port(kind), 10_000, 'fence', firewall)
    }
  }
}

export const load: ClusterCatalog['load'] = async () => client

export const ports: ClusterCatalog['ports'] = {
  own: async () => services => () => ({
    name: kind.name,
    init: () => undefined,
    on: {
      look: () => {
        const { addresses, firewall } = new Network(services)
        return [addresses.machineOf('127.9.1.5'), Object.keys(firewall.pods)]
      },
      fence: (_ctx, _state, firewall) => void setFirewall(services.directory, firewall)
    }
  })
}

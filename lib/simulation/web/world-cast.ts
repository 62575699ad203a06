// Loads the actors for a simulated cluster in a browser. The cluster has the same topology and actors as with `kabuki up`.

import { find, load } from '../../../actors/roster.js'
import { type ClusterShape, defaultShape, plan, simulatedGround } from '../../topology/index.js'

export const machinesOf = (shape: Partial<ClusterShape>) => plan({ ...defaultShape, ...shape }, simulatedGround).machines

/** The actors that a simulated cluster needs. The others are only for real containers, sockets and etcd servers. */
const played = ['apiserver', 'controller', 'controller-manager', 'kubelet', 'scheduler', 'store', 'supervisor']

export async function loadCast() {
  const [schemas, { controllersOf }] = await Promise.all([
    loadSchemas().catch(() => lost('its schemas')),
    import('../../kubernetes/controllers/index.js').catch(() => lost('its controllers')),
    ...played.map(name => load(name).catch(() => lost('one of its components')))
  ])
  return { supervisor: find('supervisor'), store: find('store'), controllersOf, resources: new Map([['schemas.json', schemas]]) }
}

/** Fetches the schemas that the build generated next to this script. */
async function loadSchemas(): Promise<Uint8Array> {
  const answer = await fetch(new URL('schemas.json', import.meta.url))
  if (!answer.ok) throw new Error(answer.statusText)
  return new Uint8Array(await answer.arrayBuffer())
}

function lost(what: string): never {
  throw new Error(`${what} could not be loaded. Reload the page.`)
}

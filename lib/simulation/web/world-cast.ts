// Loads the actors for a simulated cluster in a browser. It uses the same plan and actors as `kabuki up`.

import { find, load } from '../../../actors/roster.js'
import { type ClusterShape, defaultShape, plan, simulatedGround } from '../../topology/index.js'

export const machinesOf = (shape: Partial<ClusterShape>) => plan({ ...defaultShape, ...shape }, simulatedGround).machines

/** Those of a simulated cluster; the others are for real containers, real sockets and real etcds. */
const played = ['apiserver', 'controller', 'controller-manager', 'kubelet', 'scheduler', 'store', 'supervisor']

export async function loadCast() {
  const [schemas, { controllersOf }] = await Promise.all([
    loadSchemas().catch(() => lost('its schemas')),
    import('../../kubernetes/controllers/index.js').catch(() => lost('its controllers')),
    ...played.map(name => load(name).catch(() => lost('one of its components')))
  ])
  return { supervisor: find('supervisor'), store: find('store'), controllersOf, resources: new Map([['schemas.json', schemas]]) }
}

/** What the build generated, beside the script that asks. */
async function loadSchemas(): Promise<Uint8Array> {
  const answer = await fetch(new URL('schemas.json', import.meta.url))
  if (!answer.ok) throw new Error(answer.statusText)
  return new Uint8Array(await answer.arrayBuffer())
}

function lost(what: string): never {
  throw new Error(`${what} could not be loaded. Reload the page.`)
}

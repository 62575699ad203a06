// World cast: who plays in a simulated cluster in a tab: the same plan and the same roster as `kabuki up`.

import { find, loadAll } from '../../../actors/roster.js'
import type { FromWorld, WorkerScope } from '../../page/playground/index.js'
import { type ClusterShape, defaultShape, plan, simulatedGround } from '../../plan/index.js'

export const machinesOf = (shape: Partial<ClusterShape>) => plan({ ...defaultShape, ...shape }, simulatedGround).machines

/**
 * What the build generated, beside the script that asks. The stores elect their leader without it, and one looks on for seconds: so it comes meanwhile,
 * and whoever needs it sooner waits. That makes no difference to a run, whose time stands still.
 */
class Resources extends Map<string, Uint8Array> {
  readonly #url = new URL('schemas.json', import.meta.url)

  constructor() {
    super()
    fetch(this.#url)
      .then(async answer => answer.ok && super.set('schemas.json', new Uint8Array(await answer.arrayBuffer())))
      .catch(() => undefined) // Then it is asked for again when it is needed.
  }

  override get(name: string): Uint8Array | undefined {
    if (name === 'schemas.json' && !super.has(name)) super.set(name, this.#read())
    return super.get(name)
  }

  #read(): Uint8Array {
    const request = new XMLHttpRequest()
    request.open('GET', this.#url, false)
    request.responseType = 'arraybuffer'
    try {
      request.send()
    } catch {}
    if (request.status === 200) return new Uint8Array(request.response)
    const reason = 'its schemas could not be loaded. Reload the page.'
    ;(self as unknown as WorkerScope<never, FromWorld>).postMessage({ type: 'failed', reason })
    throw new Error(reason)
  }
}

export async function loadCast() {
  await loadAll()
  return { supervisor: find('supervisor'), store: find('store'), resources: new Resources() }
}

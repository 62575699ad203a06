// Tracks which simulated containers listen. It follows their runtime's log, because a container's sockets belong to its
// node's kernel and outlive the kubelet.

import { containerLogEvents } from '../../../containers/simulated/index.js'
import { machineOf } from '../../../runtime/actor/index.js'
import type { World } from '../../../runtime/sim/index.js'

export class ListeningContainers {
  readonly #world: World
  /** The containers that listen or are about to, by the uid of their pod and then by their name. */
  readonly #listensAtMs = new Map<unknown, Map<unknown, number>>()
  readonly #containers = new Map<unknown, { readonly node: string; readonly uid: unknown; readonly name: unknown }>()

  constructor(world: World) {
    this.#world = world
    world.onLog(({ address, event, fields }) => this.#handleLog(address, event, fields))
  }

  stateOf(podUid: string | undefined, container: string): 'starting' | 'listening' | 'stopped' {
    const listensAtMs = this.#listensAtMs.get(podUid)?.get(container)
    if (listensAtMs === undefined) return 'stopped'
    return listensAtMs > this.#world.nowMs ? 'starting' : 'listening'
  }

  #handleLog(
    address: string,
    event: string,
    { id, uid, container: name, listensInMs }: Readonly<Record<string, unknown>> = {}
  ): void {
    if (event === containerLogEvents.closed) this.#forget(id)
    if (event === containerLogEvents.booted) this.#forgetNode(machineOf(address))
    if (event !== containerLogEvents.started) return
    this.#containers.set(id, { node: machineOf(address), uid, name })
    const ofPod = this.#listensAtMs.get(uid) ?? new Map()
    this.#listensAtMs.set(uid, ofPod.set(name, this.#world.nowMs + Number(listensInMs)))
  }

  #forgetNode(node: string): void {
    for (const [id, container] of this.#containers) if (container.node === node) this.#forget(id)
  }

  #forget(id: unknown): void {
    const { uid, name } = this.#containers.get(id) ?? {}
    const ofPod = this.#listensAtMs.get(uid)
    this.#containers.delete(id)
    if (ofPod?.delete(name) === true && ofPod.size === 0) this.#listensAtMs.delete(uid)
  }
}

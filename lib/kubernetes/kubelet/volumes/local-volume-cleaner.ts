// Deletes the files of the local provisioner's volumes when an annotation on the Node asks for it. In kind (Kubernetes
// in Docker), a pod of the provisioner does this.
//
// A PersistentVolume that is missing is no reason to delete anything, because a restore may bring it back.

import { type Flow, type FlowHandle, sleep } from '../../../runtime/actor/index.js'
import {
  type ApiClient,
  BackOff,
  type ClientContext,
  type Informer,
  isNotFound,
  resources
} from '../../client/index.js'
import type { Node } from '../../kinds/index.js'
import { deletionRequestsOf } from '../../volumes/index.js'
import type { NodeRuntimes } from '../node/runtime-selection.js'

interface CleanerDependencies {
  readonly ctx: ClientContext
  readonly client: ApiClient
  readonly node: string
  readonly nodeCache: Informer<Node>
  readonly runtimes: NodeRuntimes
}

const retryMs = { baseMs: 500, maxMs: 30_000 }

export class LocalVolumeCleaner {
  readonly #dependencies: CleanerDependencies
  #run: FlowHandle | undefined
  #hasNewRequests = false

  constructor(dependencies: CleanerDependencies) {
    this.#dependencies = dependencies
    dependencies.nodeCache.addHandler({
      add: node => this.#handleNode(node),
      update: (_, node) => this.#handleNode(node)
    })
  }

  /** Returns whether the files are gone. Any of the node's runtimes may have the volume open. */
  *deleteFiles(name: string): Flow<boolean> {
    for (const runtime of this.#dependencies.runtimes.all) {
      const removed = yield* runtime.removeVolume(name)
      if (!removed.ok) return false
    }
    return true
  }

  #handleNode(node: Node): void {
    if (deletionRequestsOf(node).length === 0) return
    this.#hasNewRequests = true
    if (this.#run?.done !== false) this.#run = this.#dependencies.ctx.run(this.#serveAll())
  }

  *#serveAll(): Flow<void> {
    const backOff = new BackOff(retryMs, this.#dependencies.ctx.random)
    while (this.#hasNewRequests) {
      this.#hasNewRequests = false
      while (!(yield* this.#serveOnce())) yield* sleep('monotonic', backOff.nextMs())
    }
  }

  /** Reads the Node again, because after a restore the cache can have a request that the store has lost. */
  *#serveOnce(): Flow<boolean> {
    const { client, node } = this.#dependencies
    const found = yield* client.get(resources.nodes, { name: node })
    if (!found.ok) return isNotFound(found)
    let isServed = true
    for (const [annotation, name] of deletionRequestsOf(found.value)) {
      if (!(yield* this.#serve(annotation, name))) isServed = false
    }
    return isServed
  }

  *#serve(annotation: string, name: string): Flow<boolean> {
    const { client, node } = this.#dependencies
    if (!(yield* this.deleteFiles(name))) return false
    const patch = { metadata: { annotations: { [annotation]: null } } }
    const patched = yield* client.patch(resources.nodes, { name: node }, patch)
    return patched.ok
  }
}

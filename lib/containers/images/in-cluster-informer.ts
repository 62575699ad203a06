// A small informer for stand-in controllers. It caches all objects of some kinds, using the pod's service account.
//
// `reconcile` runs again after every change, and never concurrently. It is level-triggered, so it reads the current
// state and receives no events.

import { type Flow, sleep } from '../../runtime/actor/index.js'
import { errorMessageOf, requestApi, waitForChange } from './in-cluster-client.js'
import type { ProgramContext } from './stand-in-program-interface.js'

export interface InformerMetadata {
  readonly name: string
  readonly namespace?: string
  readonly uid?: string
  readonly ownerReferences?: readonly { readonly uid: string; readonly controller?: boolean }[]
  readonly resourceVersion?: string
  readonly generation?: number
  readonly annotations?: Readonly<Record<string, string>>
  readonly labels?: Readonly<Record<string, string>>
  readonly deletionTimestamp?: string
}

interface MetaList {
  readonly metadata: { readonly resourceVersion: string }
  readonly items?: readonly { readonly metadata: InformerMetadata }[]
}

/** Lists can be long, so the informer requests only the objects' metadata. */
const metadataOnly = { accept: 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1' }
const retryMs = 2_000
const debounceMs = 200 // Changes tend to arrive in bursts.

/** Returns an object's API path. `list` is a collection path such as `/apis/cert-manager.io/v1/certificates`. */
export const objectPath = (list: string, { namespace, name }: Pick<InformerMetadata, 'namespace' | 'name'>): string =>
  namespace === undefined ? `${list}/${name}` : `${list.replace(/[^/]+$/, `namespaces/${namespace}/$&`)}/${name}`

export class InClusterInformer {
  readonly #process: ProgramContext
  readonly #lists = new Map<string, ReadonlyMap<string, InformerMetadata>>()
  readonly #objects = new Map<string, { readonly resourceVersion: string | undefined; readonly object: unknown }>()
  #isReconciling = false
  #isStale = false

  constructor(process: ProgramContext) {
    this.#process = process
  }

  /** Starts watching the collections. `reconcile` returns false after a transient failure, and is then retried. */
  watch(lists: readonly string[], reconcile: () => Flow<boolean>): void {
    for (const list of lists) this.#process.run(this.#listAndWatch(list, lists.length, reconcile))
  }

  all(list: string): readonly InformerMetadata[] {
    return [...(this.#lists.get(list)?.values() ?? [])]
  }

  /** Returns the full object, at least as recent as the cached list. */
  *read<T extends object>(list: string, meta: Pick<InformerMetadata, 'namespace' | 'name'>): Flow<T | undefined> {
    const path = objectPath(list, meta)
    const found = this.#lists.get(list)?.get(path)
    if (found === undefined) return undefined
    const cached = this.#objects.get(path)
    if (cached !== undefined && cached.resourceVersion === found.resourceVersion) return cached.object as T
    const response = yield* requestApi(this.#process, 'GET', path)
    if (response?.status !== 200) return undefined
    const object = response.body as { readonly metadata: InformerMetadata }
    this.#objects.set(path, { resourceVersion: object.metadata.resourceVersion, object })
    return object as unknown as T
  }

  /** Caches an object that the program has just written, so that it need not wait for the next list. */
  recordWrite(list: string, object: { readonly metadata: InformerMetadata }): void {
    const { metadata } = object
    const path = objectPath(list, metadata)
    this.#lists.set(list, new Map(this.#lists.get(list)).set(path, metadata))
    this.#objects.set(path, { resourceVersion: metadata.resourceVersion, object })
  }

  *#listAndWatch(list: string, count: number, reconcile: () => Flow<boolean>): Flow<void> {
    for (let lastError = ''; ;) {
      const response = yield* requestApi(this.#process, 'GET', list, undefined, metadataOnly)
      if (response?.status !== 200) {
        if (lastError !== errorMessageOf(response)) this.#process.err(`waits for ${list}: ${errorMessageOf(response)}`)
        lastError = errorMessageOf(response)
        yield* sleep('monotonic', retryMs)
        continue
      }
      lastError = ''
      const { metadata, items = [] } = response.body as MetaList
      this.#replaceList(
        list,
        metadata.resourceVersion,
        new Map(items.map(item => [objectPath(list, item.metadata), item.metadata]))
      )
      if (this.#lists.size === count) this.#process.run(this.#reconcile(reconcile))
      yield* sleep(
        'monotonic',
        (yield* waitForChange(this.#process, list, metadata.resourceVersion)) ? debounceMs : retryMs
      )
    }
  }

  /** Stores a list, but keeps any cached objects that were written after the list was taken. */
  #replaceList(list: string, resourceVersion: string, found: Map<string, InformerMetadata>): void {
    for (const [path, meta] of this.#lists.get(list) ?? []) {
      if (Number(meta.resourceVersion) > Number(resourceVersion)) found.set(path, meta)
      else if (!found.has(path)) this.#objects.delete(path)
    }
    this.#lists.set(list, found)
  }

  *#reconcile(reconcile: () => Flow<boolean>): Flow<void> {
    this.#isStale = true
    if (this.#isReconciling) return
    this.#isReconciling = true
    while (this.#isStale) {
      this.#isStale = false
      if (yield* reconcile()) continue
      yield* sleep('monotonic', retryMs)
      this.#isStale = true
    }
    this.#isReconciling = false
  }
}

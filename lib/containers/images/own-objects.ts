// A small informer for stand-in controllers. It caches all objects of some kinds, using the pod's service account.
//
// `settle` runs again after every change, and never concurrently. It is level-triggered, so it reads the current state
// and receives no events.

import { type Flow, sleep } from '../../runtime/actor/index.js'
import { askApi, changed, faultOf } from './own-account.js'
import type { Process } from './program.js'

export interface OwnMeta {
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
  readonly items?: readonly { readonly metadata: OwnMeta }[]
}

/** Lists can be long, so they request only metadata. */
const metadataOnly = { accept: 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1' }
const retryMs = 2_000
const gatherMs = 200 // Changes tend to arrive in bursts.

/** Returns an object's API path. `list` is a collection path such as `/apis/cert-manager.io/v1/certificates`. */
export const pathOf = (list: string, { namespace, name }: Pick<OwnMeta, 'namespace' | 'name'>): string =>
  namespace === undefined ? `${list}/${name}` : `${list.replace(/[^/]+$/, `namespaces/${namespace}/$&`)}/${name}`

export class OwnObjects {
  readonly #process: Process
  readonly #lists = new Map<string, ReadonlyMap<string, OwnMeta>>()
  readonly #whole = new Map<string, { readonly resourceVersion: string | undefined; readonly object: unknown }>()
  #settling = false
  #isStale = false

  constructor(process: Process) {
    this.#process = process
  }

  /** Starts watching the collections. `settle` returns false after a transient failure, and is then retried. */
  follow(lists: readonly string[], settle: () => Flow<boolean>): void {
    for (const list of lists) this.#process.run(this.#follow(list, lists.length, settle))
  }

  all(list: string): readonly OwnMeta[] {
    return [...(this.#lists.get(list)?.values() ?? [])]
  }

  /** Returns the full object, at least as recent as the cached list. */
  *read<T extends object>(list: string, meta: Pick<OwnMeta, 'namespace' | 'name'>): Flow<T | undefined> {
    const path = pathOf(list, meta)
    const found = this.#lists.get(list)?.get(path)
    if (found === undefined) return undefined
    const known = this.#whole.get(path)
    if (known !== undefined && known.resourceVersion === found.resourceVersion) return known.object as T
    const answer = yield* askApi(this.#process, 'GET', path)
    if (answer?.status !== 200) return undefined
    const object = answer.body as { readonly metadata: OwnMeta }
    this.#whole.set(path, { resourceVersion: object.metadata.resourceVersion, object })
    return object as unknown as T
  }

  /** Caches an object that the program has just written, so that it need not wait for the next list. */
  note(list: string, object: { readonly metadata: OwnMeta }): void {
    const { metadata } = object
    const path = pathOf(list, metadata)
    this.#lists.set(list, new Map(this.#lists.get(list)).set(path, metadata))
    this.#whole.set(path, { resourceVersion: metadata.resourceVersion, object })
  }

  *#follow(list: string, count: number, settle: () => Flow<boolean>): Flow<void> {
    for (let fault = ''; ; ) {
      const answer = yield* askApi(this.#process, 'GET', list, undefined, metadataOnly)
      if (answer?.status !== 200) {
        if (fault !== faultOf(answer)) this.#process.err(`waits for ${list}: ${faultOf(answer)}`)
        fault = faultOf(answer)
        yield* sleep('real', retryMs)
        continue
      }
      fault = ''
      const { metadata, items = [] } = answer.body as MetaList
      this.#keep(list, metadata.resourceVersion, new Map(items.map(item => [pathOf(list, item.metadata), item.metadata])))
      if (this.#lists.size === count) this.#process.run(this.#settle(settle))
      yield* sleep('real', (yield* changed(this.#process, list, metadata.resourceVersion)) ? gatherMs : retryMs)
    }
  }

  /** Stores a list, but keeps any cached objects that were written after the list was taken. */
  #keep(list: string, resourceVersion: string, found: Map<string, OwnMeta>): void {
    for (const [path, meta] of this.#lists.get(list) ?? []) {
      if (Number(meta.resourceVersion) > Number(resourceVersion)) found.set(path, meta)
      else if (!found.has(path)) this.#whole.delete(path)
    }
    this.#lists.set(list, found)
  }

  *#settle(settle: () => Flow<boolean>): Flow<void> {
    this.#isStale = true
    if (this.#settling) return
    this.#settling = true
    while (this.#isStale) {
      this.#isStale = false
      if (yield* settle()) continue
      yield* sleep('real', retryMs)
      this.#isStale = true
    }
    this.#settling = false
  }
}

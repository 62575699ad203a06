// A client that caches one kind of object with an informer, like a controller, and records the calls to its handlers.
// Each call is checked against the previous one, and the cache is compared with the store at the end.

import { type ApiClient, type ClientContext, Informer, type Resource } from '../../../../kubernetes/client/index.js'
import { type ApiObject, objectKey } from '../../../../kubernetes/object/index.js'

/** The revision of each object, keyed by `namespace/name`. */
export type RevisionsByKey = ReadonlyMap<string, number>

export class InformerChecker {
  readonly resource: Resource
  /** Describes each handler call that was inconsistent with the previous call for the same object. */
  readonly orderErrors: string[] = []
  readonly #delivered = new Map<string, ApiObject>()
  #informer: Informer<ApiObject> | undefined

  constructor(resource: Resource) {
    this.resource = resource
  }

  start(ctx: ClientContext, client: ApiClient): void {
    const informer = new Informer<ApiObject>(ctx, client, { resource: this.resource as Resource<ApiObject> })
    this.#informer = informer
    informer.addHandler({
      add: object => this.#handleEvent('add', undefined, object),
      update: (old, object) => (old === object ? undefined : this.#handleEvent('update', old, object)),
      delete: object => this.#handleEvent('delete', object, undefined)
    })
    informer.start()
  }

  #handleEvent(eventType: string, old: ApiObject | undefined, object: ApiObject | undefined): void {
    const { metadata } = (object ?? old) as ApiObject
    const key = objectKey(metadata)
    const before = this.#delivered.get(key)
    const isNewer = object === undefined || before === undefined || revisionOf(before) < revisionOf(object)
    const isConsistent =
      (old === undefined) === (before === undefined) && old?.metadata.uid === before?.metadata.uid && isNewer
    if (!isConsistent) this.orderErrors.push(`${eventType} ${describe(object ?? old)} after ${describe(before)}`)
    if (object === undefined) this.#delivered.delete(key)
    else this.#delivered.set(key, object)
  }

  /** Lists how the informer's cache, and the objects delivered to its handlers, differ from the store. */
  differences(stored: RevisionsByKey): string[] {
    const cached = new Map(
      [...(this.#informer?.store.values() ?? [])].map(object => [objectKey(object.metadata), revisionOf(object)])
    )
    const delivered = new Map([...this.#delivered].map(([key, object]) => [key, revisionOf(object)]))
    return [...differencesOf(cached, stored, 'held'), ...differencesOf(delivered, stored, 'told')].map(
      text => `${this.resource.plural} ${text}`
    )
  }
}

function* differencesOf(cached: RevisionsByKey, stored: RevisionsByKey, label: string): Iterable<string> {
  for (const key of new Set([...cached.keys(), ...stored.keys()]))
    if (cached.get(key) !== stored.get(key))
      yield `${key}: ${label} at ${cached.get(key) ?? 'none'}, stored at ${stored.get(key) ?? 'none'}`
}

const revisionOf = ({ metadata }: ApiObject): number => Number(metadata.resourceVersion)

const describe = (object: ApiObject | undefined): string =>
  object === undefined ? 'none' : `${objectKey(object.metadata)} at ${revisionOf(object)} (${object.metadata.uid})`

// Builds the requests of a flood. A write changes only one annotation of an existing object, or creates a new one.

import { type ApiRequest, formatQuery, type Query, resourcePath } from '../client/index.js'
import type { ApiObject } from '../object/index.js'
import type { FloodSpec } from './protocol.js'
import type { Subject, Subjects } from './subjects.js'

/** The annotation that writes set, and the label of created objects. */
const floodKey = 'kabuki.dev/flood'
const encoder = new TextEncoder()
const encode = (value: object): Uint8Array => encoder.encode(JSON.stringify(value))

export class FloodRequests {
  readonly #spec: FloodSpec
  readonly #subjects: Subjects
  /** The requests that are always the same, by the name of their object. */
  readonly #constant = new Map<string | undefined, ApiRequest>()
  /** Only one update of a version can succeed, so all of them share a request, which is encoded once. */
  readonly #updates = new WeakMap<ApiObject, ApiRequest>()

  constructor(spec: FloodSpec, subjects: Subjects) {
    this.#spec = spec
    this.#subjects = subjects
  }

  /** `mark` must differ for each write, so that it changes its object. An update needs the object's latest state. */
  build(subject: Subject | undefined, mark: () => string): ApiRequest {
    const name = subject?.name
    if (this.#spec.verb === 'patch') {
      const body = encode({ metadata: { annotations: { [floodKey]: mark() } } })
      return { ...this.#request('PATCH', name), contentType: 'application/merge-patch+json', body }
    }
    if (this.#spec.verb === 'update')
      return this.#updates.getOrInsertComputed(subject?.latest as ApiObject, object =>
        this.#buildUpdate(object, mark())
      )
    return this.#constant.getOrInsertComputed(name, () => this.#buildConstant(name))
  }

  /** Reads the object that an update needs. */
  buildRead({ name }: Subject): ApiRequest {
    return { ...this.#request('GET', name), discardsBody: false }
  }

  #buildUpdate(object: ApiObject, mark: string): ApiRequest {
    const annotations = { ...object.metadata.annotations, [floodKey]: mark }
    const body = encode({ ...object, metadata: { ...object.metadata, annotations } })
    return { ...this.#request('PUT', object.metadata.name), body, discardsBody: false }
  }

  #buildConstant(name: string | undefined): ApiRequest {
    const { verb, selector, isFromCache } = this.#spec
    if (verb === 'create') return { ...this.#request('POST', undefined), body: encode(newObjectOf(this.#spec)) }
    const resourceVersion = isFromCache ? 0 : undefined
    if (verb === 'get') return this.#request('GET', name, { resourceVersion })
    const fieldSelector = this.#spec.name && `metadata.name=${this.#spec.name}`
    const query = { labelSelector: selector, fieldSelector, resourceVersion }
    if (verb === 'list') return this.#request('GET', undefined, query)
    const start = isFromCache ? {} : { sendInitialEvents: false, resourceVersionMatch: 'NotOlderThan' }
    return this.#request('GET', undefined, { ...query, ...start, watch: true, timeout: undefined })
  }

  /** As client-go does, a request tells the server its timeout. */
  #request(method: ApiRequest['method'], name: string | undefined, query: Query = {}): ApiRequest {
    const { id, user, isProtobuf, timeoutMs } = this.#spec
    const { resource, namespace } = this.#subjects
    return {
      method,
      path: resourcePath(resource, { namespace, name }) + formatQuery({ timeout: `${timeoutMs}ms`, ...query }),
      accept: isProtobuf ? 'application/vnd.kubernetes.protobuf' : 'application/json',
      floodUser: user,
      discardsBody: true,
      why: { causes: [{ type: 'fault', id }] }
    }
  }
}

function newObjectOf({ resource, sizeBytes }: FloodSpec): object {
  const metadata = { generateName: 'flood-', labels: { [floodKey]: 'true' } }
  const data = { flood: 'x'.repeat(sizeBytes) }
  if (resource.plural === 'configmaps') return { apiVersion: 'v1', kind: 'ConfigMap', metadata, data }
  if (resource.plural === 'secrets') return { apiVersion: 'v1', kind: 'Secret', metadata, stringData: data }
  // The gate keeps these pods from taking the room of the user's.
  const containers = [{ name: 'pause', image: 'registry.k8s.io/pause' }]
  return { apiVersion: 'v1', kind: 'Pod', metadata, spec: { schedulingGates: [{ name: floodKey }], containers } }
}

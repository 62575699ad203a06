// Records the responses that a test's client received and when, so that `check` can detect stale reads.
//
// Memory is bounded: only the latest responses are kept. Requests that allow a stale response are not recorded.

import type { ObservedResponse } from '../tools/checkers/index.js'

interface ObservedRequest extends Pick<ObservedResponse, 'group' | 'plural' | 'namespace' | 'name' | 'isRead'> {
  readonly invokedUs: number
}

interface ResponseBody {
  readonly kind?: string
  readonly metadata?: {
    readonly name?: string
    readonly namespace?: string
    readonly resourceVersion?: string
    readonly continue?: string
  }
  readonly items?: readonly ResponseBody[]
}

const observationsMax = 10_000
const objectsMax = 100_000
const resourcePathPattern = /^\/api(?:s\/([^/]+))?\/v\d\w*(?:\/namespaces\/([^/]+)(?=\/[^/]+))?\/([^/]+)(?:\/([^/]+))?$/
const nameSelectorPattern = /^metadata\.name=([^,=!]+)$/

export class ResponseRecorder {
  #observations: ObservedResponse[] = []
  #objectCount = 0

  get all(): readonly ObservedResponse[] {
    return this.#observations
  }

  /** Returns undefined if the response to this request cannot be checked. */
  begin(method: string, url: string): ObservedRequest | undefined {
    const [path = '', query = ''] = url.split('?')
    const [, group = '', namespace = '', plural = '', nameInPath = ''] = (resourcePathPattern.exec(path) ?? []).map(
      part => part && decodeURIComponent(part)
    )
    const params = new URLSearchParams(query)
    const selected = nameSelectorPattern.exec(params.get('fieldSelector') ?? '')?.[1]
    const isPlain = params.keys().every(name => name === 'fieldSelector' || method !== 'GET')
    if (plural === '' || !isPlain || method === 'DELETE' || (params.has('fieldSelector') && selected === undefined))
      return undefined
    return {
      group,
      plural,
      namespace,
      name: nameInPath || (selected ?? ''),
      isRead: method === 'GET',
      invokedUs: nowUs()
    }
  }

  end(request: ObservedRequest, status: number, body: ResponseBody): void {
    const isAbsent = status === 404 && request.isRead
    if (status >= 400 && !isAbsent) return
    const { metadata, items } = body
    const returned = isAbsent ? [] : (items ?? [body])
    const objects = returned.map(({ metadata: itemMetadata }) => ({
      namespace: itemMetadata?.namespace ?? '',
      name: itemMetadata?.name ?? '',
      revision: Number(itemMetadata?.resourceVersion)
    }))
    const revision = items === undefined ? 0 : Number(metadata?.resourceVersion)
    if (metadata?.continue || objects.some(object => !(object.revision > 0)) || Number.isNaN(revision)) return
    // For a write, the object's name comes from the response.
    this.#add({
      ...request,
      name: request.isRead ? request.name : (objects[0]?.name ?? ''),
      revision,
      objects,
      returnedUs: nowUs()
    })
  }

  clear(): void {
    this.#observations = []
    this.#objectCount = 0
  }

  #add(observation: ObservedResponse): void {
    this.#observations.push(observation)
    this.#objectCount += observation.objects.length
    if (this.#observations.length <= observationsMax && this.#objectCount <= objectsMax) return
    this.#observations = this.#observations.slice(this.#observations.length >>> 1)
    this.#objectCount = this.#observations.reduce((sum, { objects }) => sum + objects.length, 0)
  }
}

const nowUs = (): number => performance.now() * 1_000

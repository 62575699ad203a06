// Records the responses that a test's client received and when, so that `check` can detect stale reads.
//
// Memory is bounded: only the latest responses are kept. Requests that allow a stale response are not recorded.

import type { Shown } from '../checkers/index.js'

interface Asked extends Pick<Shown, 'group' | 'plural' | 'namespace' | 'name' | 'isRead'> {
  readonly invokedUs: number
}

interface Answered {
  readonly kind?: string
  readonly metadata?: { readonly name?: string; readonly namespace?: string; readonly resourceVersion?: string; readonly continue?: string }
  readonly items?: readonly Answered[]
}

const shownMax = 10_000
const objectsMax = 100_000
const pathForm = /^\/api(?:s\/([^/]+))?\/v\d\w*(?:\/namespaces\/([^/]+)(?=\/[^/]+))?\/([^/]+)(?:\/([^/]+))?$/
const byName = /^metadata\.name=([^,=!]+)$/

export class Sightings {
  #shown: Shown[] = []
  #objects = 0

  get all(): readonly Shown[] {
    return this.#shown
  }

  /** Returns undefined if the response to this request cannot be checked. */
  begin(method: string, url: string): Asked | undefined {
    const [path = '', query = ''] = url.split('?')
    const [, group = '', namespace = '', plural = '', own = ''] = (pathForm.exec(path) ?? []).map(part => part && decodeURIComponent(part))
    const asked = new URLSearchParams(query)
    const selected = byName.exec(asked.get('fieldSelector') ?? '')?.[1]
    const isPlain = [...asked.keys()].every(name => name === 'fieldSelector' || method !== 'GET')
    if (plural === '' || !isPlain || method === 'DELETE' || (asked.has('fieldSelector') && selected === undefined)) return undefined
    return { group, plural, namespace, name: own || (selected ?? ''), isRead: method === 'GET', invokedUs: nowUs() }
  }

  end(asked: Asked, status: number, answer: Answered): void {
    const isAbsent = status === 404 && asked.isRead
    if (status >= 400 && !isAbsent) return
    const { metadata, items } = answer
    const shown = isAbsent ? [] : (items ?? [answer])
    const objects = shown.map(({ metadata: its }) => ({
      namespace: its?.namespace ?? '',
      name: its?.name ?? '',
      revision: Number(its?.resourceVersion)
    }))
    const revision = items === undefined ? 0 : Number(metadata?.resourceVersion)
    if (metadata?.continue || objects.some(one => !(one.revision > 0)) || Number.isNaN(revision)) return
    // For a write, the object's name comes from the response.
    this.#keep({ ...asked, name: asked.isRead ? asked.name : (objects[0]?.name ?? ''), revision, objects, returnedUs: nowUs() })
  }

  clear(): void {
    this.#shown = []
    this.#objects = 0
  }

  #keep(shown: Shown): void {
    this.#shown.push(shown)
    this.#objects += shown.objects.length
    if (this.#shown.length <= shownMax && this.#objects <= objectsMax) return
    this.#shown = this.#shown.slice(this.#shown.length >>> 1)
    this.#objects = this.#shown.reduce((sum, { objects }) => sum + objects.length, 0)
  }
}

const nowUs = (): number => performance.now() * 1_000

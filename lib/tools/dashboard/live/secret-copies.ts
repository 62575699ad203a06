// Hides the copies of Secret values in the messages of Events and statuses. As upstream does, a kubelet reports an
// expanded command or the output of a probe there, and people publish traces.

import type { TracedObject } from '../../../runtime/trace/index.js'
import { SecretFilter } from '../../../runtime/trace/index.js'

interface KnownSecret {
  readonly id: string
  readonly namespace: string
  readonly length: number
}

/** The limit of the Secrets' total length. Older versions count too, because a running container keeps its values. */
const lengthMax = 32 << 20
const messagePattern = /("(?:message|note)":)("[^"\\]*(?:\\.[^"\\]*)*")/g

export class SecretCopies {
  /** A pod can read only the Secrets of its own namespace. The inner key is the ID of a Secret's version. */
  readonly #filters = new Map<string, Map<string, SecretFilter>>()
  /** The oldest comes first. */
  readonly #known = new Set<KnownSecret>()
  #length = 0

  add(secret: TracedObject): void {
    const { namespace = '', name, resourceVersion } = secret.metadata
    const id = `${name}/${resourceVersion}`
    const filters = this.#filters.get(namespace) ?? new Map<string, SecretFilter>()
    if (filters.has(id)) return
    this.#filters.set(namespace, filters.set(id, new SecretFilter([secret])))
    const { length } = JSON.stringify(secret)
    this.#known.add({ id, namespace, length })
    this.#length += length
    this.#forgetOldest()
  }

  /** Returns the JSON of an object with a key such as `pods/default/web`, without the values. */
  hide(key: string, json: string): string {
    const filters = this.#filters.get(key.split('/').at(-2) ?? '')
    if (filters === undefined) return json
    return json.replace(messagePattern, (_, name: string, literal: string) => {
      let message: string = JSON.parse(literal)
      for (const filter of filters.values()) message = filter.text(message)
      return name + JSON.stringify(message)
    })
  }

  #forgetOldest(): void {
    for (const secret of this.#known) {
      if (this.#length <= lengthMax) return
      const filters = this.#filters.get(secret.namespace)
      filters?.delete(secret.id)
      if (filters?.size === 0) this.#filters.delete(secret.namespace)
      this.#known.delete(secret)
      this.#length -= secret.length
    }
  }
}

// Maps the apiserver's keys, which start with `/registry`, to and from etcd keys, which start with the configured
// prefix.
//
// The prefix corresponds to upstream's --etcd-prefix, which also defaults to `/registry`. Keys outside the prefix
// cannot be requested and are never returned.

export interface EtcdRange {
  readonly key: string
  readonly end: string | undefined
}

/** etcd's range for all keys. In a request to this storage, it means all keys under the prefix. */
export const everyKey: EtcdRange = { key: '\0', end: '\0' }

const registryPrefix = '/registry'

export class KeyPrefix {
  readonly #prefix: string

  /** Leading and trailing slashes in the prefix are ignored. */
  constructor(prefix: string) {
    this.#prefix = `/${prefix.replace(/^\/+|\/+$/g, '')}`.replace(/^\/$/, '')
  }

  /** The key that health checks read, as they do upstream. It is never written. */
  get healthKey(): string {
    return `${this.#prefix}/health`
  }

  /**
   * The key that we write to advance our watches to the latest revision, if etcd does not support progress requests.
   */
  get progressKey(): string {
    return `${this.#prefix}/progress`
  }

  /** The range of all keys under the prefix. */
  get all(): EtcdRange {
    return { key: `${this.#prefix}/`, end: `${this.#prefix}0` }
  }

  /**
   * Returns undefined for a key outside `/registry`. The empty key is passed through, so that etcd reports the error.
   */
  toEtcd(key: string): string | undefined {
    if (key === '') return key
    return key.startsWith(registryPrefix) ? this.#prefix + key.slice(registryPrefix.length) : undefined
  }

  fromEtcd(key: string): string | undefined {
    return key.startsWith(this.#prefix) && key[this.#prefix.length] === '/'
      ? registryPrefix + key.slice(this.#prefix.length)
      : undefined
  }

  /** Returns undefined unless both bounds are under `/registry` or the range is `everyKey`. */
  rangeToEtcd(key: string, end: string | undefined): EtcdRange | undefined {
    if (key === everyKey.key && end === everyKey.end) return this.all
    const from = this.toEtcd(key)
    if (from === undefined) return undefined
    if (end === undefined || end === '') return { key: from, end: undefined }
    const to = this.toEtcd(end)
    return to === undefined || to === '' ? undefined : { key: from, end: to }
  }
}

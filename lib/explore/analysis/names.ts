// Replaces the random parts of a run's strings: generated names, hashes, uids, addresses and times.
//
// A uid or address becomes its object's key, marked if that object no longer exists. So a stale owner or address is still detected.

import { type ApiObject, isMap, nameAlphabet } from '../../kubernetes/object/index.js'
import { decodeBase64, getOwn, utf8Text } from '../../runtime/std/index.js'
import { words, wordsFilling } from './patterns.js'

/** Patterns for the random names that an operator generates itself. Each has the form `Kind name`. */
export interface NamePatterns {
  readonly patterns: readonly string[]
  /** The names that occur in all runs. No pattern is applied to them. */
  readonly stable: ReadonlySet<string>
}

export const noPatterns: NamePatterns = { patterns: [], stable: new Set() }
export const time = '<time>'

/**
 * Matches RFC 3339 timestamps and their Go and Python variants, compact timestamps such as 20261226055615, and Unix
 * times for the years 2023 to 2039 in units from seconds to nanoseconds.
 */
const times =
  /\d{4}-\d\d-\d\d[T ]\d\d[:-]\d\d[:-]\d\d(?:\.\d+)?(?:Z| ?[+-]\d\d:?\d\d(?: [A-Z]{3,4})?)?(?: m=[+-][\d.]+)?|\b20[23]\d[01]\d[0-3]\d[tT-]?\d{6}[zZ]?\b|\b(?:1[789]|2[01])\d{8}(?:\d{3}){0,3}(?:\.\d+)?\b/g
const uids = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/g
const addresses = /\b\d{1,3}(?:\.\d{1,3}){3}\b|\b[0-9a-f]{1,4}(?::[0-9a-f]{0,4}){2,7}/g
const generatedEnd = new RegExp(`^[${nameAlphabet}]{5}$`)
const tokenVolume = 'kube-api-access-'
const generatedPrefixMax = 58
const hashLabels = ['pod-template-hash', 'controller-revision-hash', 'controller.kubernetes.io/hash']
/** Shorter Secret values, such as `true` or a port number, are not redacted because they also occur in unrelated text. */
const secretLengthMin = 6

export class Names {
  /** Maps each random word to its placeholder. */
  readonly #words = new Map<string, string>()
  readonly #objects = new Map<string, ApiObject>()
  /** Maps an IP address to the uids of all objects that had it. There can be several, because addresses are reused. */
  readonly #holders = new Map<string, Set<string>>()
  readonly #hosts = new Set<string>()
  readonly #secrets = new Set<string>()

  /** `objects` must contain every version of every object in the run. */
  constructor(objects: Iterable<ApiObject>, learnt: NamePatterns) {
    for (const object of objects) this.#take(object)
    // Do not redact a Secret value that is also part of an object's name, such as the name of the application.
    const known = [...this.#objects.values()]
      .map(({ apiVersion, metadata }) => `${apiVersion} ${metadata.namespace} ${metadata.name}`)
      .join()
    for (const secret of this.#secrets) if (known.includes(secret)) this.#secrets.delete(secret)
    const named = [...this.#objects.values()].map(({ kind, metadata }) => `${kind} ${this.name(metadata.name ?? '')}`)
    for (const text of named.filter(one => !learnt.stable.has(one)))
      for (const pattern of learnt.patterns) for (const word of wordsFilling(pattern, text) ?? []) this.#words.set(word, '*')
  }

  /** Replaces the random parts of a name with `*`. */
  name(name: string): string {
    return this.#plainWords(name.replace(uids, '*').replace(times, '*'))
  }

  /** Returns a key such as `Pod default/web-*`. Objects whose names differ only in random parts share a key. */
  key({ kind, metadata: { namespace, name = '' } }: ApiObject): string {
    return `${kind} ${namespace ? `${this.name(namespace)}/` : ''}${this.name(name)}`
  }

  object(uid: string): ApiObject | undefined {
    return this.#objects.get(uid)
  }

  /** Replaces the random parts of a string with placeholders. `living` holds the uids of the objects that currently exist. */
  text(text: string, living: ReadonlySet<string>): string {
    if (!/\d/.test(text)) return this.#plainWords(text)
    const whose = (what: string, candidates: readonly string[]): string | undefined => {
      const uid = candidates.find(one => living.has(one)) ?? candidates.at(-1) ?? ''
      const object = this.#objects.get(uid)
      return object && `<${what} of ${living.has(uid) ? '' : 'former '}${this.key(object)}>`
    }
    const address = (it: string): string =>
      this.#hosts.has(it) ? '<address of a node>' : (whose('address', [...(this.#holders.get(it) ?? [])]) ?? it)
    const plain = text.replace(uids, uid => whose('uid', [uid]) ?? uid).replace(times, time)
    return this.#plainWords(plain.replace(addresses, address))
  }

  /** Redacts every value that a Secret had during the run, in plain text or base64. */
  withoutSecrets(text: string): string {
    const found = [...this.#secrets].filter(secret => text.includes(secret)).sort((a, b) => b.length - a.length)
    return found.reduce((rest, secret) => rest.replaceAll(secret, '<secret>'), text)
  }

  #plainWords(text: string): string {
    const plain = text.startsWith(tokenVolume) ? `${tokenVolume}*` : text
    return this.#words.size === 0 ? plain : plain.replace(words, word => this.#words.get(word) ?? word)
  }

  #take(object: ApiObject): void {
    const { uid = '', name = '', generateName, labels } = object.metadata
    this.#objects.set(uid, object)
    const lastWord = (text: string): string => text.match(words)?.at(-1) ?? ''
    // Check the suffix too, because the pods of a StatefulSet have a `generateName` although their names are not random.
    if (generateName && generatedEnd.test(name.slice(Math.min(generateName.length, generatedPrefixMax))))
      this.#words.set(lastWord(name), `${lastWord(name).slice(0, -5)}*`)
    for (const hash of hashLabels.map(label => getOwn(labels, label))) if (hash) this.#words.set(lastWord(hash), '*')
    if (object.apiVersion !== 'v1') return
    const { spec, status, data } = object as Addressed
    const own = [...(spec?.clusterIPs ?? []), ...[...(status?.podIPs ?? []), ...(status?.loadBalancer?.ingress ?? [])].map(({ ip }) => ip)]
    for (const address of own) if (address) this.#holders.set(address, (this.#holders.get(address) ?? new Set<string>()).add(uid))
    if (status?.hostIP) this.#hosts.add(status.hostIP)
    if (object.kind === 'Secret' && isMap(data)) for (const value of Object.values(data)) this.#takeSecret(String(value))
  }

  #takeSecret(encoded: string): void {
    const value = utf8Text(decodeBase64(encoded)).trim()
    if (value.length >= secretLengthMin) for (const form of [value, JSON.stringify(value).slice(1, -1), encoded]) this.#secrets.add(form)
  }
}

interface Addressed extends ApiObject {
  readonly spec?: { readonly clusterIPs?: readonly string[] }
  readonly status?: {
    readonly hostIP?: string
    readonly podIPs?: readonly { readonly ip?: string }[]
    readonly loadBalancer?: { readonly ingress?: readonly { readonly ip?: string }[] }
  }
  readonly data?: unknown
}

// Replaces the random parts of a run's strings: generated names, hashes, uids, addresses and times.
//
// A uid or address becomes its object's key, marked if that object no longer exists. So a stale owner or address is
// still detected.

import { type ApiObject, isMap, nameAlphabet } from '../../../kubernetes/object/index.js'
import { decodeUtf8, getOwn, memoizeByObject } from '../../../runtime/std/index.js'
import { alphanumericWords, matchWildcards } from './wildcard-patterns.js'

/** Patterns for the random names that an operator generates itself. Each has the form `Kind name`. */
export interface NamePatterns {
  readonly patterns: readonly string[]
  /** The names that occur in all runs. No pattern is applied to them. */
  readonly stable: ReadonlySet<string>
}

export const noNamePatterns: NamePatterns = { patterns: [], stable: new Set() }
export const timePlaceholder = '<time>'

/**
 * Matches RFC 3339 timestamps and their Go and Python variants, HTTP dates, compact timestamps such as 20261226055615,
 * and Unix times for the years 2023 to 2039 in units from seconds to nanoseconds.
 */
const timestampPattern =
  /\d{4}-\d\d-\d\d[T ]\d\d[:-]\d\d[:-]\d\d(?:\.\d+)?(?:Z| ?[+-]\d\d:?\d\d(?: [A-Z]{3,4})?)?(?: m=[+-][\d.]+)?|\b\w{3}, \d\d? \w{3} \d{4} \d\d:\d\d:\d\d\b|\b20[23]\d[01]\d[0-3]\d[tT-]?\d{6}[zZ]?\b|\b(?:1[789]|2[01])\d{8}(?:\d{3}){0,3}(?:\.\d+)?\b/g
const uidPattern = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/g
const addressPattern = /\b\d{1,3}(?:\.\d{1,3}){3}\b|\b[0-9a-f]{1,4}(?::[0-9a-f]{0,4}){2,7}/g
const generatedSuffixPattern = new RegExp(`^[${nameAlphabet}]{5}$`)
const tokenVolumePrefix = 'kube-api-access-'
const generatedPrefixMax = 58
const hashLabels = ['pod-template-hash', 'controller-revision-hash', 'controller.kubernetes.io/hash']
/**
 * Shorter Secret values, such as `true` or a port number, are not redacted because they also occur in unrelated text.
 */
const secretLengthMin = 6
/** Searching a text for this many words is faster than splitting it. */
const searchedWordsMax = 32

export class NameNormalizer {
  /** Maps each random word to its placeholder. */
  readonly #replacements = new Map<string, string>()
  readonly #objects = new Map<string, ApiObject>()
  /** Maps an IP address to the uids of all objects that had it. There can be several, because addresses are reused. */
  readonly #uidsByAddress = new Map<string, Set<string>>()
  readonly #hostAddresses = new Set<string>()
  readonly #secrets = new Set<string>()

  /** `objects` must contain every version of every object in the run. */
  constructor(objects: Iterable<ApiObject>, namePatterns: NamePatterns, scheduledKeys: readonly string[] = []) {
    for (const object of objects) this.#addObject(object)
    // Do not redact a Secret value that is also part of an object's name, such as the name of the application.
    const objectNames = [...this.#objects.values()]
      .map(({ apiVersion, metadata }) => `${apiVersion} ${metadata.namespace} ${metadata.name}`)
      .join()
    for (const secret of this.#secrets) if (objectNames.includes(secret)) this.#secrets.delete(secret)
    for (const pattern of scheduledKeys)
      for (const object of this.#objects.values())
        for (const word of matchWildcards(pattern, this.key(object)) ?? [])
          if (/^\d{5,}$/.test(word)) this.#replacements.set(word, '*')
    const kindsAndNames = [...this.#objects.values()].map(
      ({ kind, metadata }) => `${kind} ${this.normalizeName(metadata.name ?? '')}`
    )
    for (const text of kindsAndNames.filter(candidate => !namePatterns.stable.has(candidate)))
      for (const pattern of namePatterns.patterns)
        for (const word of matchWildcards(pattern, text) ?? []) this.#replacements.set(word, '*')
  }

  /** Replaces the random parts of a name with `*`. */
  normalizeName(name: string): string {
    return this.#replaceRandomWords(name.replace(uidPattern, '*').replace(timestampPattern, '*'))
  }

  /** Returns a key such as `Pod default/web-*`. Objects whose names differ only in random parts share a key. */
  key({ kind, metadata: { namespace, name = '' } }: ApiObject): string {
    return `${kind} ${namespace ? `${this.normalizeName(namespace)}/` : ''}${this.normalizeName(name)}`
  }

  object(uid: string): ApiObject | undefined {
    return this.#objects.get(uid)
  }

  /**
   * Replaces the random parts of a string with placeholders. `existingUids` holds the uids of the objects that
   * currently exist.
   */
  normalizeText(text: string, existingUids: ReadonlySet<string>): string {
    if (!/\d/.test(text)) return this.#replaceRandomWords(text)
    const placeholderFor = (label: string, candidates: readonly string[]): string | undefined => {
      const uid = candidates.find(candidate => existingUids.has(candidate)) ?? candidates.at(-1) ?? ''
      const object = this.#objects.get(uid)
      return object && `<${label} of ${existingUids.has(uid) ? '' : 'former '}${this.key(object)}>`
    }
    const normalizeAddress = (ip: string): string =>
      this.#hostAddresses.has(ip)
        ? '<address of a node>'
        : (placeholderFor('address', [...(this.#uidsByAddress.get(ip) ?? [])]) ?? ip)
    const normalized = text
      .replace(uidPattern, uid => placeholderFor('uid', [uid]) ?? uid)
      .replace(timestampPattern, timePlaceholder)
    return this.#replaceRandomWords(normalized.replace(addressPattern, normalizeAddress))
  }

  /** Redacts every value that a Secret had during the run, in plain text or base64. */
  withoutSecrets(text: string): string {
    const found = [...this.#secrets].filter(secret => text.includes(secret)).sort((a, b) => b.length - a.length)
    return found.reduce((rest, secret) => rest.replaceAll(secret, '<secret>'), text)
  }

  #replaceRandomWords(text: string): string {
    const normalized = text.startsWith(tokenVolumePrefix) ? `${tokenVolumePrefix}*` : text
    if (!this.#mayHaveRandomWord(normalized)) return normalized
    return normalized.replace(alphanumericWords, word => this.#replacements.get(word) ?? word)
  }

  #mayHaveRandomWord(text: string): boolean {
    if (this.#replacements.size > searchedWordsMax) return true
    for (const word of this.#replacements.keys()) if (text.includes(word)) return true
    return false
  }

  #addObject(object: ApiObject): void {
    const { uid = '', name = '', generateName, labels } = object.metadata
    this.#objects.set(uid, object)
    const lastWord = (text: string): string => text.match(alphanumericWords)?.at(-1) ?? ''
    // Check the suffix too, because the pods of a StatefulSet have a `generateName` although their names are not
    // random.
    if (generateName && generatedSuffixPattern.test(name.slice(Math.min(generateName.length, generatedPrefixMax))))
      this.#replacements.set(lastWord(name), `${lastWord(name).slice(0, -5)}*`)
    for (const hash of hashLabels.map(label => getOwn(labels, label)))
      if (hash) this.#replacements.set(lastWord(hash), '*')
    if (object.apiVersion !== 'v1') return
    const { spec, status, data } = object as ObjectWithAddresses
    const objectAddresses = [
      ...(spec?.clusterIPs ?? []),
      ...[...(status?.podIPs ?? []), ...(status?.loadBalancer?.ingress ?? [])].map(({ ip }) => ip)
    ]
    for (const address of objectAddresses)
      if (address) this.#uidsByAddress.getOrInsertComputed(address, () => new Set()).add(uid)
    if (status?.hostIP) this.#hostAddresses.add(status.hostIP)
    if (object.kind === 'Secret' && isMap(data)) for (const form of secretFormsOf(data)) this.#secrets.add(form)
  }
}

/** A run is normalized again whenever it has grown, and Secrets can hold whole files. */
const secretFormsOf = memoizeByObject((data: object): string[] =>
  Object.values(data).flatMap(encoded => {
    const value = decodeUtf8(Uint8Array.fromBase64(String(encoded))).trim()
    if (value.length < secretLengthMin) return []
    // A log has a long value line by line, and perhaps inside JSON or a URL.
    const lines = value.split('\n').map(line => line.trim())
    const forms = [value, JSON.stringify(value).slice(1, -1), encodeURIComponent(value), String(encoded), ...lines]
    return forms.filter(form => form.length >= secretLengthMin)
  })
)

interface ObjectWithAddresses extends ApiObject {
  readonly spec?: { readonly clusterIPs?: readonly string[] }
  readonly status?: {
    readonly hostIP?: string
    readonly podIPs?: readonly { readonly ip?: string }[]
    readonly loadBalancer?: { readonly ingress?: readonly { readonly ip?: string }[] }
  }
  readonly data?: unknown
}

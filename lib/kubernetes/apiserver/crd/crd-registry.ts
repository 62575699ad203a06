// Tracks the CustomResourceDefinitions and the kinds that this server serves for them. Every apiserver reads the CRDs
// from its watch cache, so all of them serve the same kinds, even after a restart.
//
// A CRD can be a megabyte in size. When one changes, the registry parses it without its schemas and keeps only the
// fields that callers need.

import type { Gates } from '../../feature-gates/index.js'
import {
  type CustomResourceDefinition,
  cleanupFinalizer,
  customKinds,
  customResourceDefinitionKind,
  isServed,
  type Kind,
  servedVersions
} from '../../kinds/index.js'
import { findCondition } from '../../object/index.js'
import type { Catalogue } from '../resources/catalogue.js'
import { cachedEntry } from '../storage/cache-lookup.js'
import type { CacheReader } from '../storage/storage-dependencies.js'
import type { CacheEntry } from '../storage/watch-cache/entry.js'
import type { Cacher } from '../storage/watch-cache/watch-cache.js'
import { parseCrdWithoutSchemas } from './parse-without-schemas.js'

type Names = NonNullable<CustomResourceDefinition['spec']['names']>

export interface CrdSummary {
  readonly name: string
  readonly uid: string
  readonly generation: number | undefined
  readonly group: string
  /** The CRD's key in the store, and the revision at which it was read. */
  readonly key: string
  readonly revision: number
  readonly acceptedNames: Names
  /** True if the CRD has no NamesAccepted condition yet and is not being deleted. */
  readonly isNew: boolean
  /** True if at least one of the requested names has not been accepted. */
  readonly hasUnacceptedNames: boolean
  readonly isTerminating: boolean
  /** True if the CRD's objects must be deleted before the CRD itself can be removed. */
  readonly hasCleanupFinalizer: boolean
  /** The names of all versions in the spec, whether or not they are served. */
  readonly versions: readonly string[]
  readonly kinds: readonly Kind[]
}

export interface CrdReader extends CacheReader {
  readonly definitions: CrdRegistry
}

/** Returns a whole CRD, with its schemas. */
export function cachedCrd(reader: CacheReader, name: string): CustomResourceDefinition | undefined {
  const entry = cachedEntry(reader, customResourceDefinitionKind as unknown as Kind, name)
  return entry?.object() as CustomResourceDefinition | undefined
}

export const crdStatusPath = (name: string): string =>
  `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${name}/status`

interface CachedCrd extends CrdSummary {
  /** Identifies the inputs from which `kinds` was built. The kinds are rebuilt only when this value changes. */
  readonly fingerprint: string
  readonly source: { entry: CacheEntry }
}

export class CrdRegistry {
  readonly #catalogue: Catalogue
  readonly #gates: Gates
  readonly #crds = new Map<string, CachedCrd>() // Keyed by CRD name.
  readonly #crdNameByResource = new Map<string, string>() // Maps `group/plural` to the CRD name.

  constructor(catalogue: Catalogue, gates: Gates) {
    this.#gates = gates
    this.#catalogue = catalogue
  }

  get all(): Iterable<CrdSummary> {
    return this.#crds.values()
  }

  get(name: string): CrdSummary | undefined {
    return this.#crds.get(name)
  }

  /** Returns the CRD that defines the kind, or undefined for a built-in kind. */
  forKind({ group, plural }: Kind): CrdSummary | undefined {
    return this.#crds.get(this.#crdNameByResource.get(`${group}/${plural}`) ?? '')
  }

  /** Updates the registry and the catalogue from the watch cache. Call this whenever a CRD changes. */
  sync(cacher: Cacher): void {
    const present = new Set<string>()
    const added: Kind[] = []
    const removed: Kind[] = []
    cacher.visit(cacher.prefix, '', entry => {
      const name = entry.key.slice(cacher.prefix.length)
      present.add(name)
      const previous = this.#crds.get(name)
      if (previous?.revision === entry.revision) return undefined
      const current = this.#summarize(name, entry, previous)
      this.#crds.set(name, current)
      if (current.kinds === previous?.kinds) return undefined
      added.push(...current.kinds)
      const versions = current.kinds.map(({ version }) => version)
      removed.push(...(previous?.kinds ?? []).filter(({ version }) => !versions.includes(version)))
      return undefined
    })
    for (const [name, { kinds }] of [...this.#crds]) {
      if (present.has(name)) continue
      this.#crds.delete(name)
      removed.push(...kinds)
    }
    this.#updateCatalogue(added, removed)
  }

  #updateCatalogue(added: readonly Kind[], removed: readonly Kind[]): void {
    for (const { group, plural } of removed) this.#crdNameByResource.delete(`${group}/${plural}`)
    for (const { kinds, name } of this.#crds.values())
      for (const { group, plural } of kinds) this.#crdNameByResource.set(`${group}/${plural}`, name)
    if (removed.length > 0) this.#catalogue.remove(removed)
    if (added.length > 0) this.#catalogue.add(added)
  }

  #summarize(name: string, entry: CacheEntry, previous: CachedCrd | undefined): CachedCrd {
    const definition = parseCrdWithoutSchemas(entry.text)
    const { metadata, spec, status } = definition
    const { uid = '', generation, deletionTimestamp, finalizers = [] } = metadata
    const acceptedNames = status?.acceptedNames ?? {}
    const versions = servedVersions(definition).map(version => version.name)
    const fingerprint = JSON.stringify([uid, generation, acceptedNames, isServed(definition), versions])
    const isSame = fingerprint === previous?.fingerprint
    const source = isSame ? previous.source : { entry }
    source.entry = entry
    return {
      name,
      uid,
      generation,
      group: spec.group ?? '',
      key: entry.key,
      revision: entry.revision,
      acceptedNames,
      isNew: deletionTimestamp === undefined && findCondition(status?.conditions, 'NamesAccepted') === undefined,
      hasUnacceptedNames: findCondition(status?.conditions, 'NamesAccepted')?.status !== 'True',
      isTerminating: deletionTimestamp !== undefined,
      hasCleanupFinalizer: finalizers.includes(cleanupFinalizer),
      versions: (spec.versions ?? []).map(version => version.name ?? ''),
      kinds: isSame ? previous.kinds : this.#kindsOf(definition, source),
      fingerprint,
      source
    }
  }

  /** Builds the kinds to serve for a CRD. It omits any kind that would replace a built-in one. */
  #kindsOf(definition: CustomResourceDefinition, source: { readonly entry: CacheEntry }): readonly Kind[] {
    if (!isServed(definition)) return []
    const read = () => source.entry.object() as CustomResourceDefinition
    return customKinds(definition, read, this.#gates).filter(({ group, plural, version }) => {
      const existing = this.#catalogue.get(group, version, plural)
      return existing === undefined || this.forKind(existing.kind) !== undefined
    })
  }
}

// CrdRegistry: the CustomResourceDefinitions this server knows, and the kinds it serves for them. Every server follows them in its watch cache,
// so that all serve the same, after a restart, too.
//
// A definition may be a megabyte: its outline is read when it changes, and what is kept of it is what others ask for.

import type { Gates } from '../../gates/index.js'
import { type CustomResourceDefinition, cleanupFinalizer, customKinds, isServed, type Kind, servedVersions } from '../../kinds/index.js'
import { findCondition } from '../../object/index.js'
import type { Catalogue } from '../resources/catalogue.js'
import type { CacheReader } from '../storage/storage.js'
import type { Entry } from '../storage/watch-cache/entry.js'
import type { Cacher } from '../storage/watch-cache/watch-cache.js'
import { outlineOf } from './outline.js'

type Names = NonNullable<CustomResourceDefinition['spec']['names']>

export interface Definition {
  readonly name: string
  readonly uid: string
  readonly group: string
  /** Where it is stored, as of which revision. */
  readonly key: string
  readonly revision: number
  readonly acceptedNames: Names
  /** Nobody has judged its names yet. */
  readonly isNew: boolean
  /** Not all of the names it wants are its own. */
  readonly isContested: boolean
  readonly isTerminating: boolean
  /** Its objects have to be deleted first. */
  readonly holdsObjects: boolean
  /** The names of all that it lists, served or not. */
  readonly versions: readonly string[]
  readonly kinds: readonly Kind[]
}

export interface CrdReader extends CacheReader {
  readonly definitions: CrdRegistry
}

interface Known extends Definition {
  /** What its kinds were made of. */
  readonly edition: string
  readonly source: { entry: Entry }
}

export class CrdRegistry {
  readonly #catalogue: Catalogue
  readonly #gates: Gates
  readonly #known = new Map<string, Known>() // By name.
  readonly #ofKind = new Map<string, string>() // Names of definitions, by `group/plural`.

  constructor(catalogue: Catalogue, gates: Gates) {
    this.#gates = gates
    this.#catalogue = catalogue
  }

  get all(): Iterable<Definition> {
    return this.#known.values()
  }

  get(name: string): Definition | undefined {
    return this.#known.get(name)
  }

  /** That which makes the kind; undefined for one that is built in. */
  of({ group, plural }: Kind): Definition | undefined {
    return this.#known.get(this.#ofKind.get(`${group}/${plural}`) ?? '')
  }

  /** Whenever one has changed. */
  follow(cacher: Cacher): void {
    const present = new Set<string>()
    const added: Kind[] = []
    const removed: Kind[] = []
    cacher.visit(cacher.prefix, '', entry => {
      const name = entry.key.slice(cacher.prefix.length)
      present.add(name)
      const before = this.#known.get(name)
      if (before?.revision === entry.revision) return undefined
      const now = this.#read(name, entry, before)
      this.#known.set(name, now)
      if (now.kinds === before?.kinds) return undefined
      added.push(...now.kinds)
      const versions = now.kinds.map(({ version }) => version)
      removed.push(...(before?.kinds ?? []).filter(({ version }) => !versions.includes(version)))
      return undefined
    })
    for (const [name, { kinds }] of [...this.#known]) {
      if (present.has(name)) continue
      this.#known.delete(name)
      removed.push(...kinds)
    }
    this.#serve(added, removed)
  }

  #serve(added: readonly Kind[], removed: readonly Kind[]): void {
    for (const { group, plural } of removed) this.#ofKind.delete(`${group}/${plural}`)
    for (const { kinds, name } of this.#known.values()) for (const { group, plural } of kinds) this.#ofKind.set(`${group}/${plural}`, name)
    if (removed.length > 0) this.#catalogue.remove(removed)
    if (added.length > 0) this.#catalogue.add(added)
  }

  #read(name: string, entry: Entry, before: Known | undefined): Known {
    const definition = outlineOf(entry.text)
    const { metadata, spec, status } = definition
    const { uid = '', generation, deletionTimestamp, finalizers = [] } = metadata
    const acceptedNames = status?.acceptedNames ?? {}
    const versions = servedVersions(definition).map(version => version.name)
    const edition = JSON.stringify([uid, generation, acceptedNames, isServed(definition), versions])
    const isSame = edition === before?.edition
    const source = isSame ? before.source : { entry }
    source.entry = entry
    return {
      name,
      uid,
      group: spec.group ?? '',
      key: entry.key,
      revision: entry.revision,
      acceptedNames,
      isNew: deletionTimestamp === undefined && findCondition(status?.conditions, 'NamesAccepted') === undefined,
      isContested: findCondition(status?.conditions, 'NamesAccepted')?.status !== 'True',
      isTerminating: deletionTimestamp !== undefined,
      holdsObjects: finalizers.includes(cleanupFinalizer),
      versions: (spec.versions ?? []).map(version => version.name ?? ''),
      kinds: isSame ? before.kinds : this.#kindsOf(definition, source),
      edition,
      source
    }
  }

  /** What is built in stays as it is. */
  #kindsOf(definition: CustomResourceDefinition, source: { readonly entry: Entry }): readonly Kind[] {
    if (!isServed(definition)) return []
    const read = () => source.entry.object() as CustomResourceDefinition
    return customKinds(definition, read, this.#gates).filter(({ group, plural, version }) => {
      const known = this.#catalogue.get(group, version, plural)
      return known === undefined || this.of(known.kind) !== undefined
    })
  }
}

// Sorts objects into groups whose members are interchangeable, and whose names are the same in every run.
//
// An object belongs with the others of its kind that have the same topmost owner. By default, all nodes are one
// group.

import { nameAlphabet } from '../../../kubernetes/object/index.js'
import { describeObject, type History, isWrite, parseObjectName } from '../why/index.js'

const ownersMax = 8
const uidPattern = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/g
const generatedSuffixes = new RegExp(`-[${nameAlphabet}]{5,10}\\b`, 'g')

export const withoutGeneratedNames = (text: string): string =>
  text.replace(uidPattern, '*').replace(generatedSuffixes, '-*')

const pluralOf = (kind: string): string => (kind === 'Pod' ? 'pods' : `${kind} objects`)

export interface Grouping {
  /** Each node is a group of its own. Runs with different seeds may give the same part to different nodes. */
  readonly keepsNodesApart?: boolean
}

export class ObjectGroups {
  readonly #keepsNodesApart: boolean
  readonly #history: History
  /** An owner reference has no group, so this maps `Kind/namespace/name` to the object. */
  readonly #objects = new Map<string, string>()
  readonly #groups = new Map<string, string>()

  constructor(history: History, { keepsNodesApart = false }: Grouping = {}) {
    this.#keepsNodesApart = keepsNodesApart
    this.#history = history
    for (const object of history.objects()) this.#objects.set(object.replace(/^(\w+)[^/]*/, '$1'), object)
  }

  /** Returns the name of an object's group, such as `pods of Deployment web`. */
  of(object: string): string {
    return this.#groups.getOrInsertComputed(object, () => this.#nameGroup(object))
  }

  #nameGroup(object: string): string {
    const { kind, name } = parseObjectName(object)
    if (kind === 'Node') return this.#keepsNodesApart ? `node ${name}` : 'nodes'
    const root = this.#topmostOwnerOf(object)
    if (root !== object) return `${pluralOf(kind)} of ${this.of(root)}`
    if (this.#objects.has(`Node//${name}`)) return `${pluralOf(kind)} of nodes`
    const { namespace } = parseObjectName(object)
    // A sentence leaves out the namespace of a Lease.
    if (kind === 'Lease') return withoutGeneratedNames(`Lease ${namespace}/${name}`)
    return withoutGeneratedNames(describeObject(object, ''))
  }

  /** Owners that form a cycle do not count. */
  #topmostOwnerOf(object: string): string {
    let current = object
    for (let count = 0; count < ownersMax; count++) {
      const owner = this.#ownerOf(current)
      if (owner === undefined) return current
      current = owner
    }
    return object
  }

  /** An orphan still belongs to its first owner. */
  #ownerOf(object: string): string | undefined {
    const writes = this.#history.changesOf(object).filter(isWrite)
    const owner = writes.find(({ entry }) => entry.state?.owner !== undefined)?.entry.state?.owner
    if (owner === undefined) return undefined
    const [kind, name] = owner.split('/')
    const inNamespace = `${kind}/${parseObjectName(object).namespace}/${name}`
    return this.#objects.get(inNamespace) ?? this.#objects.get(`${kind}//${name}`) ?? inNamespace
  }
}

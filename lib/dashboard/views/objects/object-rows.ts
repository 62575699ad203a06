// Turns objects into the rows of a tree, with unhealthy objects first. Only expanded rows are computed.

import { containerHealth, type Health, type Item, type Level, troubleOf } from '../../../kubernetes/health/index.js'
import { counted } from '../../../runtime/std/index.js'
import { nameOf, type Objects, type Part } from './objects.js'

export type Grouping = 'workloads' | 'services' | 'nodes' | 'kinds'

export interface Row {
  /** The row's path in the tree. One object can appear in several rows. */
  readonly id: string
  readonly depth: number
  /** The object's store key. It is empty for rows that are not objects, such as kind headings. */
  readonly key: string
  readonly kind: string
  readonly name: string
  readonly namespace: string
  readonly level: Level
  readonly text: string
  readonly reason: string
  /** When the object last changed, or 0 if that is unknown. */
  readonly atUs: number
  /** The number of child rows when this row is expanded. */
  readonly partCount: number
  readonly isOpen: boolean
}

export interface Wanted {
  readonly grouping: Grouping
  /** The rows that the user expanded (true) or collapsed (false), by id. */
  readonly folds: ReadonlyMap<string, boolean>
  /** Search terms that must all occur in an object's kind, name, labels or status. */
  readonly search: string
  /** The name of a namespace, or one of `scopes`. The default is all namespaces. */
  readonly namespace?: string
}

/** Special filter values that are not valid namespace names. `own` selects everything outside the Kubernetes system namespaces. */
export const scopes = { all: '*', own: '+' } as const
export const systemNamespaces = ['kube-system', 'kube-public', 'kube-node-lease']

type Filter = (item: Item) => boolean

/** Cluster-scoped objects are left out if a specific namespace is selected. */
function filterOf(wanted: string = scopes.all): Filter {
  if (wanted === scopes.all) return () => true
  if (wanted === scopes.own) return ({ object }) => !systemNamespaces.includes(object.metadata.namespace ?? '')
  return ({ object }) => object.metadata.namespace === wanted
}

const openPartsMax = 12 // A row with more children than this starts collapsed.
/** Waiting and healthy objects rank equally, so that a row does not move when its object becomes ready. */
const order: Readonly<Record<Level, number>> = { bad: 0, waiting: 1, good: 1, over: 2 }

export function rowsOf(objects: Objects, wanted: Wanted): Row[] {
  const words = wanted.search.toLowerCase().split(/\s+/).filter(Boolean)
  const isShown = filterOf(wanted.namespace)
  if (words.length > 0) return found(objects, words, isShown)
  const tree = new Tree(objects, wanted.folds)
  if (wanted.grouping === 'workloads') tree.items(objects.workloads().filter(isShown), '', 0)
  else if (wanted.grouping === 'nodes') tree.parts(objects.nodes(isShown), '', 0)
  else if (wanted.grouping === 'services')
    tree.parts(
      objects.services().filter(({ item }) => isShown(item)),
      '',
      0
    )
  else tree.kinds(objects, isShown)
  return tree.rows
}

/** Sorts the least healthy objects first, and then by kind and name. */
function sorted(items: readonly Item[]): Item[] {
  const placed = items.map(item => ({ item, level: order[troubleOf(item).level], kind: item.object.kind, name: nameOf(item) }))
  placed.sort((a, b) => a.level - b.level || compared(a.kind, b.kind) || compared(a.name, b.name))
  return placed.map(({ item }) => item)
}

const compared = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0)

class Tree {
  readonly rows: Row[] = []
  readonly #objects: Objects
  readonly #folds: ReadonlyMap<string, boolean>

  constructor(objects: Objects, folds: ReadonlyMap<string, boolean>) {
    this.#objects = objects
    this.#folds = folds
  }

  /** Adds rows for the objects and everything that they own, down to containers. */
  items(items: readonly Item[], above: string, depth: number): void {
    const isFew = items.length <= openPartsMax
    for (const item of sorted(items)) {
      const id = `${above}/${item.key}`
      const partCount = item.owned.length + (item.object.kind === 'Pod' ? specsOf(item).length : 0)
      const isOpen = this.#isOpen(id, partCount, isFew && item.object.kind !== 'Pod' && item.health.level !== 'over')
      const row = rowOf(this.#objects, item, { id, depth, partCount, isOpen })
      // An expanded row omits its descendants' problems, because their own rows show them.
      this.rows.push(isOpen ? { ...row, reason: troubleOf(item).item === item ? row.reason : '' } : withTrouble(row, item))
      if (!isOpen) continue
      this.items(item.owned, id, depth + 1)
      for (const container of item.object.kind === 'Pod' ? containersOf(item) : [])
        this.rows.push({ ...container, id: `${id}:${container.name}`, depth: depth + 1 })
    }
  }

  parts(parts: readonly Part[], above: string, depth: number): void {
    const byItem = new Map(parts.map(part => [part.item, part]))
    for (const item of sorted([...byItem.keys()])) {
      const { note, isBad, partCount, parts: below } = byItem.get(item) as Part
      const id = `${above}/${item.key}`
      const isOpen = this.#isOpen(id, partCount, parts.length <= openPartsMax)
      const row = rowOf(this.#objects, item, { id, depth, partCount, isOpen })
      // A pod that is listed under its node does not repeat the node's name.
      const text = note === '' ? item.health.text : [row.text, note].filter(Boolean).join(', ')
      this.rows.push({ ...row, level: isBad === true ? 'bad' : row.level, text })
      if (isOpen) this.parts(below(), id, depth + 1)
    }
  }

  kinds(objects: Objects, isShown: Filter): void {
    for (const kind of objects.kinds()) {
      const items = objects.ofKind(kind).filter(isShown)
      if (items.length === 0) continue
      const isOpen = this.#isOpen(kind, items.length, false)
      const bad = items.filter(({ health }) => health.level === 'bad').length
      const text = bad === 0 ? `${items.length}` : `${items.length}, ${bad} unhealthy`
      const level = bad === 0 ? 'good' : 'bad'
      this.rows.push({ ...nothing, id: kind, name: kind, level, text, partCount: items.length, isOpen })
      if (!isOpen) continue
      for (const item of sorted(items))
        this.rows.push(rowOf(objects, item, { id: `${kind}/${item.key}`, depth: 1, partCount: 0, isOpen: false }))
    }
  }

  #isOpen(id: string, partCount: number, isUsual: boolean): boolean {
    return partCount > 0 && (this.#folds.get(id) ?? (isUsual && partCount <= openPartsMax))
  }
}

const nothing = { depth: 0, key: '', kind: '', name: '', namespace: '', reason: '', atUs: 0, partCount: 0, isOpen: false } as const

function rowOf(objects: Objects, item: Item, place: Pick<Row, 'id' | 'depth' | 'partCount' | 'isOpen'>): Row {
  const { key, object, health, atUs } = item
  const { id, depth, partCount, isOpen } = place
  const { name, namespace = '' } = object.metadata
  const node = object.kind === 'Pod' && health.level === 'good' ? object.spec?.nodeName : undefined
  const text = node === undefined ? health.text : `${health.text} on ${node}`
  const { level } = health
  return { id, depth, key, kind: object.kind, name, namespace, level, text, reason: objects.reasonOf(item), atUs, partCount, isOpen }
}

/** Adds the problem of an unhealthy descendant to a collapsed row. */
function withTrouble(row: Row, item: Item): Row {
  const trouble = troubleOf(item)
  if (trouble.item === item || trouble.level !== 'bad' || item.health.level === 'bad') return row
  const { text, reason } = trouble.item.health
  return { ...row, level: 'bad', reason: `${trouble.item.object.metadata.name} ${text}${reason === '' ? '' : `: ${reason}`}` }
}

const specsOf = ({ object: { spec } }: Item): readonly any[] => {
  const { initContainers = [], containers = [] } = spec ?? {}
  return initContainers.length === 0 ? containers : [...initContainers, ...containers]
}

function containersOf(item: Item): Omit<Row, 'id' | 'depth'>[] {
  const { key, object, atUs } = item
  const statuses: readonly any[] = [...(object.status?.initContainerStatuses ?? []), ...(object.status?.containerStatuses ?? [])]
  return specsOf(item).map(({ name, image = '' }) => {
    const status = statuses.find(found => found.name === name)
    const health: Health = status === undefined ? { level: 'waiting', text: 'not started', reason: '' } : containerHealth(status)
    const restarts = status?.restartCount > 0 ? `, ${counted(status.restartCount, 'restart')}` : ''
    return { ...nothing, ...health, text: `${health.text}${restarts}, ${image}`, key, kind: 'Container', name, atUs }
  })
}

function found(objects: Objects, words: readonly string[], isShown: Filter): Row[] {
  const matches = objects.items.filter(item => {
    if (!isShown(item)) return false
    const text = textOf(item)
    return words.every(word => text.includes(word))
  })
  const [told, others] = [true, false].map(is => matches.filter(({ object }) => (object.kind === 'Event') === is))
  return [...sorted(others ?? []), ...sorted(told ?? [])].map(item =>
    rowOf(objects, item, { id: item.key, depth: 0, partCount: 0, isOpen: false })
  )
}

const texts = new WeakMap<object, string>()

function textOf({ object, health }: Item): string {
  let text = texts.get(object)
  if (text !== undefined) return text
  const { name, namespace = '', labels = {} } = object.metadata
  const pairs = Object.entries(labels as Record<string, string>).map(([label, value]) => `${label}=${value}`)
  text = [object.kind, `${namespace}/${name}`, ...pairs, health.text, health.reason].join(' ').toLowerCase()
  texts.set(object, text)
  return text
}

export interface Count {
  readonly total: number
  readonly bad: number
  readonly waiting: number
}

/** Counts workloads and nodes by health. A broken Deployment counts once, however many pods it has. */
export const countsOf = (objects: Objects, namespace?: string): { readonly workload: Count; readonly node: Count } => ({
  workload: countOf(objects.workloads().filter(filterOf(namespace))),
  node: countOf(objects.ofKind('Node'))
})

function countOf(items: readonly Item[]): Count {
  const levels = items.map(item => troubleOf(item).level)
  const count = (level: Level): number => levels.filter(found => found === level).length
  return { total: items.length, bad: count('bad'), waiting: count('waiting') }
}

// Turns objects into the rows of a tree, with unhealthy objects first. The children of a row are computed only if it is
// expanded.

import {
  containerHealth,
  type Health,
  type HealthLevel,
  type OwnershipNode,
  worstHealthOf
} from '../../../../kubernetes/health/index.js'
import { formatCount } from '../../../../runtime/std/index.js'
import { namespacedNameOf, type ObjectIndex, type ObjectTreeNode } from './object-index.js'

export type Grouping = 'workloads' | 'services' | 'nodes' | 'kinds'

export interface ObjectRow {
  /** The row's path in the tree. One object can appear in several rows. */
  readonly id: string
  readonly depth: number
  /** The object's store key. A container's row has the key of its pod, and a kind heading has an empty key. */
  readonly key: string
  readonly kind: string
  readonly name: string
  readonly namespace: string
  readonly level: HealthLevel
  readonly text: string
  readonly reason: string
  /** When the object last changed, or 0 if that is unknown. */
  readonly atUs: number
  /** The number of child rows when this row is expanded. */
  readonly childCount: number
  readonly isOpen: boolean
}

export interface ObjectRowOptions {
  readonly grouping: Grouping
  /** The rows that the user expanded (true) or collapsed (false), by id. */
  readonly folds: ReadonlyMap<string, boolean>
  /** Search terms that must all occur in an object's kind, namespace, name, labels or status. */
  readonly search: string
  /** The name of a namespace, or one of `namespaceScopes`. The default is all namespaces. */
  readonly namespace?: string
}

/**
 * Special filter values that are not valid namespace names. `own` selects everything outside the Kubernetes system
 * namespaces.
 */
export const namespaceScopes = { all: '*', own: '+' } as const
const systemNamespaces = ['kube-system', 'kube-public', 'kube-node-lease']

type Filter = (item: OwnershipNode) => boolean

/** Cluster-scoped objects are left out if a specific namespace is selected. */
function namespaceFilter(namespace: string = namespaceScopes.all): Filter {
  if (namespace === namespaceScopes.all) return () => true
  if (namespace === namespaceScopes.own)
    return ({ object }) => !systemNamespaces.includes(object.metadata.namespace ?? '')
  return ({ object }) => object.metadata.namespace === namespace
}

const expandedChildrenMax = 12 // A row with more children than this starts collapsed.
/** Waiting and healthy objects rank equally, so that a row does not move when its object becomes ready. */
const levelOrder: Readonly<Record<HealthLevel, number>> = { bad: 0, waiting: 1, good: 1, over: 2 }

export function buildObjectRows(objects: ObjectIndex, options: ObjectRowOptions): ObjectRow[] {
  const terms = options.search.toLowerCase().split(/\s+/).filter(Boolean)
  const isShown = namespaceFilter(options.namespace)
  if (terms.length > 0) return searchRows(objects, itemsOf(objects, options.grouping).filter(isShown), terms)
  const tree = new RowTree(objects, options.folds)
  if (options.grouping === 'workloads') tree.addItems(objects.workloads().filter(isShown), '', 0)
  else if (options.grouping === 'nodes') tree.addNodes(objects.nodes(isShown), '', 0)
  else if (options.grouping === 'services')
    tree.addNodes(
      objects.services().filter(({ item }) => isShown(item)),
      '',
      0
    )
  else tree.addKinds(objects, isShown)
  return tree.rows
}

/** Sorts the least healthy objects first, and then by kind and name. */
function sortItems(items: readonly OwnershipNode[]): OwnershipNode[] {
  const keyed = items.map(item => ({
    item,
    level: levelOrder[worstHealthOf(item).level],
    kind: item.object.kind,
    name: namespacedNameOf(item)
  }))
  keyed.sort((a, b) => a.level - b.level || compareStrings(a.kind, b.kind) || compareStrings(a.name, b.name))
  return keyed.map(({ item }) => item)
}

const compareStrings = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0)

class RowTree {
  readonly rows: ObjectRow[] = []
  readonly #objects: ObjectIndex
  readonly #folds: ReadonlyMap<string, boolean>

  constructor(objects: ObjectIndex, folds: ReadonlyMap<string, boolean>) {
    this.#objects = objects
    this.#folds = folds
  }

  /** Adds rows for the objects and everything that they own, down to containers. */
  addItems(items: readonly OwnershipNode[], parentId: string, depth: number): void {
    const isFew = items.length <= expandedChildrenMax
    for (const item of sortItems(items)) {
      const id = `${parentId}/${item.key}`
      const childCount = item.owned.length + (item.object.kind === 'Pod' ? specsOf(item).length : 0)
      const isOpen = this.#isOpen(id, childCount, isFew && item.object.kind !== 'Pod' && item.health.level !== 'over')
      const row = rowOf(this.#objects, item, { id, depth, childCount, isOpen })
      // An expanded row omits its descendants' problems, because their own rows show them.
      this.rows.push(
        isOpen
          ? { ...row, reason: worstHealthOf(item).item === item ? row.reason : '' }
          : withDescendantProblem(row, item)
      )
      if (!isOpen) continue
      this.addItems(item.owned, id, depth + 1)
      for (const container of item.object.kind === 'Pod' ? containersOf(item) : [])
        this.rows.push({ ...container, id: `${id}:${container.name}`, depth: depth + 1 })
    }
  }

  addNodes(nodes: readonly ObjectTreeNode[], parentId: string, depth: number): void {
    const byItem = new Map(nodes.map(node => [node.item, node]))
    for (const item of sortItems([...byItem.keys()])) {
      const { note, isBad, childCount, children } = byItem.get(item) as ObjectTreeNode
      const id = `${parentId}/${item.key}`
      const isOpen = this.#isOpen(id, childCount, nodes.length <= expandedChildrenMax)
      const row = rowOf(this.#objects, item, { id, depth, childCount, isOpen })
      // A pod that is listed under its node does not repeat the node's name.
      const text = note === '' ? item.health.text : [row.text, note].filter(Boolean).join(', ')
      this.rows.push({ ...row, level: isBad === true ? 'bad' : row.level, text })
      if (isOpen) this.addNodes(children(), id, depth + 1)
    }
  }

  addKinds(objects: ObjectIndex, isShown: Filter): void {
    for (const kind of objects.kinds()) {
      const items = objects.ofKind(kind).filter(isShown)
      if (items.length === 0) continue
      const isOpen = this.#isOpen(kind, items.length, false)
      const bad = items.filter(({ health }) => health.level === 'bad').length
      const text = bad === 0 ? `${items.length}` : `${items.length}, ${bad} unhealthy`
      const level = bad === 0 ? 'good' : 'bad'
      this.rows.push({ ...emptyRow, id: kind, name: kind, level, text, childCount: items.length, isOpen })
      if (!isOpen) continue
      for (const item of sortItems(items))
        this.rows.push(rowOf(objects, item, { id: `${kind}/${item.key}`, depth: 1, childCount: 0, isOpen: false }))
    }
  }

  #isOpen(id: string, childCount: number, isOpenByDefault: boolean): boolean {
    return childCount > 0 && (this.#folds.get(id) ?? (isOpenByDefault && childCount <= expandedChildrenMax))
  }
}

const emptyRow = {
  depth: 0,
  key: '',
  kind: '',
  name: '',
  namespace: '',
  reason: '',
  atUs: 0,
  childCount: 0,
  isOpen: false
} as const

function rowOf(
  objects: ObjectIndex,
  item: OwnershipNode,
  position: Pick<ObjectRow, 'id' | 'depth' | 'childCount' | 'isOpen'>
): ObjectRow {
  const { key, object, health, atUs } = item
  const { id, depth, childCount, isOpen } = position
  const { name, namespace = '' } = object.metadata
  const node = object.kind === 'Pod' && health.level === 'good' ? object.spec?.nodeName : undefined
  const text = node === undefined ? health.text : `${health.text} on ${node}`
  const { level } = health
  return {
    id,
    depth,
    key,
    kind: object.kind,
    name,
    namespace,
    level,
    text,
    reason: objects.reasonOf(item),
    atUs,
    childCount,
    isOpen
  }
}

/** Adds the problem of an unhealthy descendant to a collapsed row. */
function withDescendantProblem(row: ObjectRow, item: OwnershipNode): ObjectRow {
  const problem = worstHealthOf(item)
  if (problem.item === item || problem.level !== 'bad' || item.health.level === 'bad') return row
  const { text, reason } = problem.item.health
  return {
    ...row,
    level: 'bad',
    reason: `${problem.item.object.metadata.name} ${text}${reason === '' ? '' : `: ${reason}`}`
  }
}

const specsOf = ({ object: { spec } }: OwnershipNode): readonly any[] => {
  const { initContainers = [], containers = [] } = spec ?? {}
  return initContainers.length === 0 ? containers : [...initContainers, ...containers]
}

function containersOf(item: OwnershipNode): Omit<ObjectRow, 'id' | 'depth'>[] {
  const { key, object, atUs } = item
  const statuses: readonly any[] = [
    ...(object.status?.initContainerStatuses ?? []),
    ...(object.status?.containerStatuses ?? [])
  ]
  return specsOf(item).map(({ name, image = '' }) => {
    const status = statuses.find(entry => entry.name === name)
    const health: Health =
      status === undefined ? { level: 'waiting', text: 'not started', reason: '' } : containerHealth(status)
    const restarts = status?.restartCount > 0 ? `, ${formatCount(status.restartCount, 'restart')}` : ''
    return { ...emptyRow, ...health, text: `${health.text}${restarts}, ${image}`, key, kind: 'Container', name, atUs }
  })
}

/** Returns the objects that the tree of a grouping has when all its rows are expanded. */
function itemsOf(objects: ObjectIndex, grouping: Grouping): readonly OwnershipNode[] {
  if (grouping === 'kinds') return objects.items
  if (grouping === 'workloads') return objects.workloads().flatMap(withDependents)
  const roots = grouping === 'nodes' ? objects.nodes(() => true) : objects.services()
  return [...new Set(roots.flatMap(withChildren))]
}

const withDependents = (item: OwnershipNode): OwnershipNode[] => [item, ...item.owned.flatMap(withDependents)]
const withChildren = ({ item, children }: ObjectTreeNode): OwnershipNode[] => [
  item,
  ...children().flatMap(withChildren)
]

function searchRows(objects: ObjectIndex, items: readonly OwnershipNode[], terms: readonly string[]): ObjectRow[] {
  const matches = items.filter(item => {
    const text = searchTextOf(item)
    return terms.every(term => text.includes(term))
  })
  const [events, others] = [true, false].map(isEvent =>
    matches.filter(({ object }) => (object.kind === 'Event') === isEvent)
  )
  return [...sortItems(others ?? []), ...sortItems(events ?? [])].map(item =>
    rowOf(objects, item, { id: item.key, depth: 0, childCount: 0, isOpen: false })
  )
}

const searchTexts = new WeakMap<object, string>()

function searchTextOf({ object, health }: OwnershipNode): string {
  return searchTexts.getOrInsertComputed(object, () => {
    const { name, namespace = '', labels = {} } = object.metadata
    const pairs = Object.entries(labels as Record<string, string>).map(([label, value]) => `${label}=${value}`)
    return [object.kind, `${namespace}/${name}`, ...pairs, health.text, health.reason].join(' ').toLowerCase()
  })
}

export interface HealthCounts {
  readonly total: number
  readonly bad: number
  readonly waiting: number
}

/** Counts workloads and nodes by health. A broken Deployment counts once, however many pods it has. */
export const healthCountsOf = (
  objects: ObjectIndex,
  namespace?: string
): { readonly workload: HealthCounts; readonly node: HealthCounts } => ({
  workload: countOf(objects.workloads().filter(namespaceFilter(namespace))),
  node: countOf(objects.ofKind('Node'))
})

function countOf(items: readonly OwnershipNode[]): HealthCounts {
  const levels = items.map(item => worstHealthOf(item).level)
  const count = (level: HealthLevel): number => levels.filter(other => other === level).length
  return { total: items.length, bad: count('bad'), waiting: count('waiting') }
}

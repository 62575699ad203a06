// Filters and scores the nodes for one pod, without any I/O. Ties are broken at random.

import type { Random } from '../../runtime/std/index.js'
import type { Cluster } from './cache/cluster.js'
import type { Diagnosis } from './framework/diagnosis.js'
import type { NodeInfo } from './framework/node-info.js'
import {
  type FilterStart,
  type NodeScorer,
  type Plugin,
  PluginError,
  type Rejection,
  rejection
} from './framework/plugin.js'
import type { PodInfo } from './framework/pod-info.js'
import { defaultPlugins } from './plugins/index.js'

export interface ScheduleOptions {
  /**
   * The index of the first node to examine. Continuing where the previous search ended gives all nodes an equal chance.
   */
  readonly start: number
  readonly plugins?: readonly Plugin[]
  /**
   * The search stops once this percentage of the nodes is feasible. 0 selects upstream's default of 50%, minus one
   * point per 125 nodes.
   */
  readonly percentageOfNodesToScore?: number
  /** The pod's batch, for which nodes cache the results of node-local plugins. If absent, every plugin runs. */
  readonly batch?: number
}

const feasibleNodesMin = 100 // In smaller clusters, all nodes are examined.
const percentageMin = 5

/** The nodes that fit the pod. `diagnosis` explains why the others were rejected. */
export interface FeasibleNodes {
  readonly visited: number
  readonly nodes: readonly NodeInfo[]
  diagnosis(): Diagnosis
}

export function findNodes(pod: PodInfo, cluster: Cluster, options: ScheduleOptions): FeasibleNodes {
  const plugins = options.plugins ?? defaultPlugins
  const prepared = runPreFilters(pod, cluster, plugins)
  const nodesTotal = cluster.nodes.length
  if (prepared.rejectedBy !== undefined) {
    const { plugin, rejection: preFilterRejection } = prepared.rejectedBy
    return {
      visited: 0,
      nodes: [],
      diagnosis: () => ({ nodesTotal, rejections: new Map(), preFilterRejection, plugins: new Set([plugin]) })
    }
  }
  const search = new NodeSearch(pod, cluster, plugins, prepared, options.batch)
  const nominatedNode = cluster.node(cluster.nominationOf(pod.uid) ?? '')
  // The nominated node is tried first, because preemption freed capacity there and it is probably the only node that
  // fits.
  const diagnosis = (): Diagnosis => search.diagnosis(nodesTotal)
  if (nominatedNode !== undefined && search.accepts(nominatedNode))
    return { visited: 1, nodes: [nominatedNode], diagnosis }
  search.reset()
  const visited = search.run(
    options.start,
    feasibleNodesToFind(search.candidates.length, options.percentageOfNodesToScore ?? 0)
  )
  return { visited, nodes: search.feasible, diagnosis }
}

/** Runs all filters again for one node, and returns the rejection if the pod does not fit. */
export function checkNode(
  pod: PodInfo,
  node: NodeInfo,
  cluster: Cluster,
  plugins: readonly Plugin[] = defaultPlugins
): Rejection | undefined {
  try {
    const prepared = runPreFilters(pod, cluster, plugins)
    if (prepared.rejectedBy !== undefined) return prepared.rejectedBy.rejection
    return new NodeSearch(pod, cluster, plugins, prepared).rejects(node)
  } catch (error) {
    if (error instanceof PluginError) return rejection(error.message, false)
    throw error
  }
}

export function feasibleNodesToFind(nodes: number, percentage: number): number {
  if (nodes < feasibleNodesMin) return nodes
  const share = percentage === 0 ? Math.max(percentageMin, 50 - Math.floor(nodes / 125)) : percentage
  return Math.max(feasibleNodesMin, Math.floor((nodes * share) / 100))
}

// Filtering ----------------------------------------------------------------------------------------

export interface PreFilterResult {
  readonly names: readonly string[]
  readonly filters: readonly NonNullable<FilterStart['filter']>[]
  readonly areLocal: readonly boolean[] // Whether each filter in `filters` is node-local.
  readonly only: ReadonlySet<string> | undefined
  readonly restrictedBy: readonly string[]
  readonly rejectedBy?: { readonly plugin: string; readonly rejection: Rejection }
}

export function runPreFilters(pod: PodInfo, cluster: Cluster, plugins: readonly Plugin[]): PreFilterResult {
  const names: string[] = []
  const filters: NonNullable<FilterStart['filter']>[] = []
  const areLocal: boolean[] = []
  const restrictedBy: string[] = []
  let only: ReadonlySet<string> | undefined
  for (const { name, filter, isLocal = false } of plugins) {
    const prepared = filter?.(pod, cluster)
    if (prepared === undefined) continue
    if (prepared.rejected !== undefined)
      return {
        names,
        filters,
        areLocal,
        only,
        restrictedBy,
        rejectedBy: { plugin: name, rejection: prepared.rejected }
      }
    if (prepared.only !== undefined) {
      const allowed: ReadonlySet<string> = prepared.only
      only = only === undefined ? allowed : new Set([...only].filter(node => allowed.has(node)))
      restrictedBy.push(name)
    }
    if (prepared.filter === undefined) continue
    names.push(name)
    filters.push(prepared.filter)
    areLocal.push(isLocal)
  }
  return { names, filters, areLocal, only, restrictedBy }
}

export class NodeSearch {
  readonly candidates: readonly NodeInfo[]
  feasible: NodeInfo[] = []
  #rejections = new Map<string, Rejection>()
  #rejectingPlugins = new Set<string>()
  readonly #pod: PodInfo
  readonly #cluster: Cluster
  readonly #allPlugins: readonly Plugin[]
  readonly #prepared: PreFilterResult
  readonly #batch: number

  constructor(pod: PodInfo, cluster: Cluster, plugins: readonly Plugin[], prepared: PreFilterResult, batch = 0) {
    this.#batch = batch
    this.#pod = pod
    this.#cluster = cluster
    this.#allPlugins = plugins
    this.#prepared = prepared
    const { only } = prepared
    this.candidates =
      only === undefined ? cluster.nodes : [...only].map(name => cluster.node(name)).filter(node => node !== undefined)
  }

  reset(): void {
    this.#rejections.clear()
    this.#rejectingPlugins.clear()
  }

  accepts(node: NodeInfo): boolean {
    return (this.#prepared.only?.has(node.name) ?? true) && this.rejects(node) === undefined
  }

  /** Examines nodes until enough feasible ones are found, and returns how many it examined. */
  run(start: number, nodesNeeded: number): number {
    const { candidates } = this
    const { length } = candidates
    let visited = 0
    while (visited < length && this.feasible.length < nodesNeeded) {
      const node = candidates[(start + visited++) % length] as NodeInfo
      const rejected = this.rejects(node)
      if (rejected === undefined) this.feasible.push(node)
      else this.#rejections.set(node.name, rejected)
    }
    return visited
  }

  rejects(node: NodeInfo): Rejection | undefined {
    if (!this.#cluster.hasNominations) return this.#runFilters(this.#prepared, node)
    for (const nominated of this.#cluster.nominatedTo(node.name)) {
      if (nominated.priority >= this.#pod.priority && nominated.uid !== this.#pod.uid)
        return this.#runFiltersWithNominated(node)
    }
    return this.#runFilters(this.#prepared, node)
  }

  // As in upstream, the pod must fit both with and without the nominated pods. They may end up elsewhere, and the pod
  // may have an affinity to them.
  #runFiltersWithNominated(node: NodeInfo): Rejection | undefined {
    const pod = this.#pod
    const cluster = this.#cluster
    const others = [...cluster.nominatedTo(node.name)].filter(
      ({ priority, uid }) => priority >= pod.priority && uid !== pod.uid && cluster.placement(uid) === undefined
    )
    for (const other of others) cluster.addTo(node, other)
    try {
      const prepared = runPreFilters(pod, cluster, this.#allPlugins)
      const rejected =
        prepared.rejectedBy === undefined ? this.#runFilters(prepared, node) : prepared.rejectedBy.rejection
      if (rejected !== undefined) return rejected
    } finally {
      for (const other of others) cluster.removeFrom(node, other)
    }
    return this.#runFilters(this.#prepared, node)
  }

  #runFilters({ filters, names, areLocal }: PreFilterResult, node: NodeInfo): Rejection | undefined {
    const isCached = this.#batch !== 0 && node.fitsBatch === this.#batch
    for (let i = 0; i < filters.length; i++) {
      if (isCached && areLocal[i] === true) continue
      const rejected = (filters[i] as NonNullable<FilterStart['filter']>)(node)
      if (rejected === undefined) continue
      this.#rejectingPlugins.add(names[i] as string)
      return rejected
    }
    node.fitsBatch = this.#batch
    return undefined
  }

  diagnosis(nodesTotal: number): Diagnosis {
    const { only, restrictedBy } = this.#prepared
    const found = {
      nodesTotal,
      rejections: this.#rejections,
      plugins: new Set([...this.#rejectingPlugins, ...restrictedBy])
    }
    return only === undefined
      ? found
      : {
          ...found,
          unexaminedRejection: rejection(
            `node(s) didn't satisfy plugin(s) [${restrictedBy.toSorted().join(' ')}]`,
            false
          )
        }
  }
}

// Scoring ------------------------------------------------------------------------------------------

/** Returns the node with the highest total score, breaking ties at random. */
export function selectBestNode(nodes: readonly NodeInfo[], totals: readonly number[], random: Random): NodeInfo {
  let chosen = 0
  let ties = 1
  for (let i = 1; i < nodes.length; i++) {
    const difference = (totals[i] as number) - (totals[chosen] as number)
    if (difference > 0) {
      chosen = i
      ties = 1
    } else if (difference === 0 && random() * ++ties < 1) chosen = i
  }
  return nodes[chosen] as NodeInfo
}

/** Returns the total weighted score of each node. `batch` has the same meaning as in `findNodes`. */
export function scoreNodes(
  pod: PodInfo,
  cluster: Cluster,
  nodes: readonly NodeInfo[],
  plugins: readonly Plugin[] = defaultPlugins,
  batch = 0
): number[] {
  const totals: number[] = new Array(nodes.length).fill(0)
  const scores: number[] = new Array(nodes.length).fill(0)
  const locals: WeightedScorer[] = []
  for (const { score, weight = 1, isLocal } of plugins) {
    const scorer = score?.(pod, cluster, nodes)
    if (scorer === undefined) continue
    if (isLocal === true && scorer.normalize === undefined && batch !== 0) {
      locals.push({ scorer, weight })
      continue
    }
    scoreAll(scorer, nodes, scores)
    for (let i = 0; i < nodes.length; i++) totals[i] = (totals[i] as number) + (scores[i] as number) * weight
  }
  if (locals.length > 0)
    for (let i = 0; i < nodes.length; i++)
      totals[i] = (totals[i] as number) + localScore(nodes[i] as NodeInfo, locals, batch)
  return totals
}

interface WeightedScorer {
  readonly scorer: NodeScorer
  readonly weight: number
}

function localScore(node: NodeInfo, scorers: readonly WeightedScorer[], batch: number): number {
  if (node.scoredBatch === batch) return node.localScore
  node.scoredBatch = batch
  node.localScore = 0
  for (const { scorer, weight } of scorers) node.localScore += scorer.score(node) * weight
  return node.localScore
}

/** Writes one plugin's unweighted score for each node to `scores`. Returns false if the plugin skips this pod. */
export function scoreBy(
  { score }: Plugin,
  pod: PodInfo,
  cluster: Cluster,
  nodes: readonly NodeInfo[],
  scores: number[]
): boolean {
  const scorer = score?.(pod, cluster, nodes)
  if (scorer !== undefined) scoreAll(scorer, nodes, scores)
  return scorer !== undefined
}

function scoreAll(scorer: NodeScorer, nodes: readonly NodeInfo[], scores: number[]): void {
  for (let i = 0; i < nodes.length; i++) scores[i] = scorer.score(nodes[i] as NodeInfo)
  scorer.normalize?.(scores, nodes)
}

// Filters and scores the nodes for one pod. The functions are pure, except that ties are broken at random.

import type { Random } from '../../runtime/std/index.js'
import type { Cluster } from './cache/cluster.js'
import type { Diagnosis } from './framework/diagnosis.js'
import type { NodeInfo } from './framework/node-info.js'
import { type FilterStart, type NodeScorer, type Plugin, PluginFault, type Rejection, rejection } from './framework/plugin.js'
import type { PodInfo } from './framework/pod-info.js'
import { defaultPlugins } from './plugins/index.js'

export interface ScheduleOptions {
  /** The index of the first node to examine. Continuing where the previous search ended gives all nodes an equal chance. */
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
export interface Found {
  readonly visited: number
  readonly nodes: readonly NodeInfo[]
  diagnosis(): Diagnosis
}

export function findNodes(pod: PodInfo, cluster: Cluster, options: ScheduleOptions): Found {
  const plugins = options.plugins ?? defaultPlugins
  const started = startFilters(pod, cluster, plugins)
  const nodesTotal = cluster.nodes.length
  if (started.refused !== undefined) {
    const { plugin, rejection: refusal } = started.refused
    return { visited: 0, nodes: [], diagnosis: () => ({ nodesTotal, rejections: new Map(), refusal, plugins: new Set([plugin]) }) }
  }
  const search = new Search(pod, cluster, plugins, started, options.batch)
  const nominee = cluster.node(cluster.nominationOf(pod.uid) ?? '')
  // The nominated node is tried first, because preemption freed capacity there and it is probably the only node that fits.
  const diagnosis = (): Diagnosis => search.diagnosis(nodesTotal)
  if (nominee !== undefined && search.accepts(nominee)) return { visited: 1, nodes: [nominee], diagnosis }
  search.reset()
  const visited = search.run(options.start, feasibleNodesToFind(search.candidates.length, options.percentageOfNodesToScore ?? 0))
  return { visited, nodes: search.feasible, diagnosis }
}

/** Runs all filters again for one node, and returns the rejection if the pod does not fit. */
export function nodeRejects(
  pod: PodInfo,
  node: NodeInfo,
  cluster: Cluster,
  plugins: readonly Plugin[] = defaultPlugins
): Rejection | undefined {
  try {
    const started = startFilters(pod, cluster, plugins)
    if (started.refused !== undefined) return started.refused.rejection
    return new Search(pod, cluster, plugins, started).rejects(node)
  } catch (error) {
    if (error instanceof PluginFault) return rejection(error.message, false)
    throw error
  }
}

export function feasibleNodesToFind(nodes: number, percentage: number): number {
  if (nodes < feasibleNodesMin) return nodes
  const share = percentage === 0 ? Math.max(percentageMin, 50 - Math.floor(nodes / 125)) : percentage
  return Math.max(feasibleNodesMin, Math.floor((nodes * share) / 100))
}

// Filtering ----------------------------------------------------------------------------------------

export interface Started {
  readonly names: readonly string[]
  readonly filters: readonly NonNullable<FilterStart['filter']>[]
  readonly areLocal: readonly boolean[] // Whether each filter in `filters` is node-local.
  readonly only: ReadonlySet<string> | undefined
  readonly onlyBy: readonly string[]
  readonly refused?: { readonly plugin: string; readonly rejection: Rejection }
}

export function startFilters(pod: PodInfo, cluster: Cluster, plugins: readonly Plugin[]): Started {
  const names: string[] = []
  const filters: NonNullable<FilterStart['filter']>[] = []
  const areLocal: boolean[] = []
  const onlyBy: string[] = []
  let only: ReadonlySet<string> | undefined
  for (const { name, filter, isLocal = false } of plugins) {
    const started = filter?.(pod, cluster)
    if (started === undefined) continue
    if (started.rejected !== undefined)
      return { names, filters, areLocal, only, onlyBy, refused: { plugin: name, rejection: started.rejected } }
    if (started.only !== undefined) {
      const given: ReadonlySet<string> = started.only
      only = only === undefined ? given : new Set([...only].filter(node => given.has(node)))
      onlyBy.push(name)
    }
    if (started.filter === undefined) continue
    names.push(name)
    filters.push(started.filter)
    areLocal.push(isLocal)
  }
  return { names, filters, areLocal, only, onlyBy }
}

export class Search {
  readonly candidates: readonly NodeInfo[]
  feasible: NodeInfo[] = []
  #rejections = new Map<string, Rejection>()
  #plugins = new Set<string>()
  readonly #pod: PodInfo
  readonly #cluster: Cluster
  readonly #all: readonly Plugin[]
  readonly #started: Started
  readonly #batch: number

  constructor(pod: PodInfo, cluster: Cluster, plugins: readonly Plugin[], started: Started, batch = 0) {
    this.#batch = batch
    this.#pod = pod
    this.#cluster = cluster
    this.#all = plugins
    this.#started = started
    const { only } = started
    this.candidates = only === undefined ? cluster.nodes : [...only].map(name => cluster.node(name)).filter(node => node !== undefined)
  }

  reset(): void {
    this.#rejections.clear()
    this.#plugins.clear()
  }

  accepts(node: NodeInfo): boolean {
    return (this.#started.only?.has(node.name) ?? true) && this.rejects(node) === undefined
  }

  /** Examines nodes until enough feasible ones are found, and returns how many it examined. */
  run(start: number, enough: number): number {
    const { candidates } = this
    const { length } = candidates
    let visited = 0
    while (visited < length && this.feasible.length < enough) {
      const node = candidates[(start + visited++) % length] as NodeInfo
      const rejected = this.rejects(node)
      if (rejected === undefined) this.feasible.push(node)
      else this.#rejections.set(node.name, rejected)
    }
    return visited
  }

  rejects(node: NodeInfo): Rejection | undefined {
    if (!this.#cluster.hasNominations) return this.#ask(this.#started, node)
    for (const nominated of this.#cluster.nominatedTo(node.name)) {
      if (nominated.priority >= this.#pod.priority && nominated.uid !== this.#pod.uid) return this.#rejectsBesideNominated(node)
    }
    return this.#ask(this.#started, node)
  }

  // As in upstream, the pod must fit both with and without the nominated pods. They may end up elsewhere, and the pod
  // may have an affinity to them.
  #rejectsBesideNominated(node: NodeInfo): Rejection | undefined {
    const pod = this.#pod
    const cluster = this.#cluster
    const others = [...cluster.nominatedTo(node.name)].filter(
      ({ priority, uid }) => priority >= pod.priority && uid !== pod.uid && cluster.placement(uid) === undefined
    )
    for (const other of others) cluster.addTo(node, other)
    try {
      const started = startFilters(pod, cluster, this.#all)
      const rejected = started.refused === undefined ? this.#ask(started, node) : started.refused.rejection
      if (rejected !== undefined) return rejected
    } finally {
      for (const other of others) cluster.removeFrom(node, other)
    }
    return this.#ask(this.#started, node)
  }

  #ask({ filters, names, areLocal }: Started, node: NodeInfo): Rejection | undefined {
    const isKnown = this.#batch !== 0 && node.fitsBatch === this.#batch
    for (let i = 0; i < filters.length; i++) {
      if (isKnown && areLocal[i] === true) continue
      const rejected = (filters[i] as NonNullable<FilterStart['filter']>)(node)
      if (rejected === undefined) continue
      this.#plugins.add(names[i] as string)
      return rejected
    }
    node.fitsBatch = this.#batch
    return undefined
  }

  diagnosis(nodesTotal: number): Diagnosis {
    const { only, onlyBy } = this.#started
    const found = { nodesTotal, rejections: this.#rejections, plugins: new Set([...this.#plugins, ...onlyBy]) }
    return only === undefined
      ? found
      : { ...found, absent: rejection(`node(s) didn't satisfy plugin(s) [${[...onlyBy].sort().join(' ')}]`, false) }
  }
}

// Scoring ------------------------------------------------------------------------------------------

/** Returns the node with the highest total score, breaking ties at random. */
export function highest(nodes: readonly NodeInfo[], totals: readonly number[], random: Random): NodeInfo {
  let chosen = 0
  let equals = 1
  for (let i = 1; i < nodes.length; i++) {
    const difference = (totals[i] as number) - (totals[chosen] as number)
    if (difference > 0) {
      chosen = i
      equals = 1
    } else if (difference === 0 && random() * ++equals < 1) chosen = i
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
  const locals: WeighedScorer[] = []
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
    for (let i = 0; i < nodes.length; i++) totals[i] = (totals[i] as number) + localScore(nodes[i] as NodeInfo, locals, batch)
  return totals
}

interface WeighedScorer {
  readonly scorer: NodeScorer
  readonly weight: number
}

function localScore(node: NodeInfo, scorers: readonly WeighedScorer[], batch: number): number {
  if (node.scoredBatch === batch) return node.localScore
  node.scoredBatch = batch
  node.localScore = 0
  for (const { scorer, weight } of scorers) node.localScore += scorer.score(node) * weight
  return node.localScore
}

/** Writes one plugin's unweighted score for each node to `scores`. Returns false if the plugin skips this pod. */
export function scoreBy({ score }: Plugin, pod: PodInfo, cluster: Cluster, nodes: readonly NodeInfo[], scores: number[]): boolean {
  const scorer = score?.(pod, cluster, nodes)
  if (scorer !== undefined) scoreAll(scorer, nodes, scores)
  return scorer !== undefined
}

function scoreAll(scorer: NodeScorer, nodes: readonly NodeInfo[], scores: number[]): void {
  for (let i = 0; i < nodes.length; i++) scores[i] = scorer.score(nodes[i] as NodeInfo)
  scorer.normalize?.(scores, nodes)
}

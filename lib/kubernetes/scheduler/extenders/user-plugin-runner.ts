// Runs a user's plugin for one pod on a list of nodes, and validates its result.

import type { Pod } from '../../kinds/index.js'
import { runPreFilters, scoreBy } from '../filter-and-score.js'
import { type Plugin, type Rejection, scoreMax } from '../framework/plugin.js'
import { type PodInfo, podInfo } from '../framework/pod-info.js'
import type { Scheduler } from '../scheduler.js'
import type { PluginRequest } from './call-user-plugin.js'

/** Returns the plugin's rejections by node name. Errors thrown by the plugin propagate to the caller. */
export function runPluginFilter(
  plugin: Plugin,
  scheduler: Scheduler,
  request: PluginRequest,
  podOf: (key: string) => Pod | undefined
) {
  return withAssumedPods(scheduler, request, podOf, pod => {
    const { rejectedBy, only, filters } = runPreFilters(pod, scheduler.cluster, [plugin])
    const rejections: Record<string, Rejection> = {}
    for (const name of request.nodes) {
      const node = scheduler.cluster.node(name)
      const absent = { reasons: [`node(s) didn't satisfy plugin(s) [${plugin.name}]`], resolvable: false }
      const rejected =
        rejectedBy?.rejection ?? (node === undefined || only?.has(name) === false ? absent : filters[0]?.(node))
      if (rejected !== undefined) rejections[name] = validateRejection(rejected)
    }
    return rejections
  })
}

/** Returns the plugin's scores by node name. Errors thrown by the plugin propagate to the caller. */
export function runPluginScore(
  plugin: Plugin,
  scheduler: Scheduler,
  request: PluginRequest,
  podOf: (key: string) => Pod | undefined
) {
  return withAssumedPods(scheduler, request, podOf, pod => {
    const nodes = request.nodes.flatMap(name => scheduler.cluster.node(name) ?? [])
    const scores: number[] = new Array(nodes.length).fill(0)
    if (!scoreBy(plugin, pod, scheduler.cluster, nodes, scores)) return {}
    for (const score of scores) {
      if (!(score >= 0 && score <= scoreMax))
        throw new Error(`${score} is an invalid score: it should be in the range of [0, ${scoreMax}] after normalizing`)
    }
    return Object.fromEntries(nodes.map(({ name }, i) => [name, scores[i] as number]))
  })
}

function validateRejection(rejected: Rejection): Rejection {
  const { reasons, resolvable } = rejected as Partial<Rejection>
  if (!Array.isArray(reasons) || reasons.length === 0 || reasons.some(reason => typeof reason !== 'string')) {
    throw new Error('a filter answers nothing, or { reasons: [text], resolvable: true or false }')
  }
  return { reasons, resolvable: resolvable === true }
}

/** Temporarily adds the pods that are being bound to their target nodes in the cache, and calls `run`. */
function withAssumedPods<R>(
  scheduler: Scheduler,
  { pod, assumed }: PluginRequest,
  podOf: (key: string) => Pod | undefined,
  run: (pod: PodInfo) => R
): R {
  const assumedUids: string[] = []
  for (const [key, node] of Object.entries(assumed)) {
    const found = podOf(key)
    if (found === undefined || (found.spec.nodeName ?? '') !== '') continue
    const info = podInfo(found)
    scheduler.cluster.assume(info, node)
    assumedUids.push(info.uid)
  }
  try {
    return run(podInfo(pod))
  } finally {
    for (const uid of assumedUids) scheduler.cluster.forget(uid)
  }
}

// Finds the options of a cluster that cannot be combined with an export.

import type { ClusterConfig } from '../../kubernetes/topology/index.js'

const describesNodes = 'describes nodes, but the export has its own: remove it, or change a pool with pools'
const needsPrograms = 'needs containers that run, but those of an export are simulated: remove it'

const problems = {
  nodes: describesNodes,
  zones: describesNodes,
  nodeCapacity: describesNodes,
  etcd: 'is not supported, because an export is written into the built-in store: remove it',
  images: needsPrograms,
  mounts: needsPrograms,
  podManifests: 'would replace the static pods of the export: remove it',
  manifestUrl: 'would replace the static pods of the export: remove it'
} as const satisfies { [name in keyof ClusterConfig]?: string }

/** `options` are those that the user has given. */
export function findOptionConflict(
  options: { readonly [name in keyof ClusterConfig]?: unknown }
): { readonly option: string; readonly problem: string } | undefined {
  if ((options.runtime ?? 'simulated') !== 'simulated')
    return { option: 'runtime', problem: 'must be simulated, because kabuki pulls no image of an export: remove it' }
  const isGiven = (value: unknown): boolean => [value ?? []].flat().length > 0
  const [option, problem] =
    Object.entries(problems).find(([name]) => isGiven(options[name as keyof ClusterConfig])) ?? []
  return option === undefined || problem === undefined ? undefined : { option, problem }
}

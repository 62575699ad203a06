// Validates and starts the cluster that an experiment describes, with the same code as `startCluster`.

import * as path from 'node:path'
import { pathToFileURL } from 'node:url'
import type { ClusterOptions } from '../../../lib/hosts/threads/index.js'
import type { StartOptions } from '../../../lib/testing/index.js'
import {
  type ClusterOptionName,
  type Experiment,
  ExperimentError,
  formatProblemAt,
  recordsMetrics
} from '../../../lib/tools/chaos/experiment/index.js'
import type { TargetCluster } from '../../../lib/tools/chaos/runner/index.js'
import { describeError } from '../../output.js'
import { readStartOptions } from '../up/start-cluster-options.js'
import { startTarget, type TargetOptions, withDefaults } from './target-cluster.js'

/** This fails to compile if an option of `startCluster` has no row in lib/tools/chaos/experiment/cluster-options.ts. */
type FileOptions<Names extends ClusterOptionName = keyof StartOptions> = Pick<StartOptions, Names & keyof StartOptions>

/** Throws an ExperimentError if the options are invalid. */
export async function validateCluster(experiment: Experiment): Promise<ClusterOptions> {
  try {
    const { crds: _, ...options } = withDefaults(startOptionsOf(experiment))
    return await readStartOptions(options)
  } catch (error) {
    throw new ExperimentError(formatProblemAt(experiment, 'cluster', describeError(error)))
  }
}

/** The simulator's nodes run no containers, so there can be more of them. */
export const validateSimulatedCluster = (experiment: Experiment): Promise<unknown> =>
  validateCluster({ ...experiment, cluster: { ...experiment.cluster, runtime: 'simulated' } })

export async function startExperimentCluster(experiment: Experiment, options: TargetOptions): Promise<TargetCluster> {
  await validateCluster(experiment)
  const config = startOptionsOf(experiment)
  const metered = recordsMetrics(experiment) && { flags: [...(config.flags ?? []), '--metered'] }
  return startTarget({ ...config, ...metered }, options)
}

/** Paths are relative to the experiment. */
function startOptionsOf({ file, cluster }: Experiment): StartOptions {
  const fileOptions: FileOptions = cluster ?? {}
  const resolve = (relative: string): string => path.resolve(path.dirname(file), relative)
  const withUrl = <T extends { readonly url: string }>(entry: T): T =>
    URL.canParse(entry.url) ? entry : { ...entry, url: pathToFileURL(resolve(entry.url)).href }
  const { from, crds, dataDir, podManifests, kubeletRoot, mounts, images, schedulerPlugins } = fileOptions
  return {
    ...fileOptions,
    ...(from && { from: [from].flat().map(source => (source === '-' ? source : resolve(source))) }),
    ...(crds && { crds: [crds].flat().map(resolve) }),
    ...(dataDir && { dataDir: resolve(dataDir) }),
    ...(podManifests && { podManifests: resolve(podManifests) }),
    ...(kubeletRoot && { kubeletRoot: resolve(kubeletRoot) }),
    ...(mounts && { mounts: mounts.map(mount => String(mount).replace(/^[^:]+/, resolve)) }),
    ...(images && {
      images: images.map(image => ('command' in image ? { ...image, cwd: resolve(image.cwd ?? '.') } : withUrl(image)))
    }),
    ...(schedulerPlugins && { schedulerPlugins: schedulerPlugins.map(withUrl) })
  }
}

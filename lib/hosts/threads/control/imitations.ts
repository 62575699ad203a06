// Says whether a cluster runs the program of an image, or only imitates it.

import { findModule, resolveImage } from '../../../containers/images/index.js'
import type { ContainerImage, Imitation } from '../../../tools/chaos/experiment/index.js'
import type { ClusterInfo } from '../read-only-cluster-views.js'
import { withAddedImages } from '../saved-host-program-images.js'

/** Returns null for a container that runs a real image, or a program or module of the user. */
export function imitationsOf(
  { config, dataDir }: Pick<ClusterInfo, 'config' | 'dataDir'>,
  containers: readonly ContainerImage[]
): (Imitation | null)[] {
  const { images, runtime } = withAddedImages(config, dataDir)
  return containers.map(({ image, runtimeClassName }) => {
    if (runtime === 'simulated') return 'simulated'
    if (runtime === 'runc' && runtimeClassName !== 'stand-in') return null
    if (findModule(image, images) !== undefined) return null
    return resolveImage(image, [], 'refuse').ok ? 'stand-in' : 'simulated'
  })
}

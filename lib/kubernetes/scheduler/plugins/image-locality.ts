// The ImageLocality plugin prefers nodes that already have the pod's images. An image counts less if few nodes have it,
// so that pods do not all go to those nodes.

import { type Plugin, scoreMax } from '../framework/plugin.js'

const mebibyte = 1024 * 1024
const bytesMin = 23 * mebibyte // Below this size, the cost of pulling images is negligible.
const bytesMaxPerContainer = 1000 * mebibyte

export const imageLocality: Plugin = {
  name: 'ImageLocality',
  weight: 1,
  score: (pod, cluster) => {
    const { images } = pod
    if (!images.some(image => cluster.imageNodes(image) > 0)) return undefined
    const shares = images.map(image => cluster.imageNodes(image) / cluster.nodes.length)
    const bytesMax = bytesMaxPerContainer * pod.imageCount
    return {
      score: ({ facts }) => {
        let sum = 0
        for (let i = 0; i < images.length; i++) {
          const bytes = facts.images.get(images[i] as string)
          if (bytes !== undefined) sum += Math.floor(bytes * (shares[i] as number))
        }
        const bytes = Math.min(bytesMax, Math.max(bytesMin, sum))
        return Math.floor((scoreMax * (bytes - bytesMin)) / (bytesMax - bytesMin))
      }
    }
  }
}

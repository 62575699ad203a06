// ImageVolume: the files of an image as a volume of a pod. Pure.

import type { Pod } from '../../kinds/index.js'
import type { PulledImage } from '../runtime.js'
import type { Data } from './volumes.js'

/** What a container of the pod would find of it. */
export function imageFiles({ filesIn }: PulledImage, { metadata, spec }: Pod): Data {
  const { name = '', namespace = '', uid = '' } = metadata
  return filesIn?.({ name, namespace, uid, node: spec.nodeName ?? '', ip: '', hostname: spec.hostname ?? name }) ?? {}
}

/** Whether there is a file or a directory at `site/index.html`. */
export function hasPath(files: Data, subPath: string): boolean {
  const path = `/${subPath
    .split('/')
    .filter(part => part !== '' && part !== '.')
    .join('/')}`
  return Object.keys(files).some(one => one === path || one.startsWith(`${path}/`))
}

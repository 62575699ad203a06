// Pure functions that expose the files of an image as a pod volume.

import type { Pod } from '../../kinds/index.js'
import type { PulledImage } from '../runtime.js'
import type { Data } from './volumes.js'

/** Returns the image's files as a container of the pod would see them. */
export function imageFiles({ filesIn }: PulledImage, { metadata, spec }: Pod): Data {
  const { name = '', namespace = '', uid = '' } = metadata
  return filesIn?.({ name, namespace, uid, node: spec.nodeName ?? '', ip: '', hostname: spec.hostname ?? name }) ?? {}
}

/** Returns whether a file or directory exists at a relative path such as `site/index.html`. */
export function hasPath(files: Data, subPath: string): boolean {
  const path = `/${subPath
    .split('/')
    .filter(part => part !== '' && part !== '.')
    .join('/')}`
  return Object.keys(files).some(one => one === path || one.startsWith(`${path}/`))
}

// Pure functions that expose the files of an image as a pod volume.

import type { Pod } from '../../kinds/index.js'
import type { PulledImage } from '../container-runtime-interface.js'
import type { FileContents } from './volume-files.js'

/** Returns the image's files as a container of the pod would see them. */
export function imageFiles({ filesIn }: PulledImage, { metadata, spec }: Pod): FileContents {
  const { name = '', namespace = '', uid = '' } = metadata
  return filesIn?.({ name, namespace, uid, node: spec.nodeName ?? '', ip: '', hostname: spec.hostname ?? name }) ?? {}
}

/** Returns whether a file or directory exists at a relative path such as `site/index.html`. */
export function hasPath(files: FileContents, subPath: string): boolean {
  const path = `/${subPath
    .split('/')
    .filter(segment => segment !== '' && segment !== '.')
    .join('/')}`
  return Object.keys(files).some(file => file === path || file.startsWith(`${path}/`))
}

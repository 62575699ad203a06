// Reads the files of the images that the user provides as directories, when the cluster starts.

import { readdirSync, readFileSync, statSync } from 'node:fs'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import type { ClusterConfig } from '../../kubernetes/topology/index.js'

const bytesMax = 16 << 20 // The size is limited because each node holds a copy.

/** Images that are not directories are returned unchanged. Throws if a directory is too large. */
export const loadDirectoryImages = (images: ClusterConfig['images']): ClusterConfig['images'] =>
  images.map(image => {
    const root = image.url.startsWith('file:') ? fileURLToPath(image.url) : ''
    return root !== '' && statSync(root).isDirectory() ? { ...image, files: filesOf(root) } : image
  })

function filesOf(root: string): Record<string, Uint8Array> {
  const files: Record<string, Uint8Array> = {}
  let bytes = 0
  for (const entry of readdirSync(root, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue
    const file = path.join(entry.parentPath, entry.name)
    bytes += statSync(file).size
    if (bytes > bytesMax) throw new Error(`${root} is too large for an image: ${bytesMax >> 20} MiB at most`)
    files[`/${path.relative(root, file).split(path.sep).join('/')}`] = new Uint8Array(readFileSync(file))
  }
  return files
}

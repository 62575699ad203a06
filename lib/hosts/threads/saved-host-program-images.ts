// Stores the host programs that were added as images in the data directory, so that they survive a restart as pods do.

import * as fs from 'node:fs'
import * as path from 'node:path'
import type { ProgramImage } from '../../containers/host-program/index.js'
import type { ClusterConfig } from '../../kubernetes/topology/index.js'
import { needsSync, replaceFile } from '../../runtime/platform/index.js'

/** The added programs, keyed by full image name. */
export type AddedImages = Readonly<Record<string, ProgramImage>>

const fileIn = (dataDir: string): string => path.join(dataDir, 'programs.json')

/** If the file is damaged, throws an error that tells the user how to fix it. */
export function readAddedImages(dataDir: string): AddedImages {
  const file = fileIn(dataDir)
  if (!fs.existsSync(file)) return {}
  try {
    const images = JSON.parse(fs.readFileSync(file, 'utf8')) as AddedImages
    if (
      Object.values(images).every(({ command, cwd, env }) => Array.isArray(command) && typeof cwd === 'string' && env)
    )
      return images
  } catch {
    // Fall through to the error below.
  }
  throw new Error(`${file} is damaged: remove it, and add its images again with \`kabuki image add\``)
}

export function writeAddedImages(dataDir: string, images: AddedImages): void {
  const file = fileIn(dataDir)
  fs.writeFileSync(`${file}.tmp`, `${JSON.stringify(images, null, 2)}\n`, { mode: 0o600, flush: needsSync(file) })
  replaceFile(`${file}.tmp`, file)
}

/** An added image takes precedence over an image of the same name in the cluster's startup options. */
export function withAddedImages(config: ClusterConfig, dataDir: string): ClusterConfig {
  const added = Object.entries(readAddedImages(dataDir)).map(([name, program]) => ({ name, url: '', program }))
  return { ...config, images: [...added, ...config.images] }
}

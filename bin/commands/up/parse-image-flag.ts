// Reads `--image name=./module.mjs`, which makes a JS module or a directory an image.

import { existsSync } from 'node:fs'
import * as path from 'node:path'
import { pathToFileURL } from 'node:url'
import type { ModuleImage } from '../../../lib/containers/images/index.js'

export async function parseModuleImages(texts: readonly string[]): Promise<readonly ModuleImage[]> {
  if (texts.length === 0) return []
  const { parseImage } = await import('../../../lib/containers/images/index.js')
  return texts.map(text => {
    const at = text.indexOf('=')
    const name = text.slice(0, at)
    const file = path.resolve(text.slice(at + 1))
    if (at < 1 || parseImage(name) === undefined)
      throw new Error(`--image takes NAME=PATH, where PATH is a JS module or a directory, not ${JSON.stringify(text)}`)
    if (!existsSync(file))
      throw new Error(`${file} does not exist: --image ${name}= takes the path of a JS module or a directory`)
    return { name, url: pathToFileURL(file).href }
  })
}

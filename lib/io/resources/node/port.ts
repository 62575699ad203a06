// Implements the resources port with the files in `dist/resources`.

import { accessSync, existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { gunzipSync, gzipSync } from 'node:zlib'
import { definePort, type PortFactory, reject } from '../../../runtime/actor/index.js'
import type { ResourcesProtocol } from '../index.js'
import { unpack } from './multi-version-archive.js'

const namePattern = /^[\w.-]+(\/[\w.-]+)*$/

/** Searches upwards for the resources directory, because bundling may put this file at another depth of `dist`. */
function findResourcesDirectory(): string {
  let current = dirname(fileURLToPath(import.meta.url))
  for (;;) {
    const candidate = join(current, 'resources')
    try {
      accessSync(join(candidate, 'schemas.json'))
      return candidate
    } catch {
      if (dirname(current) === current) return candidate
      current = dirname(current)
    }
  }
}

/** The cache stays small, because only the two formats of one document are requested compressed. */
const gzipCache = new Map<string, Uint8Array>()

/**
 * A resource is a file, a compressed file, or a member of a pack. With `.gz` after its name it is returned compressed.
 */
export function readResource(name: string, root = findResourcesDirectory()): Uint8Array {
  const file = join(root, name)
  if (existsSync(file)) return readFileSync(file)
  if (existsSync(`${file}.gz`)) return gunzipSync(readFileSync(`${file}.gz`))
  if (!name.endsWith('.gz')) return unpack(readFileSync(join(root, `${name.replace(/^[\d.]+\//, '')}.pack`)), name)
  const bytes = gzipCache.getOrInsertComputed(name, () => gzipSync(readResource(name.slice(0, -3), root), { level: 2 }))
  return new Uint8Array(bytes)
}

export const createResourcesPort = (): PortFactory => () => {
  const root = findResourcesDirectory()
  return definePort<ResourcesProtocol>({
    name: 'resources',
    on: {
      read(_ctx, _state, { name }) {
        if (!namePattern.test(name) || name.split('/').includes('..'))
          return reject('invalid', `no name of a resource: ${name}`)
        try {
          return readResource(name, root)
        } catch (error) {
          return reject('not found', String(error))
        }
      }
    }
  })
}

export { pack } from './multi-version-archive.js'

// Implements the resources port with the files in `dist/resources`.

import { accessSync, existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { gunzipSync, gzipSync } from 'node:zlib'
import { type PortFactory, portOf, refuse } from '../../../runtime/actor/index.js'
import type { ResourcesProtocol } from '../index.js'
import { unpack } from './pack.js'

const named = /^[\w.-]+(\/[\w.-]+)*$/

/** Searches upwards for the resources directory, because bundling may put this file at another depth of `dist`. */
function directory(): string {
  let at = dirname(fileURLToPath(import.meta.url))
  for (;;) {
    const found = join(at, 'resources')
    try {
      accessSync(join(found, 'schemas.json'))
      return found
    } catch {
      if (dirname(at) === at) return found
      at = dirname(at)
    }
  }
}

/** The cache stays small, because only the two formats of one document are requested compressed. */
const compressed = new Map<string, Uint8Array>()

/** A resource is a file, a compressed file, or a member of a pack. With `.gz` after its name it is returned compressed. */
export function readResource(name: string, root = directory()): Uint8Array {
  const file = join(root, name)
  if (existsSync(file)) return readFileSync(file)
  if (existsSync(`${file}.gz`)) return gunzipSync(readFileSync(`${file}.gz`))
  if (!name.endsWith('.gz')) return unpack(readFileSync(join(root, `${name.replace(/^[\d.]+\//, '')}.pack`)), name)
  const bytes = compressed.get(name) ?? gzipSync(readResource(name.slice(0, -3), root), { level: 2 })
  compressed.set(name, bytes)
  return new Uint8Array(bytes)
}

export const resources = (): PortFactory => () => {
  const root = directory()
  return portOf<ResourcesProtocol>({
    name: 'resources',
    on: {
      read(_ctx, _state, { name }) {
        if (!named.test(name) || name.split('/').includes('..')) return refuse('invalid', `no name of a resource: ${name}`)
        try {
          return readResource(name, root)
        } catch (error) {
          return refuse('not found', String(error))
        }
      }
    }
  })
}

export { pack } from './pack.js'

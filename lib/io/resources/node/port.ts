// resources: the real resources port, over `dist/resources`.

import { accessSync, existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { gunzipSync } from 'node:zlib'
import { type PortFactory, portOf, refuse } from '../../../runtime/actor/index.js'
import type { ResourcesProtocol } from '../index.js'

const named = /^[\w.-]+(\/[\w.-]+)*$/

/** The nearest `resources` at or above this file: it may have been bundled into another depth of `dist`. */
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

export function readResource(name: string, root = directory()): Uint8Array {
  const file = join(root, name)
  return existsSync(file) ? readFileSync(file) : gunzipSync(readFileSync(`${file}.gz`))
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

// Lets a user's module read its container's mounts through `node:fs`. In the module's thread, paths below a mount are
// redirected to a private directory.
//
// Only ConfigMap, Secret and token volumes are available. As with the kubelet, updates are applied atomically through a
// symlink.

import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Mount, VolumeFiles } from '../../../kubernetes/kubelet/index.js'
import { pathBelow, writeProjected } from '../../host-program/node/index.js'

/** The functions of `node:fs` whose first argument is a path to read. */
const readFunctions = [
  ...[
    'access',
    'accessSync',
    'createReadStream',
    'exists',
    'existsSync',
    'lstat',
    'lstatSync',
    'open',
    'openAsBlob',
    'openSync',
    'opendir'
  ],
  ...[
    'opendirSync',
    'readFile',
    'readFileSync',
    'readdir',
    'readdirSync',
    'readlink',
    'readlinkSync',
    'stat',
    'statSync',
    'unwatchFile'
  ],
  ...['watch', 'watchFile']
]

type Read = (file: unknown, ...rest: unknown[]) => unknown

export class ModuleFiles {
  readonly #mounts: readonly Mount[]
  readonly #directories = new Map<string, string>() // The host directory of each volume, by volume name.
  readonly #root: string | undefined

  /** Creates the private directory inside `folder`, and throws if that is not writable. */
  constructor(mounts: readonly Mount[], volumes: readonly VolumeFiles[], folder: string) {
    // Sort the longest path first, so that the innermost mount wins.
    this.#mounts = mounts.toSorted((a, b) => b.path.length - a.path.length)
    if (mounts.length === 0) return
    fs.mkdirSync(folder, { recursive: true, mode: 0o700 })
    this.#root = fs.mkdtempSync(path.resolve(folder, 'mounts-'))
    for (const [index, { name }] of volumes.entries()) this.#directories.set(name, path.join(this.#root, String(index)))
    this.refresh(volumes)
    for (const functions of [fs, fs.promises] as unknown as Record<string, Read | undefined>[]) {
      for (const name of readFunctions) {
        const read = functions[name]
        if (read === undefined) continue
        const apply = (_: Read, self: unknown, [file, ...rest]: unknown[]): unknown =>
          Reflect.apply(read, self, [this.#translatePath(file), ...rest])
        functions[name] = new Proxy(read, { apply })
      }
    }
    syncBuiltinESMExports()
  }

  refresh(volumes: readonly VolumeFiles[]): void {
    for (const volume of volumes) {
      const directory = this.#directories.get(volume.name)
      if (directory !== undefined) writeProjected(directory, volume)
    }
  }

  remove(): void {
    if (this.#root !== undefined) fs.rmSync(this.#root, { recursive: true, force: true })
  }

  #translatePath(file: unknown): unknown {
    if (typeof file !== 'string' && !(file instanceof URL && file.protocol === 'file:')) return file
    const requested = path.resolve(typeof file === 'string' ? file : fileURLToPath(file))
    if (this.#root === undefined || requested.startsWith(this.#root)) return file
    // On Windows, `/etc/app` resolves to a folder on the current drive.
    const inContainer = `/${requested.slice(path.parse(requested).root.length).replaceAll(path.sep, '/')}`
    const mount = this.#mounts.find(
      candidate => inContainer === candidate.path || inContainer.startsWith(`${candidate.path}/`)
    )
    const directory = mount && this.#directories.get(mount.volume)
    return directory === undefined
      ? file
      : path.join(pathBelow(directory, mount?.subPath ?? ''), inContainer.slice(mount?.path.length))
  }
}

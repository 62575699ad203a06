// ModuleFiles: how a user's module finds what is mounted into its container. It reads files as any program does, by `node:fs`; in its thread,
// which is its alone, paths below a mount lead to a directory of its own.
//
// Only what shows objects of the API is there: ConfigMaps, Secrets, tokens. New content comes all at once, behind a link, as a kubelet writes it.

import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Mount, VolumeFiles } from '../../../kubernetes/kubelet/index.js'
import { writeProjected } from '../../program/node/index.js'

/** Functions of `node:fs` whose first argument is the path of something to be read. */
const readers = [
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
  ...['opendirSync', 'readFile', 'readFileSync', 'readdir', 'readdirSync', 'readlink', 'readlinkSync', 'stat', 'statSync', 'unwatchFile'],
  ...['watch', 'watchFile']
]

type Read = (at: unknown, ...rest: unknown[]) => unknown

export class ModuleFiles {
  readonly #mounts: readonly Mount[]
  readonly #directories = new Map<string, string>() // By volume.
  readonly #root: string | undefined

  /** `folder`: where it makes its directory. Throws if it cannot be written. */
  constructor(mounts: readonly Mount[], volumes: readonly VolumeFiles[], folder: string) {
    this.#mounts = [...mounts].sort((a, b) => b.path.length - a.path.length) // The innermost counts.
    if (mounts.length === 0) return
    fs.mkdirSync(folder, { recursive: true, mode: 0o700 })
    this.#root = fs.mkdtempSync(path.resolve(folder, 'mounts-'))
    for (const [index, { name }] of volumes.entries()) this.#directories.set(name, path.join(this.#root, String(index)))
    this.refresh(volumes)
    for (const functions of [fs, fs.promises] as unknown as Record<string, Read | undefined>[]) {
      for (const name of readers) {
        const read = functions[name]
        if (read === undefined) continue
        const apply = (_: Read, self: unknown, [at, ...rest]: unknown[]): unknown => Reflect.apply(read, self, [this.#located(at), ...rest])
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

  #located(at: unknown): unknown {
    if (typeof at !== 'string' && !(at instanceof URL && at.protocol === 'file:')) return at
    const wanted = path.resolve(typeof at === 'string' ? at : fileURLToPath(at))
    if (this.#root === undefined || wanted.startsWith(this.#root)) return at
    const mount = this.#mounts.find(one => wanted === one.path || wanted.startsWith(`${one.path}/`))
    const directory = mount && this.#directories.get(mount.volume)
    return directory === undefined ? at : path.join(directory, mount?.subPath ?? '', wanted.slice(mount?.path.length))
  }
}

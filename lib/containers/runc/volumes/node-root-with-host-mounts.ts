// Builds a node's root directory with the `--mount` directories mounted into it. The hostPath volumes of pods are
// resolved in this root.
//
// These mounts exist only in the node's tmpfs and mount namespace. The node's directory on disk has only empty mount
// points, so removing the data directory or changing its owners cannot affect the user's files. The kernel enforces
// `ro`.

import * as fs from 'node:fs'
import * as path from 'node:path'
import type { HostMount } from '../../../kubernetes/kubelet/index.js'
import { isWithin } from '../../../runtime/std/index.js'
import { mountInDirectory, type NodeMountNamespace, unmount } from './mount-and-unmount-safely.js'
import { resolveVolumeBase } from './volume-paths.js'

export class MountedRoot {
  readonly #node: NodeMountNamespace
  #lastOperation: Promise<unknown> = Promise.resolve()
  #current: { readonly folder: string; readonly identities: string } | undefined
  #count = 0

  constructor(node: NodeMountNamespace) {
    this.#node = node
  }

  /**
   * Returns the root's path inside the node. The root is built on first use, and rebuilt if a mounted directory has
   * been replaced, as build tools do with their output.
   */
  open(disk: string, mounts: readonly HostMount[]): Promise<string> {
    const opened = this.#lastOperation.then(async () => {
      const identities = [disk, ...mounts.flatMap(({ host, hidden }) => [host, ...hidden])].map(identityOf).join()
      if (this.#current?.identities !== identities) {
        const folder = await this.#create(disk, mounts)
        if (this.#current !== undefined) this.#remove(this.#current.folder)
        this.#current = { folder, identities }
      }
      return `${this.#current.folder}/root`
    })
    this.#lastOperation = opened.catch(() => undefined)
    return opened
  }

  async #create(disk: string, mounts: readonly HostMount[]): Promise<string> {
    const folder = `${this.#node.runFolder}/mounted-${++this.#count}`
    const [root, stage] = [`${folder}/root`, `${folder}/stage`]
    for (const directory of [folder, root, stage]) fs.mkdirSync(this.#node.toHostPath(directory))
    try {
      await this.#node.run(['mount', '-n', '--bind', disk, root])
      for (const mount of mounts)
        await this.#add(mount, stage, root).catch((error: Error) => {
          throw new Error(`--mount ${mount.host}:${mount.node} failed: ${error.message.split('\n').at(-1)}`)
        })
      return folder
    } catch (error) {
      this.#remove(folder)
      throw error
    }
  }

  async #add(mount: HostMount, stage: string, root: string): Promise<void> {
    await mountInDirectory(this.#node, mount.host, '--rbind', '.', stage)
    // Disable propagation, because anything that the host mounts later would appear here as writable.
    await mountInDirectory(this.#node, stage, '--make-rprivate', stage)
    await this.#hideInternalDirectories(mount, stage)
    if (mount.isReadOnly) await this.#makeReadOnly(mount, stage)
    const { handle, names } = resolveVolumeBase(this.#node.toHostPath(root), { at: mount.node, isNode: true })
    handle.close()
    if (!handle.stats.isDirectory()) throw new Error(`${mount.node} is a file on the node: choose another NODE path`)
    await mountInDirectory(this.#node, path.join(root, ...names), '--move', stage, '.')
  }

  /**
   * Hides kabuki's own directories under empty mounts. Their parents become mount points, so that a pod cannot rename
   * and replace them.
   */
  async #hideInternalDirectories({ host, hidden }: HostMount, stage: string): Promise<void> {
    const staged = (folder: string): string => path.join(stage, path.relative(host, folder))
    // The node's own mounts were copied too, and would multiply with every container.
    if (isWithin(this.#node.scratchFolder, host))
      await this.#node.run(['umount', '-ncl', staged(this.#node.scratchFolder)])
    const covered = hidden.filter(folder => fs.existsSync(folder)).map(staged)
    const parents = new Set<string>()
    for (const folder of covered)
      for (let at = path.dirname(folder); at !== stage; at = path.dirname(at)) parents.add(at)
    for (const parent of [...parents].sort()) await mountInDirectory(this.#node, parent, '--rbind', '.', '.')
    for (const folder of covered)
      await mountInDirectory(this.#node, folder, '-t', 'tmpfs', '-o', 'ro,mode=755', 'hidden', '.')
  }

  /** Remounts every mount below `stage` as read-only, because `ro` does not apply to nested mounts. */
  async #makeReadOnly({ host, hidden }: HostMount, stage: string): Promise<void> {
    const isHidden = (point: string): boolean =>
      hidden.some(folder => isWithin(path.join(host, path.relative(stage, point)), folder))
    const lines = (await this.#node.run(['cat', '/proc/self/mountinfo'])).split('\n').map(line => line.split(' '))
    const flagsByMountPoint = new Map(lines.map(([, , , , point = '', flags = '']) => [unescapeOctal(point), flags]))
    for (const [point, flags] of flagsByMountPoint) {
      if (!isWithin(point, stage) || isHidden(point)) continue
      const [directory, name] = fs.statSync(this.#node.toHostPath(point)).isDirectory()
        ? [point, '.']
        : [path.dirname(point), point]
      // In a user namespace, a remount must repeat the existing flags, such as nosuid.
      await mountInDirectory(this.#node, directory, '-o', `remount,bind,${flags},ro`, 'none', name)
    }
  }

  /** Containers keep their own copies of the mounts. */
  #remove(folder: string): void {
    for (const directory of [`${folder}/stage`, `${folder}/root`, folder]) unmount(this.#node.toHostPath(directory))
  }
}

function identityOf(folder: string): string {
  const stats = fs.lstatSync(folder, { bigint: true, throwIfNoEntry: false })
  return `${stats?.dev}:${stats?.ino}`
}

const unescapeOctal = (text: string): string =>
  text.replace(/\\([0-7]{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8)))

// Manages the folder of one run of a host program. Its mounts are below `root`, and its home, temporary files and
// kubeconfig are next to that.
//
// No path that a pod specifies can cause a write outside `root`, so a pod cannot place a startup file in the program's
// home. Writable volumes are symlinks to their directories, and nothing may be mounted below them.

import * as fs from 'node:fs'
import * as path from 'node:path'
import type { ContainerConfig, VolumeFiles } from '../../../kubernetes/kubelet/index.js'
import { baseVariables, createLink } from '../../../runtime/platform/index.js'
import type { ProgramRun } from '../index.js'
import { pathBelow, writeFiles, writeProjected } from './projected-folder.js'

const accountPath = '/var/run/secrets/kubernetes.io/serviceaccount'
const terminationMessageBytesMax = 4096

export class ProgramFiles {
  readonly folder: string
  readonly #root: string
  readonly #config: ContainerConfig
  readonly #projected: { readonly volume: string; readonly at: string }[] = []

  /** Creates the folder inside `scratch`. The caller must remove it. */
  constructor(scratch: string, config: ContainerConfig) {
    fs.mkdirSync(scratch, { recursive: true, mode: 0o700 })
    this.folder = fs.mkdtempSync(path.resolve(scratch, 'program-'))
    this.#root = path.join(this.folder, 'root')
    this.#config = config
    for (const name of ['root', 'home', 'tmp']) fs.mkdirSync(path.join(this.folder, name))
  }

  get variables(): Readonly<Record<string, string>> {
    return { KABUKI_ROOT: this.#root, ...baseVariables(path.join(this.folder, 'home'), path.join(this.folder, 'tmp')) }
  }

  /** Sets up the container's mounts, and throws if one is not possible. */
  mount(folders: ProgramRun['folders']): void {
    const { mounts, volumes, terminationMessagePath } = this.#config
    const outerFirst = mounts
      .map(mount => ({ ...mount, at: this.#hostPath(mount.path) }))
      .sort((a, b) => a.at.length - b.at.length)
    const terminationLogFolder = path.dirname(this.#hostPath(terminationMessagePath))
    const skipsFolder =
      outerFirst.some(({ at }) => (terminationLogFolder + path.sep).startsWith(at + path.sep)) ||
      !terminationLogFolder.startsWith(this.#root)
    if (!skipsFolder) fs.mkdirSync(terminationLogFolder, { recursive: true })
    for (const { at, volume: name, subPath = '', path: mountPath } of outerFirst) {
      const volume = volumes.find(candidate => candidate.name === name)
      if (volume === undefined || volume.filesystem === 'cgroup2') continue
      if (at === this.#root || this.#crossesLink(path.dirname(at)))
        throw new Error(`a host program cannot have a mount at ${mountPath}, inside another volume`)
      fs.mkdirSync(path.dirname(at), { recursive: true })
      fs.rmSync(at, { recursive: true, force: true }) // A mount hides any existing content.
      const folder = Object.hasOwn(folders, name) ? folders[name] : undefined
      if (folder !== undefined) createLink(pathBelow(folder, subPath), at)
      else if (subPath !== '') this.#copySubPath(volume, subPath, at)
      else {
        writeProjected(at, volume)
        this.#projected.push({ volume: name, at })
      }
    }
  }

  refresh(volumes: readonly VolumeFiles[]): void {
    const mountPoints = this.#config.mounts.map(mount => this.#hostPath(mount.path))
    for (const { volume: name, at } of this.#projected) {
      const inner = mountPoints.filter(other => other.startsWith(at + path.sep))
      for (const volume of volumes) if (name === volume.name) writeProjected(at, volume, inner)
    }
  }

  /**
   * Writes a kubeconfig and returns its path, or undefined if the pod has no token. It refers to the token's file, so
   * renewals take effect.
   */
  writeKubeconfig(server: string): string | undefined {
    const account = this.#hostPath(accountPath)
    if (!this.#projected.some(({ at }) => at === account)) return undefined
    const file = path.join(this.folder, 'kubeconfig')
    const name = 'kabuki'
    const config = {
      apiVersion: 'v1',
      kind: 'Config',
      'current-context': name,
      clusters: [{ name, cluster: { server, 'certificate-authority': `${account}/ca.crt` } }],
      contexts: [{ name, context: { cluster: name, user: name, namespace: this.#config.pod.namespace } }],
      // The JavaScript client expects the key `token-file`.
      users: [{ name, user: { tokenFile: `${account}/token`, 'token-file': `${account}/token` } }]
    }
    fs.writeFileSync(file, JSON.stringify(config, null, 2))
    return file
  }

  /**
   * Reads the file at `terminationMessagePath`. It does not follow symlinks, because any user who can read the pod sees
   * the content.
   */
  readTerminationMessage(): Uint8Array | undefined {
    const file = this.#hostPath(this.#config.terminationMessagePath)
    try {
      if (this.#crossesLink(file) || !fs.statSync(file).isFile()) return undefined
      const descriptor = fs.openSync(file, 'r')
      const bytes = new Uint8Array(terminationMessageBytesMax)
      const count = fs.readSync(
        descriptor,
        bytes,
        0,
        bytes.length,
        Math.max(0, fs.fstatSync(descriptor).size - bytes.length)
      )
      fs.closeSync(descriptor)
      return bytes.slice(0, count)
    } catch {
      return undefined // The program did not write a message.
    }
  }

  /** A `subPath` mount is a snapshot, and does not receive updates. */
  #copySubPath(volume: VolumeFiles, subPath: string, at: string): void {
    const volumeCopy = fs.mkdtempSync(path.join(this.folder, 'volume-'))
    writeFiles(volumeCopy, volume)
    const source = pathBelow(volumeCopy, subPath)
    if (fs.existsSync(source)) fs.renameSync(source, at)
    else fs.mkdirSync(at)
  }

  #hostPath(inContainer: string): string {
    return pathBelow(this.#root, inContainer)
  }

  /**
   * Returns true if any path component is a symlink. It checks the disk, because the filesystem may be
   * case-insensitive.
   */
  #crossesLink(at: string): boolean {
    if (at.length <= this.#root.length) return false
    return this.#crossesLink(path.dirname(at)) || fs.lstatSync(at, { throwIfNoEntry: false })?.isSymbolicLink() === true
  }
}

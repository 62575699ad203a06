// The OCI bundle from which runc starts a container. It consists of config.json and a root filesystem, which is an
// overlay on the image.
//
// The only container-writable file that this module reads is the termination message, and the container cannot replace
// that file.

import * as fs from 'node:fs'
import { posix } from 'node:path'
import type { ContainerConfig } from '../../../kubernetes/kubelet/index.js'
import { openFile } from '../../../runtime/platform/index.js'
import { isReservedPath, type OciMount } from '../index.js'
import { resolveInImage, statInImage } from './image-files.js'
import { type NodeNamespaces, shellQuote } from './node-namespaces.js'
import { runcStateFolderOf } from './runc-process.js'
import { bindMount } from './sandbox.js'

const terminationMessageBytesMax = 4096

/**
 * The overlay's directories are relative, so that /proc/mounts reveals no host path to a container. `volatile` is safe
 * because their contents need not survive a crash.
 */
const overlayOptions = 'lowerdir=image,upperdir=disk/upper,workdir=disk/work,userxattr,volatile'
const overlayMountCommand = (name: string): readonly string[] => [
  'mount',
  '-nc',
  '-t',
  'overlay',
  '-o',
  overlayOptions,
  name,
  'rootfs'
]

/**
 * Prepares the directory for the containers' writable layers. It is on the node's disk, or in memory if that filesystem
 * cannot hold an overlay (as with NFS or another overlay).
 */
export async function prepareLayersFolder(
  node: NodeNamespaces
): Promise<{ readonly folder: string; readonly isInMemory: boolean }> {
  const folder = `${node.scratchFolder}/layers`
  for (const name of ['image', 'rootfs', 'disk/upper', 'disk/work'])
    fs.mkdirSync(`${folder}/${name}`, { recursive: true })
  const trialMount = shellQuote(['unshare', '--mount', ...overlayMountCommand('trial')])
  const output = await node.script(
    `${shellQuote(['cd', folder])}\n${trialMount} || { mount -n -t tmpfs -o mode=700 layers "$PWD"; echo memory; }`
  )
  return { folder, isInMemory: output !== '' }
}

export class Bundle {
  /** The container's name for runc, and the source of its overlay. */
  readonly name: string
  /** The bundle directory, inside the node's `runFolder`. */
  readonly folder: string
  readonly #disk: string
  readonly #node: NodeNamespaces

  /** `layers` is the directory that `prepareLayersFolder` returned. */
  constructor(node: NodeNamespaces, layers: string, id: string) {
    this.name = id
      .replace(/^.*\/\//, '')
      .replace(/\W/g, '_')
      .slice(0, 20)
    this.folder = `${node.runFolder}/${this.name}`
    this.#disk = `${layers}/${this.name}`
    this.#node = node
  }

  /** The path at which this thread can read the container's writable layer. */
  get upperDir(): string {
    return this.#node.toHostPath(`${this.#disk}/upper`)
  }

  get mountCommand(): readonly string[] {
    return overlayMountCommand(this.name)
  }

  write(imageRoot: string, spec: object): void {
    const [folder, disk] = [this.#node.toHostPath(this.folder), this.#node.toHostPath(this.#disk)]
    for (const directory of [folder, `${folder}/rootfs`, disk, this.upperDir, `${disk}/work`]) fs.mkdirSync(directory)
    fs.chmodSync(this.upperDir, 0o755)
    fs.writeFileSync(`${disk}/termination-log`, '')
    fs.chmodSync(`${disk}/termination-log`, 0o666)
    fs.symlinkSync(imageRoot, `${folder}/image`)
    fs.symlinkSync(this.#disk, `${folder}/disk`)
    fs.writeFileSync(`${folder}/config.json`, JSON.stringify(spec))
  }

  terminationMounts({ terminationMessagePath: path }: ContainerConfig): readonly OciMount[] {
    return path === '' ? [] : [bindMount(`${this.#disk}/termination-log`, posix.resolve('/', path))]
  }

  /**
   * Returns mounts that keep the image's VOLUME directories writable, as they are under containerd, which copies them.
   */
  imageVolumeMounts(imageRoot: string, volumes: readonly string[]): readonly OciMount[] {
    const paths = volumes.map(path => resolveInImage(imageRoot, path))
    const usable = paths.filter(path => !isReservedPath(path) && statInImage(imageRoot, path)?.isDirectory() === true)
    return usable.map(path => bindMount(`${this.folder}/rootfs${path}`, path))
  }

  /** Returns the last bytes of the termination log. Upstream's kubelet also reads the end of the file. */
  terminationMessage(): Uint8Array {
    using log = openFile(this.#node.toHostPath(`${this.#disk}/termination-log`), 'r')
    const bytes = new Uint8Array(terminationMessageBytesMax)
    const start = Math.max(0, fs.fstatSync(log.fd).size - bytes.length)
    return bytes.slice(0, fs.readSync(log.fd, bytes, 0, bytes.length, start))
  }

  /** Kills every process whose root filesystem is this bundle's overlay. */
  async killProcesses(): Promise<void> {
    const find = shellQuote(['grep', '-lsE', `^[^ ]+ [^ ]+ [^ ]+ / / .* - overlay ${this.name} `])
    await this.#node.script(
      `for file in $(${find} /proc/[0-9]*/mountinfo); do file=\${file#/proc/}; kill -9 \${file%/*} || :; done`
    )
  }

  /**
   * Removes the bundle's files. This is safe because `rm` does not follow symlinks and the container has no processes
   * left.
   */
  async remove(): Promise<void> {
    await this.#node.run(['rm', '-rf', this.folder, this.#disk, `${runcStateFolderOf(this.#node)}/${this.name}`])
  }
}

/**
 * Throws if a symlink in the image, or one of the mounts, would occupy a path where runc mounts /proc, /sys or /dev.
 */
export function checkMountPoints(imageRoot: string, mounts: readonly OciMount[]): void {
  const link = ['/proc', '/sys', '/dev'].find(path => statInImage(imageRoot, path)?.isDirectory() === false)
  if (link !== undefined) throw new Error(`${link} of the image is not a directory`)
  const reservedMount = mounts.find(
    ({ destination: path }) => isReservedPath(posix.resolve(path)) || isReservedPath(resolveInImage(imageRoot, path))
  )
  if (reservedMount !== undefined)
    throw new Error(`cannot mount at ${reservedMount.destination}: the runtime reserves that path`)
}

// Bundle: what runc is given for a container: its config.json, and an overlay on its image as its root.
//
// Nothing here is read from a place that a container can write, but for the termination message: a file that it cannot replace.

import * as fs from 'node:fs'
import { posix } from 'node:path'
import type { ContainerConfig } from '../../../kubernetes/kubelet/index.js'
import { isReservedPath, type OciMount } from '../index.js'
import { resolveIn, statIn } from './image-files.js'
import { type NodeNamespaces, shellWords } from './node-namespaces.js'
import { stateFolderOf } from './runc-process.js'
import { bind } from './sandbox.js'

const terminationMessageBytesMax = 4096

/** The overlay's folders have relative names, so that /proc/mounts tells a container no path of the host. Nothing there outlives a crash. */
const overlayOptions = 'lowerdir=image,upperdir=disk/upper,workdir=disk/work,userxattr,volatile'
const mountOverlay = (name: string): readonly string[] => ['mount', '-nc', '-t', 'overlay', '-o', overlayOptions, name, 'rootfs']

/** Where containers write their roots: on the node's disk, or in memory if that cannot bear an overlay, as NFS and overlays cannot. */
export async function layersFolderOf(node: NodeNamespaces): Promise<{ readonly folder: string; readonly isInMemory: boolean }> {
  const folder = `${node.scratchFolder}/layers`
  for (const name of ['image', 'rootfs', 'disk/upper', 'disk/work']) fs.mkdirSync(`${folder}/${name}`, { recursive: true })
  const tried = shellWords(['unshare', '--mount', ...mountOverlay('trial')])
  const said = await node.script(`${shellWords(['cd', folder])}\n${tried} || { mount -n -t tmpfs -o mode=700 layers "$PWD"; echo memory; }`)
  return { folder, isInMemory: said !== '' }
}

export class Bundle {
  /** The container's name for runc, and the source of its overlay. */
  readonly name: string
  /** In the node's `runFolder`. */
  readonly folder: string
  readonly #disk: string
  readonly #node: NodeNamespaces

  /** `layers`: of `layersFolderOf`. */
  constructor(node: NodeNamespaces, layers: string, id: string) {
    this.name = id
      .replace(/^.*\/\//, '')
      .replace(/\W/g, '_')
      .slice(0, 20)
    this.folder = `${node.runFolder}/${this.name}`
    this.#disk = `${layers}/${this.name}`
    this.#node = node
  }

  /** Where this thread finds what it has written to its root. */
  get upper(): string {
    return this.#node.fromOutside(`${this.#disk}/upper`)
  }

  get mountCommand(): readonly string[] {
    return mountOverlay(this.name)
  }

  write(imageRoot: string, spec: object): void {
    const [folder, disk] = [this.#node.fromOutside(this.folder), this.#node.fromOutside(this.#disk)]
    for (const made of [folder, `${folder}/rootfs`, disk, this.upper, `${disk}/work`]) fs.mkdirSync(made)
    fs.chmodSync(this.upper, 0o755)
    fs.writeFileSync(`${disk}/termination-log`, '')
    fs.chmodSync(`${disk}/termination-log`, 0o666)
    fs.symlinkSync(imageRoot, `${folder}/image`)
    fs.symlinkSync(this.#disk, `${folder}/disk`)
    fs.writeFileSync(`${folder}/config.json`, JSON.stringify(spec))
  }

  terminationMounts({ terminationMessagePath: path }: ContainerConfig): readonly OciMount[] {
    return path === '' ? [] : [bind(`${this.#disk}/termination-log`, posix.resolve('/', path))]
  }

  /** The directories among an image's VOLUMEs stay writable, as containerd's copies of them are. */
  imageVolumeMounts(imageRoot: string, volumes: readonly string[]): readonly OciMount[] {
    const paths = volumes.map(path => resolveIn(imageRoot, path))
    const usable = paths.filter(path => !isReservedPath(path) && statIn(imageRoot, path)?.isDirectory() === true)
    return usable.map(path => bind(`${this.folder}/rootfs${path}`, path))
  }

  /** Its end, as upstream's kubelet reads it. */
  terminationMessage(): Uint8Array {
    const fd = fs.openSync(this.#node.fromOutside(`${this.#disk}/termination-log`), 'r')
    try {
      const bytes = new Uint8Array(terminationMessageBytesMax)
      return bytes.slice(0, fs.readSync(fd, bytes, 0, bytes.length, Math.max(0, fs.fstatSync(fd).size - bytes.length)))
    } finally {
      fs.closeSync(fd)
    }
  }

  /** Kills the processes whose root it is. */
  async killProcesses(): Promise<void> {
    const find = shellWords(['grep', '-lsE', `^[^ ]+ [^ ]+ [^ ]+ / / .* - overlay ${this.name} `])
    await this.#node.script(`for file in $(${find} /proc/[0-9]*/mountinfo); do file=\${file#/proc/}; kill -9 \${file%/*} || :; done`)
  }

  /** `rm` follows no link, and no process of the container is left. */
  async remove(): Promise<void> {
    await this.#node.run(['rm', '-rf', this.folder, this.#disk, `${stateFolderOf(this.#node)}/${this.name}`])
  }
}

/** Throws if the image's links or these mounts would put something where runc makes /proc, /sys and /dev. */
export function checkMountPoints(imageRoot: string, mounts: readonly OciMount[]): void {
  const link = ['/proc', '/sys', '/dev'].find(path => statIn(imageRoot, path)?.isDirectory() === false)
  if (link !== undefined) throw new Error(`${link} of the image is not a directory`)
  const wrong = mounts.find(({ destination: path }) => isReservedPath(posix.resolve(path)) || isReservedPath(resolveIn(imageRoot, path)))
  if (wrong !== undefined) throw new Error(`cannot mount at ${wrong.destination}: the runtime reserves that path`)
}

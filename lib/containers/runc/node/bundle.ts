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

export class Bundle {
  /** The container's name for runc, and the source of its overlay. */
  readonly name: string
  /** In the node's `runFolder`. */
  readonly folder: string
  readonly #disk: string
  readonly #node: NodeNamespaces

  constructor(node: NodeNamespaces, id: string) {
    this.name = id
      .replace(/^.*\/\//, '')
      .replace(/\W/g, '_')
      .slice(0, 20)
    this.folder = `${node.runFolder}/${this.name}`
    this.#disk = `${node.scratchFolder}/${this.name}`
    this.#node = node
  }

  /** Where what it writes to its root lies. */
  get upper(): string {
    return `${this.#disk}/upper`
  }

  get mountCommand(): readonly string[] {
    return ['mount', '-nc', '-t', 'overlay', '-o', overlayOptions, this.name, 'rootfs']
  }

  write(imageRoot: string, spec: object): void {
    const folder = this.#node.fromOutside(this.folder)
    for (const made of [folder, `${folder}/rootfs`, this.#disk, this.upper, `${this.#disk}/work`]) fs.mkdirSync(made)
    fs.chmodSync(this.upper, 0o755)
    fs.writeFileSync(`${this.#disk}/termination-log`, '')
    fs.chmodSync(`${this.#disk}/termination-log`, 0o666)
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
    const fd = fs.openSync(`${this.#disk}/termination-log`, 'r')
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
  if (wrong !== undefined) throw new Error(`cannot mount at ${wrong.destination}: the runtime keeps that path to itself`)
}

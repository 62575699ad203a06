// Manages the bundle, cgroup and processes of one container for the runc port, from its start until its removal.
//
// The container's images, mounts, cgroup and files are released when it exits or fails to start. Its output stream ends
// at that point.

import * as fs from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ContainerConfig, ContainerResources, Work } from '../../../kubernetes/kubelet/index.js'
import { measureDirectory } from '../../directories/index.js'
import type { ImageStore, UsedImage } from '../../image-store/node/index.js'
import type { NodeCgroups } from '../cgroups/index.js'
import {
  type Exec,
  execProcessOf,
  type OciProcess,
  type SpecInputs,
  type Started,
  sigkill,
  signalNumber,
  specOf,
  userOf
} from '../index.js'
import type { NodeVolumes } from '../volumes/index.js'
import { Bundle, checkMountPoints } from './bundle.js'
import { textIn } from './image-files.js'
import type { NodeNamespaces } from './node-namespaces.js'
import { RuncProcess } from './runc-process.js'
import type { Sandbox } from './sandbox.js'
import { Task } from './task.js'

/** The services and settings that all containers of a node share. */
export interface NodeParts extends Pick<SpecInputs, 'ids' | 'oomScoreMin'> {
  readonly node: NodeNamespaces
  readonly layers: string
  readonly images: ImageStore
  readonly volumes: NodeVolumes
  readonly cgroups: NodeCgroups
}

/** An error in the pod's spec. It is reported as CreateContainerConfigError. */
export class UnfitError extends Error {}

const sizeWaitMs = 250 // A client that has a terminal sends its size before anything else.
const usualSize = { columns: 80, rows: 24 }
const exitPollMs = 200
const measureEveryMs = 10_000

export class RunningContainer {
  readonly config: ContainerConfig
  readonly task: Task
  readonly started: Promise<Started>
  /** Resolves when all of the container's resources have been released. It never rejects. */
  readonly ended: Promise<void>
  readonly #parts: NodeParts
  readonly #bundle: Bundle
  readonly #images: UsedImage[] = []
  #cgroup: ReturnType<NodeCgroups['create']> | undefined
  #spec: OciProcess | undefined
  #process: RuncProcess | undefined // Set only while the container is running.
  #stopSignal = 15
  #execCount = 0
  #root = { bytes: 0, measuredMs: performance.now() }

  /** `target` is the container whose PID namespace this container joins, if any. */
  constructor(parts: NodeParts, sandbox: Sandbox, config: ContainerConfig, target: RunningContainer | undefined) {
    this.config = config
    this.#parts = parts
    this.#bundle = new Bundle(parts.node, parts.layers, config.id)
    this.started = this.#start(sandbox, target)
    this.task = new Task(() => this.started.then(() => this.#process))
    this.ended = this.#watch(config.sight !== undefined)
  }

  /** The node-level PID of the container's first process, while it runs. */
  get pid(): number | undefined {
    return this.#process?.pid
  }

  get isRunning(): boolean {
    return this.#process !== undefined
  }

  async signal(name: string | undefined): Promise<void> {
    await this.task.use(process => process.signal(name === undefined ? this.#stopSignal : (signalNumber(name) ?? sigkill)))
    if (name === 'SIGKILL') this.#parts.cgroups.freezer.continue(this.#bundle.name) // runc must run to report the exit.
  }

  exec({ argv, tty, stdin }: Exec): Task {
    const { node } = this.#parts
    return new Task(async ({ output, sized }) => {
      await this.started
      const terminal = tty ? await Promise.race([sized, sleep(sizeWaitMs, usualSize)]) : undefined
      if (this.#spec === undefined || !this.isRunning) throw new Error(`container ${this.config.name} is not running`)
      const folder = `${this.#bundle.folder}-${++this.#execCount}`
      const consoleSize = terminal && { width: terminal.columns, height: terminal.rows }
      fs.mkdirSync(node.fromOutside(folder))
      try {
        fs.writeFileSync(
          node.fromOutside(`${folder}/process.json`),
          JSON.stringify({ ...execProcessOf(this.#spec, argv, tty), consoleSize })
        )
        const flags = ['--process', `${folder}/process.json`]
        const process = await RuncProcess.start(node, { folder, verb: 'exec', flags, container: this.#bundle.name, terminal })
        if (!stdin) process.endInput()
        if (output.destroyed) process.abort()
        output.once('close', () => process.abort())
        void process.pipe(output).then(exitCode => output.end({ exitCode }))
        return process
      } catch (error) {
        throw new Error(`failed to exec in container: failed to start exec: OCI runtime exec failed: ${(error as Error).message}`)
      } finally {
        fs.rmSync(node.fromOutside(folder), { recursive: true, force: true })
      }
    })
  }

  async setPaused(isPaused: boolean): Promise<void> {
    if (this.pid !== undefined) await this.#parts.cgroups.freezer.setContainerFrozen(this.#bundle.name, this.pid, isPaused)
  }

  resize(resources: ContainerResources): void {
    if (this.isRunning) this.#cgroup?.resize(resources)
  }

  /** Returns the resource usage. The writable layer is measured in the background, so its size dates from an earlier call. */
  work(): Work {
    if (this.#process === undefined || this.#cgroup === undefined) return { cpuCores: 0, memoryBytes: 0, isWhole: true }
    if (performance.now() - this.#root.measuredMs > measureEveryMs) {
      this.#root.measuredMs = Number.POSITIVE_INFINITY
      const measured = measureDirectory(this.#bundle.upper).catch(() => this.#root.bytes)
      void measured.then(bytes => (this.#root = { bytes, measuredMs: performance.now() }))
    }
    return { cpuCores: 0, ...this.#cgroup.usage(this.#process.pid), isWhole: true, written: { rootBytes: this.#root.bytes, logBytes: 0 } }
  }

  async #start(sandbox: Sandbox, target: RunningContainer | undefined): Promise<Started> {
    const { config } = this
    await sandbox.ready
    const image = await this.#use(config.imageId)
    this.#cgroup = this.#parts.cgroups.create(this.#bundle.name, config.resources)
    const { spec, events } = await this.#specOf(sandbox, image, target).catch((error: Error) => {
      throw new UnfitError(error.message)
    })
    this.#spec = spec.process
    this.#bundle.write(image.root, spec)
    const { uid, gid, additionalGids: groups = [gid] } = spec.process.user
    const lost = image.notes.map(message => ({ type: 'Warning', reason: 'ImageIncomplete', message }) as const)
    const told = {
      process: { uid, gid, groups, command: spec.process.args.join(' ') },
      events: [...events, ...this.#cgroup.events, ...lost]
    }
    try {
      this.#process = await RuncProcess.start(this.#parts.node, {
        folder: this.#bundle.folder,
        verb: 'run',
        // `--keep` preserves the cgroup after the exit, so that we can check for an OOM kill.
        flags: ['--no-new-keyring', ...(this.#cgroup.path === undefined ? [] : ['--keep'])],
        container: this.#bundle.name,
        mount: this.#bundle.mountCommand,
        terminal: config.tty === true ? usualSize : undefined
      })
    } catch (error) {
      const why = (error as Error).message.replace(/^runc run failed/, 'runc create failed')
      return { ...told, startError: `failed to create containerd task: failed to create shim task: OCI runtime create failed: ${why}` }
    }
    if (config.stdin !== true) this.#process.endInput()
    return told
  }

  async #specOf(sandbox: Sandbox, { root, image }: UsedImage, target: RunningContainer | undefined) {
    const { config } = this
    const { ids, oomScoreMin, volumes } = this.#parts
    const stopSignal = config.stopSignal ?? (image.config.stopSignal || 'SIGTERM')
    this.#stopSignal = signalNumber(stopSignal) ?? fail(`failed to parse stop signal ${JSON.stringify(stopSignal)}`)
    const user = userOf(config.runAs, { user: image.config.user, passwd: textIn(root, '/etc/passwd'), group: textIn(root, '/etc/group') })
    if (typeof user === 'string') return fail(user)
    const ofVolumes = await volumes.mountsOf(config, async id => (await this.#use(id)).root)
    const mounts = [...sandbox.mounts(config.readOnlyRootFilesystem), ...ofVolumes, ...this.#bundle.terminationMounts(config)]
    checkMountPoints(root, mounts)
    const name = config.sight?.container
    const seen = name === undefined ? undefined : (target?.pid ?? fail(`target container ${name} is not running`))
    const made = specOf({
      config,
      image: image.config,
      user,
      sandbox: sandbox.config,
      ids,
      namespaces: { ...sandbox.namespaces, ...(seen !== undefined && { pid: `/proc/${seen}/ns/pid` }) },
      imageVolumes: config.readOnlyRootFilesystem ? this.#bundle.imageVolumeMounts(root, image.config.volumes) : [],
      mounts,
      cgroupsPath: this.#cgroup?.path,
      oomScoreMin
    })
    return typeof made === 'string' ? fail(made) : made
  }

  async #use(imageId: string): Promise<UsedImage> {
    const used = await this.#parts.images.use(imageId)
    this.#images.push(used)
    this.#parts.images.pins.add(used.image.id, this.config.pod.uid)
    return used
  }

  async #watch(sharesProcesses: boolean): Promise<void> {
    const { output } = this.task
    await this.started.catch(() => undefined)
    const process = this.#process
    try {
      if (process === undefined) return
      if (sharesProcesses) this.#killLeftovers(process).catch(() => undefined)
      const exitCode = await process.pipe(output)
      this.#process = undefined
      this.#parts.cgroups.freezer.continue(this.#bundle.name)
      if (sharesProcesses) await this.#bundle.killProcesses()
      const isOom = exitCode !== 0 && this.#cgroup?.wasOomKilled() === true
      output.end({ exitCode, ...(isOom && { reason: 'OOMKilled' }), terminationMessage: this.#bundle.terminationMessage() })
    } catch (error) {
      output.destroy(error as Error)
    } finally {
      await Promise.allSettled([this.#cgroup?.remove(), this.#parts.volumes.release(this.config), this.#bundle.remove()])
      for (const image of this.#images) image.release()
    }
  }

  /**
   * Kills the container's remaining processes once its main process has exited. The kernel does not do so in a shared
   * PID namespace, and runc waits for every process that holds its pipes.
   */
  async #killLeftovers(process: RuncProcess): Promise<void> {
    while (this.isRunning) {
      await sleep(exitPollMs)
      if (this.isRunning && !fs.existsSync(this.#parts.node.fromOutside(`/proc/${process.pid}`))) await this.#bundle.killProcesses()
    }
  }
}

function fail(message: string): never {
  throw new Error(message)
}

// Manages the bundle, cgroup and processes of one container for the runc port, from its start until its removal.
//
// The container's images, mounts, cgroup and files are released when it exits or fails to start. Its output stream ends
// at that point.

import * as fs from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ContainerConfig, ContainerResources, ObservedUsage } from '../../../kubernetes/kubelet/index.js'
import { measureDirectory } from '../../directories/index.js'
import type { AcquiredImage, ImageStore } from '../../image-store/node/index.js'
import type { NodeCgroups } from '../cgroups/index.js'
import {
  buildOciSpec,
  type ContainerStartResult,
  execProcessOf,
  type OciProcess,
  type RuncExecRequest,
  resolveUser,
  type SpecInputs,
  sigkill,
  signalNumber
} from '../index.js'
import type { NodeVolumes } from '../volumes/index.js'
import { Bundle, checkMountPoints } from './bundle.js'
import { ContainerTask } from './container-process-handle.js'
import { readImageText } from './image-files.js'
import type { NodeNamespaces } from './node-namespaces.js'
import { RuncProcess } from './runc-process.js'
import type { Sandbox } from './sandbox.js'

/** The services and settings that all containers of a node share. */
export interface RuncNodeDependencies extends Pick<SpecInputs, 'ids' | 'oomScoreMin'> {
  readonly node: NodeNamespaces
  readonly layers: string
  readonly images: ImageStore
  readonly volumes: NodeVolumes
  readonly cgroups: NodeCgroups
}

/** An error in the pod's spec. It is reported as CreateContainerConfigError. */
export class ContainerConfigError extends Error {}

const sizeWaitMs = 250 // A client that has a terminal sends its size before anything else.
const defaultTerminalSize = { columns: 80, rows: 24 }
const exitPollMs = 200
const measureIntervalMs = 10_000

export class RunningContainer {
  readonly config: ContainerConfig
  readonly task: ContainerTask
  readonly started: Promise<ContainerStartResult>
  /** Resolves when all of the container's resources have been released. It never rejects. */
  readonly ended: Promise<void>
  readonly #dependencies: RuncNodeDependencies
  readonly #bundle: Bundle
  readonly #images: AcquiredImage[] = []
  #cgroup: ReturnType<NodeCgroups['create']> | undefined
  #spec: OciProcess | undefined
  #process: RuncProcess | undefined // Set only while the container is running.
  #stopSignal = 15
  #execCount = 0
  #rootUsage = { bytes: 0, measuredMs: performance.now() }

  /** `target` is the container whose PID namespace this container joins, if any. */
  constructor(
    dependencies: RuncNodeDependencies,
    sandbox: Sandbox,
    config: ContainerConfig,
    target: RunningContainer | undefined
  ) {
    this.config = config
    this.#dependencies = dependencies
    this.#bundle = new Bundle(dependencies.node, dependencies.layers, config.id)
    this.started = this.#start(sandbox, target)
    this.task = new ContainerTask(() => this.started.then(() => this.#process))
    this.ended = this.#awaitExitAndCleanUp(config.sight !== undefined)
  }

  /** The node-level PID of the container's first process, while it runs. */
  get pid(): number | undefined {
    return this.#process?.pid
  }

  get isRunning(): boolean {
    return this.#process !== undefined
  }

  async signal(name: string | undefined): Promise<void> {
    await this.task.withProcess(process =>
      process.signal(name === undefined ? this.#stopSignal : (signalNumber(name) ?? sigkill))
    )
    // runc must run to report the exit.
    if (name === 'SIGKILL') this.#dependencies.cgroups.freezer.continue(this.#bundle.name)
  }

  exec({ argv, tty, stdin }: RuncExecRequest): ContainerTask {
    const { node } = this.#dependencies
    return new ContainerTask(async ({ output, initialSize }) => {
      await this.started
      const terminal = tty ? await Promise.race([initialSize, sleep(sizeWaitMs, defaultTerminalSize)]) : undefined
      if (this.#spec === undefined || !this.isRunning) throw new Error(`container ${this.config.name} is not running`)
      const folder = `${this.#bundle.folder}-${++this.#execCount}`
      const consoleSize = terminal && { width: terminal.columns, height: terminal.rows }
      fs.mkdirSync(node.toHostPath(folder))
      try {
        fs.writeFileSync(
          node.toHostPath(`${folder}/process.json`),
          JSON.stringify({ ...execProcessOf(this.#spec, argv, tty), consoleSize })
        )
        const flags = ['--process', `${folder}/process.json`]
        const process = await RuncProcess.start(node, {
          folder,
          verb: 'exec',
          flags,
          container: this.#bundle.name,
          terminal
        })
        if (!stdin) process.endInput()
        if (output.destroyed) process.abort()
        output.once('close', () => process.abort())
        void process.pipe(output).then(exitCode => output.end({ exitCode }))
        return process
      } catch (error) {
        throw new Error(
          `failed to exec in container: failed to start exec: OCI runtime exec failed: ${(error as Error).message}`
        )
      } finally {
        fs.rmSync(node.toHostPath(folder), { recursive: true, force: true })
      }
    })
  }

  async setPaused(isPaused: boolean): Promise<void> {
    if (this.pid !== undefined)
      await this.#dependencies.cgroups.freezer.setContainerFrozen(this.#bundle.name, this.pid, isPaused)
  }

  resize(resources: ContainerResources): void {
    if (this.isRunning) this.#cgroup?.resize(resources)
  }

  /**
   * Returns the resource usage. The writable layer is measured in the background, so its size dates from an earlier
   * call.
   */
  usage(): ObservedUsage {
    if (this.#process === undefined || this.#cgroup === undefined) return { cpuCores: 0, memoryBytes: 0, isWhole: true }
    if (performance.now() - this.#rootUsage.measuredMs > measureIntervalMs) {
      this.#rootUsage.measuredMs = Number.POSITIVE_INFINITY
      const measured = measureDirectory(this.#bundle.upperDir).catch(() => this.#rootUsage.bytes)
      void measured.then(bytes => (this.#rootUsage = { bytes, measuredMs: performance.now() }))
    }
    return {
      cpuCores: 0,
      ...this.#cgroup.usage(this.#process.pid),
      isWhole: true,
      written: { rootBytes: this.#rootUsage.bytes, logBytes: 0 }
    }
  }

  async #start(sandbox: Sandbox, target: RunningContainer | undefined): Promise<ContainerStartResult> {
    const { config } = this
    await sandbox.ready
    const image = await this.#acquireImage(config.imageId)
    this.#cgroup = this.#dependencies.cgroups.create(this.#bundle.name, config.resources)
    const { spec, events } = await this.#buildSpec(sandbox, image, target).catch((error: Error) => {
      throw new ContainerConfigError(error.message)
    })
    this.#spec = spec.process
    this.#bundle.write(image.root, spec)
    const { uid, gid, additionalGids: groups = [gid] } = spec.process.user
    const imageWarnings = image.notes.map(message => ({ type: 'Warning', reason: 'ImageIncomplete', message }) as const)
    const result = {
      process: { uid, gid, groups, command: spec.process.args.join(' ') },
      events: [...events, ...this.#cgroup.events, ...imageWarnings]
    }
    try {
      this.#process = await RuncProcess.start(this.#dependencies.node, {
        folder: this.#bundle.folder,
        verb: 'run',
        // `--keep` preserves the cgroup after the exit, so that we can check for an OOM kill.
        flags: ['--no-new-keyring', ...(this.#cgroup.path === undefined ? [] : ['--keep'])],
        container: this.#bundle.name,
        mount: this.#bundle.mountCommand,
        terminal: config.tty === true ? defaultTerminalSize : undefined
      })
    } catch (error) {
      const reason = (error as Error).message.replace(/^runc run failed/, 'runc create failed')
      return {
        ...result,
        startError: `failed to create containerd task: failed to create shim task: OCI runtime create failed: ${reason}`
      }
    }
    if (config.stdin !== true) this.#process.endInput()
    return result
  }

  async #buildSpec(sandbox: Sandbox, { root, image }: AcquiredImage, target: RunningContainer | undefined) {
    const { config } = this
    const { ids, oomScoreMin, volumes } = this.#dependencies
    const stopSignal = config.stopSignal ?? (image.config.stopSignal || 'SIGTERM')
    this.#stopSignal = signalNumber(stopSignal) ?? fail(`failed to parse stop signal ${JSON.stringify(stopSignal)}`)
    const user = resolveUser(config.runAs, {
      user: image.config.user,
      passwd: readImageText(root, '/etc/passwd'),
      group: readImageText(root, '/etc/group')
    })
    if (typeof user === 'string') return fail(user)
    const volumeMounts = await volumes.prepareMounts(config, async id => (await this.#acquireImage(id)).root)
    const mounts = [
      ...sandbox.mounts(config.readOnlyRootFilesystem),
      ...volumeMounts,
      ...this.#bundle.terminationMounts(config)
    ]
    checkMountPoints(root, mounts)
    const name = config.sight?.container
    const targetPid = name === undefined ? undefined : (target?.pid ?? fail(`target container ${name} is not running`))
    const result = buildOciSpec({
      config,
      image: image.config,
      user,
      sandbox: sandbox.config,
      ids,
      namespaces: { ...sandbox.namespaces, ...(targetPid !== undefined && { pid: `/proc/${targetPid}/ns/pid` }) },
      imageVolumes: config.readOnlyRootFilesystem ? this.#bundle.imageVolumeMounts(root, image.config.volumes) : [],
      mounts,
      cgroupsPath: this.#cgroup?.path,
      oomScoreMin
    })
    return typeof result === 'string' ? fail(result) : result
  }

  async #acquireImage(imageId: string): Promise<AcquiredImage> {
    const used = await this.#dependencies.images.use(imageId)
    this.#images.push(used)
    this.#dependencies.images.pins.add(used.image.id, this.config.pod.uid)
    return used
  }

  async #awaitExitAndCleanUp(sharesProcesses: boolean): Promise<void> {
    const { output } = this.task
    await this.started.catch(() => undefined)
    const process = this.#process
    try {
      if (process === undefined) return
      if (sharesProcesses) this.#killLeftovers(process).catch(() => undefined)
      const exitCode = await process.pipe(output)
      this.#process = undefined
      this.#dependencies.cgroups.freezer.continue(this.#bundle.name)
      if (sharesProcesses) await this.#bundle.killProcesses()
      const isOom = exitCode !== 0 && this.#cgroup?.wasOomKilled() === true
      output.end({
        exitCode,
        ...(isOom && { reason: 'OOMKilled' }),
        terminationMessage: this.#bundle.terminationMessage()
      })
    } catch (error) {
      output.destroy(error as Error)
    } finally {
      await Promise.allSettled([
        this.#cgroup?.remove(),
        this.#dependencies.volumes.release(this.config),
        this.#bundle.remove()
      ])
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
      if (this.isRunning && !fs.existsSync(this.#dependencies.node.toHostPath(`/proc/${process.pid}`)))
        await this.#bundle.killProcesses()
    }
  }
}

function fail(message: string): never {
  throw new Error(message)
}

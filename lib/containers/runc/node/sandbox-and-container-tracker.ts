// Tracks the sandboxes, containers and exec commands of one node by their IDs.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { idMapping } from '../../../io/namespace/node/index.js'
import { hostNetworkName } from '../../../io/network/index.js'
import type { ContainerConfig, RuntimeEvent, SandboxConfig, SandboxReport } from '../../../kubernetes/kubelet/index.js'
import type { PortServices } from '../../../runtime/threads/index.js'
import { faultyVolumeName } from '../../faulty-volume/index.js'
import type { ImageStore } from '../../image-store/node/index.js'
import { PodNetwork } from '../../pod-network/node/index.js'
import { NodeCgroups } from '../cgroups/index.js'
import { type ContainerStartResult, hasKnownRaces, type RuncExecRequest } from '../index.js'
import { NodeVolumes } from '../volumes/index.js'
import { prepareLayersFolder } from './bundle.js'
import type { ContainerTask } from './container-process-handle.js'
import { NodeNamespaces } from './node-namespaces.js'
import { type RuncNodeDependencies, RunningContainer } from './running-container.js'
import { mountShmScript, nodeShmOf, Sandbox } from './sandbox.js'

const execsMax = 512

const rootInMemoryEvent: RuntimeEvent = {
  type: 'Normal',
  reason: 'RootInMemory',
  message:
    "Container writes outside volumes are kept in memory: the data directory's filesystem does not support overlays"
}
const runcOutdatedEvent: RuntimeEvent = {
  type: 'Warning',
  reason: 'RuncOutdated',
  message:
    'As root, a hostile pod can escape from this runc (CVE-2025-52881): install 1.2.8, 1.3.3 or later, or run kabuki as another user'
}

export class NodeRuntime {
  readonly dependencies: RuncNodeDependencies
  readonly version: string
  readonly #events: readonly RuntimeEvent[] // These events are reported for every pod.
  readonly #network: PodNetwork
  readonly #sandboxes = new Map<string, Sandbox>() // Keyed by pod UID.
  readonly #containers = new Map<string, RunningContainer>()
  readonly #execs = new Map<string, ContainerTask>()

  static async open(services: PortServices, machine: string, images: ImageStore): Promise<NodeRuntime> {
    const { dataDir } = services
    const node = await NodeNamespaces.open(path.join(dataDir, 'disks', machine, 'containers'))
    try {
      const [versionOutput, layers, cgroups] = await Promise.all([
        node.run(['runc', '--version']),
        prepareLayersFolder(node),
        NodeCgroups.open(node, machine),
        node.script(mountShmScript(nodeShmOf(node)))
      ])
      const [version, ids] = [/version (\S+)/.exec(versionOutput)?.[1] ?? 'unknown', idMapping()]
      images.pins.prune() // Removes the pins that earlier clusters left behind.
      const oomScoreMin = Number(fs.readFileSync('/proc/self/oom_score_adj', 'utf8'))
      const volumes = new NodeVolumes(node, { dataDir, machine }, volume =>
        services.directory.publish(faultyVolumeName, { ...volume, machine })
      )
      const dependencies = { node, layers: layers.folder, images, volumes, cgroups, ids, oomScoreMin }
      const events = [
        ...(layers.isInMemory ? [rootInMemoryEvent] : []),
        ...(ids.kind === 'root' && hasKnownRaces(version) ? [runcOutdatedEvent] : [])
      ]
      const network = new PodNetwork(services, node, () =>
        services.directory.publish(hostNetworkName, { machine, cgroup: cgroups.socketCgroup() })
      )
      return new NodeRuntime(dependencies, network, version, events)
    } catch (error) {
      node.close()
      throw error
    }
  }

  private constructor(
    dependencies: RuncNodeDependencies,
    network: PodNetwork,
    version: string,
    events: readonly RuntimeEvent[]
  ) {
    this.version = version
    this.#events = events
    this.dependencies = dependencies
    this.#network = network
  }

  get sandboxes(): readonly SandboxReport[] {
    return [...this.#sandboxes.values()].map(({ report }) => report)
  }

  async runSandbox(config: SandboxConfig): Promise<SandboxReport> {
    if (this.#sandboxes.get(config.pod.uid)?.isLost === true) await this.stopSandbox(config.pod.uid)
    const existing = this.#sandboxes.get(config.pod.uid)
    const sandbox =
      existing?.isStopped === false
        ? existing
        : new Sandbox(this.dependencies.node, this.#network, config, existing?.stop())
    this.#sandboxes.set(config.pod.uid, sandbox)
    try {
      const report = await sandbox.ready
      return { ...report, events: [...this.#events, ...(report.events ?? [])] }
    } catch (error) {
      await sandbox.stop()
      throw error
    }
  }

  async stopSandbox(uid: string): Promise<void> {
    const killed = this.#containersOf(uid).map(container => container.signal('SIGKILL').then(() => container.ended))
    await this.#sandboxes.get(uid)?.stop(Promise.all(killed))
  }

  async removeSandbox(uid: string): Promise<void> {
    const sandbox = this.#sandboxes.get(uid)
    await Promise.all([...this.#containersOf(uid).map(({ config }) => this.remove(config.id)), this.stopSandbox(uid)])
    if (this.#sandboxes.get(uid) !== sandbox) return // The sandbox was recreated in the meantime.
    this.#sandboxes.delete(uid)
    await this.dependencies.volumes.removePod(uid)
    this.dependencies.images.pins.removePod(uid)
  }

  start(config: ContainerConfig): Promise<ContainerStartResult> {
    const sandbox = this.#sandboxes.get(config.pod.uid)
    if (sandbox?.isStopped !== false) throw new Error(`the sandbox of pod ${config.pod.name} is not running`)
    const target = this.#containersOf(config.pod.uid).find(
      candidate => candidate.isRunning && candidate.config.name === config.sight?.container
    )
    const container = new RunningContainer(this.dependencies, sandbox, config, target)
    this.#containers.set(config.id, container)
    return container.started
  }

  async remove(id: string): Promise<void> {
    const container = this.#containers.get(id)
    container?.task.output.destroy()
    await container?.signal('SIGKILL')
    await container?.ended
    this.#containers.delete(id)
  }

  exec(command: RuncExecRequest): ContainerTask {
    if (this.#execs.size >= execsMax)
      throw new Error(`${execsMax} commands are already running in this node's containers`)
    const task = this.container(command.container).exec(command)
    this.#execs.set(command.id, task)
    task.output.once('close', () => this.#execs.delete(command.id))
    return task
  }

  container(id: string): RunningContainer {
    const container = this.#containers.get(id)
    if (container === undefined) throw new Error(`container ${id} not found`)
    return container
  }

  signal(id: string, name: string | undefined): Promise<void> | undefined {
    return this.#containers.get(id)?.signal(name) ?? this.#execs.get(id)?.withProcess(process => process.abort())
  }

  /** Returns the task of a container or exec command, or undefined if it no longer exists. */
  task(id: string): ContainerTask | undefined {
    return this.#containers.get(id)?.task ?? this.#execs.get(id)
  }

  #containersOf(uid: string): readonly RunningContainer[] {
    return [...this.#containers.values()].filter(({ config }) => config.pod.uid === uid)
  }
}

// Starts, pauses and removes the real containers of one machine. Each container is a child actor. Its latest report is
// retained after it exits, until the kubelet removes the container or its sandbox.

import type { ContainerConfig, ContainerReport } from '../../kubernetes/kubelet/index.js'
import {
  type Context,
  type DeferredReply,
  type HandlerReturn,
  machineOf,
  type Ref,
  type Rejection,
  reject
} from '../../runtime/actor/index.js'
import { type ContainerEvents, containerAddress, reportedConfig } from '../runtime/index.js'
import type { ContainerNotifications, RuncContainerArgs } from './container.js'
import { askRuncPort } from './kubelet-request-forwarding.js'
import { runcPort } from './protocol.js'

type SpawnContainer = (address: string, args: RuncContainerArgs) => void

const containersMax = 2_000

export class RuncContainers {
  readonly #ctx: Context<ContainerNotifications>
  readonly #machine: string
  readonly #spawn: SpawnContainer
  readonly #reportsByAddress = new Map<string, ContainerReport>()
  /** The `start` requests that still await a reply, by the container's address. */
  readonly #pendingStarts = new Map<string, DeferredReply<ContainerReport>>()

  constructor(ctx: Context<ContainerNotifications>, spawn: SpawnContainer) {
    this.#ctx = ctx
    this.#machine = machineOf(ctx.self)
    this.#spawn = spawn
  }

  get startingCount(): number {
    return this.#pendingStarts.size
  }

  list(): ContainerReport[] {
    return [...this.#reportsByAddress.values()]
  }

  /** Spawns a container's actor. The reply is deferred until the container starts, fails or is removed. */
  start(
    config: ContainerConfig,
    defer: () => DeferredReply<ContainerReport>
  ): DeferredReply<ContainerReport> | Rejection {
    const reports = this.#reportsByAddress
    const address = containerAddress(this.#machine, config.id)
    if (reports.has(address)) return reject('exists', `container ${config.id}`)
    if (reports.size >= containersMax) return reject('overloaded', `${containersMax} containers on ${this.#machine}`)
    reports.set(address, {
      config: reportedConfig(config),
      phase: 'running',
      startedAtMs: this.#ctx.clusterMs,
      notes: []
    })
    this.#spawn(address, { config, port: this.#ctx.port(runcPort), runtime: this.#ctx.self })
    const reply = defer()
    this.#pendingStarts.set(address, reply)
    return reply
  }

  setPaused(request: { readonly id: string; readonly isPaused: boolean }): HandlerReturn<void> {
    const address = containerAddress(this.#machine, request.id)
    const report = this.#reportsByAddress.get(address)
    if (report?.phase !== 'running') return undefined
    this.#reportsByAddress.set(address, { ...report, isPaused: request.isPaused })
    return askRuncPort(this.#ctx, 'setPaused', request)
  }

  /** Removes a container. If it is still starting, its `start` request fails with `rejection`. */
  remove(id: string, rejection = reject('failed', 'the container was removed')): void {
    const address = containerAddress(this.#machine, id)
    if (!this.#reportsByAddress.delete(address)) return
    this.#replyToStart(address, rejection)
    this.#ctx.stopActor(address, 'removed')
    this.#ctx.tell(this.#ctx.port(runcPort), 'remove', { id })
  }

  removeAllInPod(podUid: string): void {
    for (const { config } of this.list()) if (config.pod.uid === podUid) this.remove(config.id)
  }

  handleReport(report: ContainerReport): void {
    const address = containerAddress(this.#machine, report.config.id)
    if (this.#reportsByAddress.has(address)) this.#reportsByAddress.set(address, report)
    this.#replyToStart(address, report)
  }

  handleActorDeath(address: string, reason: string): void {
    const report = this.#reportsByAddress.get(address)
    if (report === undefined || report.phase === 'exited') return
    // The container's actor crashed, so it can neither end the process nor report the exit to the kubelet.
    const exited: ContainerReport = {
      ...report,
      phase: 'exited',
      exit: { atMs: this.#ctx.clusterMs, exitCode: 137, message: reason }
    }
    this.#ctx.tell(this.#ctx.port(runcPort), 'remove', { id: report.config.id })
    this.handleReport(exited)
    this.#ctx.tell(`${this.#machine}/kubelet` as Ref<ContainerEvents>, 'containerExited', exited)
  }

  #replyToStart(address: string, outcome: ContainerReport | Rejection): void {
    const reply = this.#pendingStarts.get(address)
    this.#pendingStarts.delete(address)
    if (reply !== undefined) this.#ctx.reply(reply, outcome)
  }
}

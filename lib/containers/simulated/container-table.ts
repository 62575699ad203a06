// The table of one machine's simulated containers. A container is a row, which starts, listens and exits on time,
// whatever happens to its kubelet and its runtime. It exits by itself only if it has an exit script.

import type { CpuSettings } from '../../kubernetes/container-environment/index.js'
import type { ContainerReport, MinimalContainerConfig } from '../../kubernetes/kubelet/index.js'
import { type Context, delay, type Flow, type FlowHandle, machineOf } from '../../runtime/actor/index.js'
import {
  type CallOffer,
  type CpuModelOptions,
  type CpuService,
  type FloodTarget,
  MachineCpu,
  type OfferedCalls,
  type OfferReply
} from '../cpu/index.js'
import { type ContainerService, reportedConfig, runtimeAddress } from '../runtime/index.js'

export interface SimulatedConfig extends MinimalContainerConfig {
  /** If this is set, the container models a server, which listens after this time and takes a moment to stop. */
  readonly listensInMs?: number | undefined
}

/** A container that the machine has from the start. It never exits by itself. */
export interface ExistingContainer extends ContainerReport {
  readonly cpu?: CpuSettings | undefined
}

export interface SimulatedShimProtocol extends ContainerService<SimulatedConfig>, CpuService, FloodTarget {
  /** Sends the container its stop signal. */
  stop(container: { readonly id: string }): void
  crash(container: { readonly id: string; readonly exitCode: number }): void
}

interface Row {
  report: ContainerReport
  isSignalled: boolean
  /** The waits for the end of its script and of its shutdown. */
  readonly exits: FlowHandle[]
  /** The code with which a paused container exits once it is resumed. */
  pendingExitCode: number | undefined
}

const shutdownMs = 200

export class ContainerTable {
  readonly cpu: MachineCpu
  readonly #ctx: Context<unknown>
  readonly #rows = new Map<string, Row>()

  constructor(ctx: Context<unknown>, cpu: CpuModelOptions, existing: readonly ExistingContainer[] = []) {
    this.#ctx = ctx
    this.cpu = new MachineCpu(ctx, cpu, facts => ctx.show(facts))
    for (const { cpu: settings, ...report } of existing) {
      this.#rows.set(report.config.id, { report, isSignalled: false, exits: [], pendingExitCode: undefined })
      if (settings !== undefined) this.cpu.add(report.config, settings)
    }
  }

  list(): ContainerReport[] {
    return [...this.#rows.values()].map(({ report }) => this.cpu.markIfCalled(report))
  }

  /** Returns what a connection to the container finds. A server stops listening at its stop signal. */
  stateOf(podUid: string | undefined, name: string): 'starting' | 'listening' | 'stopped' {
    const row = this.#runningRow(podUid, name)
    if (row === undefined || row.isSignalled) return 'stopped'
    return (row.report.listensAtMs ?? 0) > this.#ctx.clusterMs ? 'starting' : 'listening'
  }

  idOf(podUid: string | undefined, name: string): string | undefined {
    return this.#runningRow(podUid, name)?.report.config.id
  }

  #runningRow(podUid: string | undefined, name: string): Row | undefined {
    return this.#rows
      .values()
      .find(({ report: { config, phase } }) => config.pod.uid === podUid && config.name === name && phase === 'running')
  }

  offerCalls(offer: CallOffer, calls: OfferedCalls): OfferReply {
    const { podUid, containers, isPortLikely } = calls
    if (!isPortLikely) return 'other port'
    const isListening = containers.every(name => this.stateOf(podUid, name) === 'listening')
    const id = isListening ? this.idOf(podUid, containers[0] as string) : undefined
    return this.cpu.offer(id, offer, calls)
  }

  *start(config: SimulatedConfig): Flow<ContainerReport> {
    yield* this.cpu.runtime.awaitStart(
      config.cpu,
      !this.#rows.values().some(({ report }) => report.config.pod.uid === config.pod.uid)
    )
    const { id, script, crashCode, listensInMs } = config
    const atMs = this.#ctx.clusterMs
    const report: ContainerReport = {
      config: reportedConfig(config),
      phase: crashCode === undefined ? 'running' : 'exited',
      startedAtMs: atMs,
      notes: [],
      ...(listensInMs !== undefined && { listensAtMs: atMs + listensInMs }),
      ...(crashCode !== undefined && { exit: { atMs, exitCode: crashCode } })
    }
    const row: Row = { report, isSignalled: false, exits: [], pendingExitCode: undefined }
    this.#rows.set(id, row)
    if (crashCode === undefined) this.cpu.add(report.config, config.cpu)
    if (script !== undefined && crashCode === undefined)
      row.exits.push(this.#ctx.run(this.#exitAfter(row, script.afterMs, script.exitCode)))
    return report
  }

  stop(id: string): void {
    const row = this.#rows.get(id)
    if (row?.report.phase !== 'running' || row.isSignalled) return
    row.isSignalled = true
    if (row.report.listensAtMs === undefined) this.#exitUnlessPaused(row, 0)
    else row.exits.push(this.#ctx.run(this.#exitAfter(row, shutdownMs, 0)))
  }

  /** Ends the container at once, even if it is paused. */
  crash(id: string, exitCode: number): void {
    const row = this.#rows.get(id)
    if (row?.report.phase !== 'running') return
    row.report = { ...row.report, phase: 'exited', exit: { atMs: this.#ctx.clusterMs, exitCode } }
    this.#ctx.run(this.#reportExit(row.report))
  }

  setPaused(id: string, isPaused: boolean): void {
    const row = this.#rows.get(id)
    if (row === undefined) return
    row.report = { ...row.report, isPaused }
    this.cpu.change(id, { isPaused })
    if (row.pendingExitCode !== undefined) this.#exitUnlessPaused(row, row.pendingExitCode)
  }

  remove(id: string): void {
    for (const exit of this.#rows.get(id)?.exits ?? []) exit.cancel()
    this.#rows.delete(id)
    this.cpu.remove(id)
  }

  *#reportExit(report: ContainerReport): Flow<void> {
    yield* this.cpu.awaitExit(report.config)
    this.#ctx.tell(runtimeAddress(machineOf(this.#ctx.self)), 'containerExited', report)
  }

  *#exitAfter(row: Row, afterMs: number, exitCode: number): Flow<void> {
    yield* delay(afterMs)
    this.#exitUnlessPaused(row, exitCode)
  }

  #exitUnlessPaused(row: Row, exitCode: number): void {
    if (row.report.isPaused === true) row.pendingExitCode ??= exitCode
    else this.crash(row.report.config.id, exitCode)
  }
}

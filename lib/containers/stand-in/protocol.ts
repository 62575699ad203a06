// The messages and addresses of the `shim` and `container` actors.

import type { ContainerReport, ProcessVisibility, SignalName, VolumeFiles } from '../../kubernetes/kubelet/index.js'
import type { CpuService, FloodTarget } from '../cpu/index.js'
import {
  containerAddress as addressOf,
  type ContainerService,
  type RunningContainer,
  type VolumeService
} from '../runtime/index.js'
import type { VisibleProcess } from './visible-processes.js'

export type { ContainerEvents } from '../runtime/index.js'

/** The messages that a container's actor accepts. */
export interface ContainerProtocol extends RunningContainer {
  /** Replies once the container is running, or has exited during startup. */
  started(): ContainerReport
  setPaused(state: { readonly isPaused: boolean }): void
  /** Notifies the container that the files of these volumes have changed. */
  refresh(volumes: readonly VolumeFiles[]): void
}

/** A signal and the PID to send it to. */
export interface ProcessSignal {
  readonly pid: number
  readonly signal: SignalName
}

/** The messages that the shim of a machine's stand-ins accepts, at an address such as `worker-1/shim`. */
export interface ShimProtocol extends ContainerService, VolumeService, CpuService, FloodTarget {
  /** Sent by a container whose program says how much it computes. */
  programUses(container: { readonly id: string; readonly cores: number }): void
  /**
   * Lists the processes of other containers that a container can see. With `told`, it signals one of them and returns
   * only that process.
   */
  neighbours(request: {
    readonly config: ContainerReport['config']
    readonly sight: ProcessVisibility
    readonly told?: ProcessSignal
  }): readonly VisibleProcess[]
  /** Lets the thread of a paused module run again, so that it can handle a kill. */
  resumeThread(container: { readonly id: string }): void
  /** Sent by a container when it has exited. */
  exited(report: ContainerReport): void
}

export const signalNumbers: Readonly<Record<SignalName, number>> = {
  SIGHUP: 1,
  SIGINT: 2,
  SIGQUIT: 3,
  SIGKILL: 9,
  SIGUSR1: 10,
  SIGUSR2: 12,
  SIGTERM: 15,
  SIGWINCH: 28
}

/** An unknown signal is treated as SIGTERM. */
export const signalOf = (name: string): SignalName =>
  Object.hasOwn(signalNumbers, name) ? (name as SignalName) : 'SIGTERM'

export const containerAddress = addressOf<ContainerProtocol>

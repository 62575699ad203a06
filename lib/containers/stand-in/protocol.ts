// Protocol: the messages and addresses of the actors `containers` and `container`.

import type { ContainerReport, Sight, SignalName, VolumeFiles } from '../../kubernetes/kubelet/index.js'
import type { Ref } from '../../runtime/actor/index.js'
import { containerAddress as addressOf, type ContainerService, type RunningContainer, type VolumeService } from '../runtime/index.js'
import type { Neighbour } from './neighbours.js'

export type { ContainerEvents } from '../runtime/index.js'

/** What one container accepts. */
export interface ContainerProtocol extends RunningContainer {
  /** Answered once it runs, or has exited at once. */
  started(): ContainerReport
  setPaused(state: { readonly isPaused: boolean }): void
  /** Files of these volumes have changed. */
  refresh(volumes: readonly VolumeFiles[]): void
}

/** A signal to a process by its number. */
export interface Told {
  readonly pid: number
  readonly signal: SignalName
}

/** What the runtime of a machine accepts: `worker-1/containers`. */
export interface ContainersProtocol extends ContainerService, VolumeService {
  /** Processes of other containers that a container sees. `told`: only the one that is sent that signal. */
  neighbours(of: { readonly config: ContainerReport['config']; readonly sight: Sight; readonly told?: Told }): readonly Neighbour[]
  /** Lets the thread of a paused module run again, so that it can handle a kill. */
  resumeThread(container: { readonly id: string }): void
  /** From a container that is over. */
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

/** One that nothing here knows ends a program as SIGTERM does. */
export const signalOf = (name: string): SignalName => (Object.hasOwn(signalNumbers, name) ? (name as SignalName) : 'SIGTERM')

export const containerAddress = addressOf<ContainerProtocol>

export const containersThread = (machine: string): Ref<ContainersProtocol> => `${machine}/containers` as Ref<ContainersProtocol>

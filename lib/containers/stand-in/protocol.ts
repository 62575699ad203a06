// Protocol: the messages and addresses of the actors `containers` and `container`.

import type {
  ContainerConfig,
  ContainerReport,
  ContainerTalk,
  ExecCommand,
  ExecResult,
  LogKeeper,
  OpenedVolume,
  Sight,
  SignalName,
  TalkEnd,
  VolumeFiles,
  Work
} from '../../kubernetes/kubelet/index.js'
import type { Ref, Stream } from '../../runtime/actor/index.js'
import type { Neighbour } from './neighbours.js'

/** What one container accepts. */
export interface ContainerProtocol extends LogKeeper {
  /** Answered once it runs, or has exited at once. */
  started(): ContainerReport
  stop(how: { readonly signal: SignalName | undefined }): void // Undefined: the image's own stop signal.
  /** A fault has it exit at once. */
  crash(how: { readonly exitCode: number }): void
  exec(command: ExecCommand): ExecResult
  /** Its one item tells how the command ended. Whoever closes it ends the command. */
  converse(talk: ContainerTalk): Stream<TalkEnd>
  /** What it is seen to do, beyond being there. */
  work(): Work
  /** Of one in a thread of its own: files of these volumes have changed. */
  refresh(volumes: readonly VolumeFiles[]): void
}

/** A signal to a process by its number. */
export interface Told {
  readonly pid: number
  readonly signal: SignalName
}

/** What the runtime of a machine accepts: `worker-1/containers`. */
export interface ContainersProtocol {
  /** Starts a container. Refused `exists`, or `failed` with why. */
  start(config: ContainerConfig): ContainerReport
  list(): readonly ContainerReport[]
  /** Ends it, if it runs, and forgets it with its log. */
  remove(container: { readonly id: string }): void
  /** Processes of other containers that a container sees. `told`: only the one that is sent that signal. */
  neighbours(of: { readonly config: ContainerReport['config']; readonly sight: Sight; readonly told?: Told }): readonly Neighbour[]
  /** From a container that is over. */
  exited(report: ContainerReport): void
  /** Reads a volume that lasts from the node's disk, or makes it there. Refused with what is wrong. */
  openVolume(volume: VolumeFiles): OpenedVolume
  /** Sees to what a pod wants at a path of a volume that the node has. Refused with what is wrong. */
  provide(place: { readonly volume: VolumeFiles; readonly type: string; readonly mountAt?: string }): void
  /** How many bytes these volumes hold. */
  measure(volumes: { readonly names: readonly string[] }): Readonly<Record<string, number>>
  /** Removes a volume with all that is in it. */
  forget(volume: { readonly name: string }): void
  /** What these volumes come from has changed: every container sees their new files, all at once. */
  refresh(volumes: readonly VolumeFiles[]): void
}

/** What a kubelet must accept. */
export interface ContainerEvents {
  containerExited(report: ContainerReport): void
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

/** The address of a container: short, and unique as its id is. */
export const containerAddress = (machine: string, id: string): Ref<ContainerProtocol> =>
  `${machine}/container-${id.slice(id.indexOf('//') + 2).slice(0, 20)}` as Ref<ContainerProtocol>

export const containersThread = (machine: string): Ref<ContainersProtocol> => `${machine}/containers` as Ref<ContainersProtocol>

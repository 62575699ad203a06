// Starts and controls the program of a container whose image is a program on the host.

import type { ContainerConfig, SignalName, VolumeFiles } from '../../kubernetes/kubelet/index.js'
import { ask, type Context, type Flow, type Ref } from '../../runtime/actor/index.js'
import { type ProgramProtocol, type ProgramRun, programPort } from '../host-program/index.js'
import type { ContainerPorts } from './listening-ports.js'

/** The program's image, together with the resources that the node has prepared for it. */
export type PreparedProgram = Omit<ProgramRun, 'config'>

const startTimeoutMs = 20_000

export class HostProgram {
  readonly #ctx: Pick<Context<unknown>, 'tell'>
  readonly #port: Ref<ProgramProtocol>
  readonly #run: ProgramRun

  constructor(ctx: Pick<Context<unknown>, 'tell' | 'port'>, prepared: PreparedProgram, config: ContainerConfig) {
    this.#ctx = ctx
    this.#port = ctx.port(programPort)
    this.#run = { ...prepared, config }
  }

  /**
   * The I/O port that runs exec commands on the host. It is undefined unless the image trusts pods, and the commands
   * then run in the container's simulated shell.
   */
  get execPort(): Ref<ProgramProtocol> | undefined {
    return this.#run.program.trustPods ? this.#port : undefined
  }

  /** Starts the program. Returns undefined on success, or an error message. */
  *start(ports: ContainerPorts): Flow<string | undefined> {
    const started = yield* ask(this.#port, startTimeoutMs, 'run', this.#run)
    if (!started.ok) return started.error.detail
    ports.notes.push(...ignoredFieldNotes(this.#run.config), ...started.value.notes)
    for (const { port, at, transport } of started.value.moved) ports.recordMove(port, at, transport)
    return undefined
  }

  signal(name: SignalName): void {
    this.#ctx.tell(this.#port, 'signal', { name })
  }

  setPaused(isPaused: boolean): void {
    this.#ctx.tell(this.#port, 'setPaused', { isPaused })
  }

  refresh(volumes: readonly VolumeFiles[]): void {
    this.#ctx.tell(this.#port, 'refresh', volumes)
  }
}

/** Returns a note that lists the fields of the pod's spec that have no effect on a host program. */
function ignoredFieldNotes({
  name,
  cwd,
  runAs,
  limits = {},
  readOnlyRootFilesystem,
  stdin,
  mounts,
  volumes
}: ContainerConfig): readonly string[] {
  const isWritable = (volume: string): boolean =>
    volumes.some(candidate => candidate.name === volume && candidate.kept && candidate.filesystem !== 'cgroup2')
  const specified = {
    workingDir: cwd !== undefined,
    runAsUser: runAs.uid !== undefined,
    limits: Object.keys(limits).length > 0,
    readOnlyRootFilesystem,
    readOnly: mounts.some(({ readOnly, volume }) => readOnly === true && isWritable(volume)),
    stdin: stdin === true
  }
  const fields = Object.entries(specified).flatMap(([field, isSpecified]) => (isSpecified ? [field] : []))
  return fields.length === 0
    ? []
    : [`Container ${name} is a host program, so these fields have no effect: ${fields.join(', ')}`]
}

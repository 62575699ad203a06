// Starts and controls the program of a container whose image is a program on the host.

import type { ContainerConfig, SignalName, VolumeFiles } from '../../kubernetes/kubelet/index.js'
import { ask, type Context, type Flow, type Ref } from '../../runtime/actor/index.js'
import { type ProgramProtocol, type ProgramRun, programPort } from '../program/index.js'
import type { ContainerPorts } from './ports.js'

/** The program's image, together with the resources that the node has prepared for it. */
export type GivenProgram = Omit<ProgramRun, 'config'>

const startTimeoutMs = 20_000

export class HostProgram {
  readonly #ctx: Pick<Context<unknown>, 'tell'>
  readonly #port: Ref<ProgramProtocol>
  readonly #run: ProgramRun

  constructor(ctx: Pick<Context<unknown>, 'tell' | 'port'>, given: GivenProgram, config: ContainerConfig) {
    this.#ctx = ctx
    this.#port = ctx.port(programPort)
    this.#run = { ...given, config }
  }

  /** The port that runs exec commands on the host. If it is undefined, they run in the container's simulated shell. */
  get commands(): Ref<ProgramProtocol> | undefined {
    return this.#run.program.trustPods ? this.#port : undefined
  }

  /** Starts the program. Returns undefined on success, or an error message. */
  *start(ports: ContainerPorts): Flow<string | undefined> {
    const started = yield* ask(this.#port, startTimeoutMs, 'run', this.#run)
    if (!started.ok) return started.error.detail
    ports.notes.push(...unheld(this.#run.config), ...started.value.notes)
    for (const { port, at, transport } of started.value.moved) ports.movedTo(port, at, transport)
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
function unheld({ name, cwd, runAs, limits = {}, readOnlyRootFilesystem, stdin, mounts, volumes }: ContainerConfig): readonly string[] {
  const isWritten = (volume: string): boolean => volumes.some(one => one.name === volume && one.kept && one.filesystem !== 'cgroup2')
  const asked = {
    workingDir: cwd !== undefined,
    runAsUser: runAs.uid !== undefined,
    limits: Object.keys(limits).length > 0,
    readOnlyRootFilesystem,
    readOnly: mounts.some(({ readOnly, volume }) => readOnly === true && isWritten(volume)),
    stdin: stdin === true
  }
  const fields = Object.entries(asked).flatMap(([field, isAsked]) => (isAsked ? [field] : []))
  return fields.length === 0 ? [] : [`Container ${name} is a host program, so these fields have no effect: ${fields.join(', ')}`]
}

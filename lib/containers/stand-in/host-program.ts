// HostProgram: what a container does with a program of the host that is its image.

import type { ContainerConfig, SignalName, VolumeFiles } from '../../kubernetes/kubelet/index.js'
import { ask, type Context, type Flow, type Ref } from '../../runtime/actor/index.js'
import { type ProgramProtocol, type ProgramRun, programPort } from '../program/index.js'
import type { ContainerPorts } from './ports.js'

/** The image, and what the node has made ready for it. */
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

  /** Who runs commands on the host. Undefined: the container's simulated shell runs them. */
  get commands(): Ref<ProgramProtocol> | undefined {
    return this.#run.program.trustPods ? this.#port : undefined
  }

  /** Why it did not start; undefined: it runs. */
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

/** Says what the pod asks for in vain. */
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

// containers: what runs the containers of one machine, in a thread of its own: it starts them, knows them, and forgets them when
// told. It is to a kubelet what containerd is, and outlives it.

import { findModule, type ModuleImage, programScheme } from '../lib/containers/images/index.js'
import { modulePort } from '../lib/containers/module/index.js'
import { refusalToRun } from '../lib/containers/program/index.js'
import { reportedConfig } from '../lib/containers/runtime/index.js'
import { shellPort } from '../lib/containers/shell/index.js'
import {
  type ContainerEvents,
  type ContainerProtocol,
  type ContainersProtocol,
  containerAddress,
  type GivenProgram,
  neighboursOf,
  programFolders,
  shareWithProgram,
  shellVolume
} from '../lib/containers/stand-in/index.js'
import type { ContainerConfig, ContainerReport } from '../lib/kubernetes/kubelet/index.js'
import {
  type Actor,
  ask,
  type Context,
  type Flow,
  machineOf,
  type Outcome,
  passOn,
  type Ref,
  type Refusal,
  refuse
} from '../lib/runtime/actor/index.js'
import { container } from './container.js'
import type { Revisable, SupervisorProtocol } from './supervisor.js'

export interface ContainersArgs {
  readonly modules?: readonly ModuleImage[]
  /** Whom containers tell of their end. Default: `<machine>/kubelet`. */
  readonly kubelet?: string
  /** The DNS server starts with the first container, so that it has its records if the API fails before the first lookup. */
  readonly dns?: { readonly actor: string; readonly supervisor: Ref<SupervisorProtocol> }
}

interface ContainersState {
  args: ContainersArgs // Its images change while it runs.
  readonly known: Map<string, ContainerReport> // By address.
  readonly threads: Map<string, 'running' | 'paused'> // The containers that have their own thread, by address.
  readonly removed: Set<string> // Addresses that are to be gone when they die.
  readonly volumes: Map<string, Set<string>> // Names of those that go with their pod, by its uid.
}

const startTimeoutMs = 25_000
const pauseTimeoutMs = 4_000
const volumeTimeoutMs = 10_000
const containersMax = 2_000

export const containers: Actor<ContainersProtocol & Revisable<ContainersArgs>, ContainersArgs, ContainersState> = {
  name: 'containers',
  ports: container.ports as NonNullable<typeof container.ports>, // Its children run in its thread, and a thread loads ports for who is started in it.
  init(ctx, args) {
    if (args.dns !== undefined) ctx.tell(args.dns.supervisor, 'need', { address: args.dns.actor })
    return { args, known: new Map(), removed: new Set(), threads: new Map(), volumes: new Map() }
  },
  on: {
    start: (ctx, state, config) => start(ctx, state, config),
    revise(_ctx, state, args) {
      state.args = args
      return {}
    },
    list: (_ctx, { known }) => [...known.values()],
    setPaused: (ctx, state, { id, isPaused }) => setPaused(ctx, state, containerAddress(machineOf(ctx.self), id), isPaused),
    resumeThread: (ctx, state, { id }) => resumeThread(ctx, state, containerAddress(machineOf(ctx.self), id)),
    remove(ctx, state, { id }) {
      const address = containerAddress(machineOf(ctx.self), id)
      if (!state.known.delete(address)) return
      state.removed.add(address)
      ctx.stopActor(address, 'removed')
      resumeThread(ctx, state, address)
      forgetVolumes(ctx, state)
    },
    exited(ctx, state, report) {
      const address = containerAddress(machineOf(ctx.self), report.config.id)
      if (state.known.has(address)) state.known.set(address, report)
      resumeThread(ctx, state, address)
    },
    *openVolume(ctx, _state, volume) {
      const opened = yield* ask(ctx.port(shellPort), startTimeoutMs, 'openVolume', shellVolume(volume, false))
      return opened.ok ? opened.value : refuse(opened.error.code, opened.error.detail)
    },
    *provide(ctx, _state, { volume, ...wanted }) {
      const place = { volume: shellVolume(volume, false), path: volume.at ?? '/', ...wanted }
      const provided = yield* ask(ctx.port(shellPort), volumeTimeoutMs, 'provide', place)
      return provided.ok ? undefined : refuse(provided.error.code, provided.error.detail)
    },
    *readVolumeFile(ctx, _state, file) {
      const read = yield* ask(ctx.port(shellPort), volumeTimeoutMs, 'readVolumeFile', file)
      return read.ok ? read.value : null
    },
    *measure(ctx, _state, volumes) {
      const measured = yield* ask(ctx.port(shellPort), volumeTimeoutMs, 'measure', volumes)
      return measured.ok ? measured.value : refuse(measured.error.code, measured.error.detail)
    },
    neighbours(ctx, { known }, { config, sight, told }) {
      const all = neighboursOf([...known.values()], config, sight)
      if (told === undefined) return all
      const found = all.filter(({ pid, id }) => pid === told.pid && id !== '')
      for (const { id } of found) ctx.tell(containerAddress(machineOf(ctx.self), id), 'stop', { signal: told.signal })
      return found
    },
    forget: (ctx, _state, volume) => ctx.tell(ctx.port(shellPort), 'removeVolume', volume),
    *refresh(ctx, state, volumes) {
      for (const volume of volumes) {
        const made = yield* ask(ctx.port(shellPort), volumeTimeoutMs, 'volume', shellVolume(volume, true))
        if (!made.ok) return refuse(made.error.code, made.error.detail)
      }
      for (const [address, { config, phase }] of state.known) {
        const own = volumes.filter(({ name }) => name.startsWith(`${config.pod.uid}/`))
        if (phase === 'exited' || own.length === 0) continue
        ctx.tell(address as Ref<ContainerProtocol>, 'refresh', own)
      }
    }
  },
  down(ctx, state, actor, reason) {
    state.threads.delete(actor)
    const report = state.known.get(actor)
    if (state.removed.delete(actor) || report === undefined || report.phase === 'exited') return
    // It failed, or its thread did: nobody else tells of it.
    const exit = { atMs: ctx.clusterMs, exitCode: 137, reason: reason === 'memory' ? 'OOMKilled' : 'Error', message: reason }
    const over: ContainerReport = { ...report, phase: 'exited', exit }
    state.known.set(actor, over)
    ctx.tell(kubeletOf(ctx, state), 'containerExited', over)
  }
}

function* start(ctx: Context<ContainersProtocol>, state: ContainersState, config: ContainerConfig): Flow<ContainerReport | Refusal> {
  const machine = machineOf(ctx.self)
  const address = containerAddress(machine, config.id)
  if (state.known.has(address)) return refuse('exists', `container ${config.id}`)
  if (state.known.size >= containersMax) return refuse('overloaded', `${containersMax} containers on ${machine}`)
  const modules = state.args.modules ?? []
  const name = address.slice(machine.length + 1)
  const options = hasOwnThread(state, config) ? { thread: address } : undefined
  const args = { config, modules, containers: ctx.self, kubelet: kubeletOf(ctx, state), hasOwnThread: options !== undefined }
  state.known.set(address, { config: reportedConfig(config), startedAtMs: ctx.clusterMs, notes: [], phase: 'running' })
  noteVolumes(state, config)
  // Only this thread creates volumes on disk.
  for (const volume of options === undefined ? [] : config.volumes.filter(({ isOnPodDisk }) => isOnPodDisk))
    yield* ask(ctx.port(shellPort), volumeTimeoutMs, 'volume', shellVolume(volume, false))
  const astray = options === undefined ? yield* strayMount(ctx, config) : undefined
  const program =
    astray === undefined
      ? yield* programOf(ctx, config, modules)
      : `failed to prepare subPath for volumeMount "${astray}" of container "${config.name}"`
  if (typeof program === 'string') {
    state.known.delete(address)
    return refuse('unfit', program)
  }
  if (options !== undefined) state.threads.set(address, 'running')
  ctx.spawn(name, container, { ...args, program }, options)
  const started: Outcome<ContainerReport> = yield* ask(address, startTimeoutMs, 'started')
  if (!started.ok) {
    state.known.delete(address)
    state.removed.add(address)
    ctx.stopActor(address, 'did not start')
    return refuse('failed', started.error.detail)
  }
  if (state.known.get(address)?.phase === 'running') state.known.set(address, started.value)
  return started.value
}

/** A module's code can be frozen only with its whole thread, which includes the container's actor. */
function* setPaused(
  ctx: Context<ContainersProtocol>,
  state: ContainersState,
  address: Ref<ContainerProtocol>,
  isPaused: boolean
): Flow<Refusal | undefined> {
  const { known, threads } = state
  if (!isPaused) resumeThread(ctx, state, address)
  const report = known.get(address)
  if (report?.phase !== 'running' || threads.get(address) === 'paused') return undefined
  known.set(address, { ...report, isPaused })
  const told = yield* ask(address, pauseTimeoutMs, 'setPaused', { isPaused })
  if (!told.ok) return passOn(told.error)
  if (known.get(address)?.isPaused !== true || !threads.has(address)) return undefined
  threads.set(address, 'paused')
  const frozen = yield* ask(ctx.port(modulePort), pauseTimeoutMs, 'setThreadPaused', { address, isPaused: true })
  return frozen.ok ? undefined : passOn(frozen.error)
}

function resumeThread(ctx: Context<ContainersProtocol>, { threads }: ContainersState, address: string): void {
  if (threads.get(address) !== 'paused') return
  threads.set(address, 'running')
  ctx.tell(ctx.port(modulePort), 'setThreadPaused', { address, isPaused: false })
}

/** Undefined: its image is no program of the host. A text says why it cannot start. */
function* programOf(
  ctx: Context<ContainersProtocol>,
  config: ContainerConfig,
  modules: readonly ModuleImage[]
): Flow<GivenProgram | string | undefined> {
  const program = findModule(config.image, modules)?.program
  const isProgram = (image: string): boolean => findModule(image, modules)?.program !== undefined
  if (program === undefined && config.podImages?.some(isProgram) === true) yield* shareWithProgram(ctx.port(shellPort), config)
  // The kubelet learns of an image a moment before or after this actor does.
  if (program === undefined) return config.imageId.startsWith(programScheme) ? `image "${config.image}" is not on the node` : undefined
  const folders = refusalToRun(program, config) ?? (yield* programFolders(ctx.port(shellPort), config, program))
  return typeof folders === 'string' ? folders : { program, folders }
}

/** Sees to subPaths. The name of a volume whose own links lead out of it: only what containers write can hold such links. */
function* strayMount(ctx: Context<ContainersProtocol>, { mounts, volumes }: ContainerConfig): Flow<string | undefined> {
  for (const { volume, of, subPath } of mounts) {
    const files = volumes.find(one => one.name === volume && one.of === of && one.kept)
    if (files === undefined || subPath === undefined || subPath === files.at) continue
    const place = { volume: shellVolume(files, false), base: files.at ?? '/', subPath: subPath.slice(files.at?.length ?? 0) }
    const provided = yield* ask(ctx.port(shellPort), volumeTimeoutMs, 'provideSubPath', place)
    if (provided.ok && !provided.value) return files.of ?? volume
  }
  return undefined
}

/** A user's module is trusted, but may hang. */
function hasOwnThread({ args }: ContainersState, { image }: Pick<ContainerConfig, 'image'>): boolean {
  const own = findModule(image, args.modules ?? [])
  return own !== undefined && own.files === undefined && own.program === undefined
}

const kubeletOf = (ctx: Context<ContainersProtocol>, { args }: ContainersState): Ref<ContainerEvents> =>
  (args.kubelet ?? `${machineOf(ctx.self)}/kubelet`) as Ref<ContainerEvents>

// What pods share (claims, paths of the host) stays.
function noteVolumes({ volumes }: ContainersState, { pod, volumes: used }: ContainerConfig): void {
  const own = used.filter(({ name }) => name.startsWith(`${pod.uid}/`))
  if (own.length === 0) return
  const names = volumes.get(pod.uid) ?? new Set()
  for (const { name } of own) names.add(name)
  volumes.set(pod.uid, names)
}

/** A pod's volumes are unmounted with its last container. */
function forgetVolumes(ctx: Context<ContainersProtocol>, { known, volumes }: ContainersState): void {
  if (volumes.size === 0) return
  const pods = new Set([...known.values()].map(({ config }) => config.pod.uid))
  for (const [uid, names] of volumes) {
    if (pods.has(uid)) continue
    volumes.delete(uid)
    for (const name of names) ctx.tell(ctx.port(shellPort), 'removeVolume', { name })
  }
}

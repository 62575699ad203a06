// Ties the controllers to the controller manager's leader election, and publishes the manager's status.
//
// The controllers share the manager's informers and its connection to the API.
//
// While the manager holds the Lease, each controller starts when it is first needed (lazy-start.ts). Like upstream's
// process, the manager stops if it loses the Lease, and its supervisor restarts it.

import { type Context, Cpu, type CpuOptions, type Ref } from '../../runtime/actor/index.js'
import {
  ApiClient,
  type ApiRef,
  type ConnectionStatus,
  type ElectionTiming,
  LeaderElector,
  SharedInformers,
  type SharedInformersProtocol
} from '../client/index.js'
import { type CandidateStart, candidateOf, isHeldByOtherMember } from '../names/index.js'
import type { ControllerDefinition } from './controller-framework.js'
import { ControllerSupervisor } from './controller-supervisor.js'
import type { ControllerSelection } from './controllers-flag.js'
import { type EnabledControllers, findEnabledControllers } from './enabled-controllers.js'
import { startWhenNeeded } from './lazy-start.js'
import type { ControllerOptions } from './options.js'

export interface ControllerManagerConfig extends CandidateStart {
  /** Without this, work has no price. */
  readonly cpu?: CpuOptions | undefined
  readonly apiservers: readonly ApiRef[]
  readonly options?: Partial<ControllerOptions>
  /** If set, each controller runs in its own thread, which is named after the controller's address. */
  readonly controllerThreads?: 'each'
  /** The addresses of the controllers that an injected fault keeps stopped. The cluster's supervisor sets this. */
  readonly keptDown?: readonly string[]
  readonly election?: ElectionTiming
}

export interface ConnectionFollowerProtocol {
  connectionChanged(status: ConnectionStatus): void
}

type SpawnController = (
  address: string,
  args: { readonly name: string; readonly options: Partial<ControllerOptions>; readonly connection: ConnectionStatus },
  placement: { readonly thread: string } | undefined
) => void

export class LeaderElectedControllers {
  /** The manager and all its controllers are one component, as they are one process upstream. */
  readonly cpu: Cpu | undefined
  readonly informers: SharedInformers
  readonly #ctx: Context<unknown>
  readonly #selection: ControllerSelection
  readonly #enabled: EnabledControllers
  readonly #hasThreadPerController: boolean
  readonly #supervisor: ControllerSupervisor
  readonly #elector: LeaderElector
  /** The identity of the leader, if the leader runs in another kabuki process. */
  #remoteLeader: string | undefined
  #leadingSinceMs = 0

  constructor(
    ctx: Context<unknown>,
    config: ControllerManagerConfig,
    selection: ControllerSelection,
    spawn: SpawnController
  ) {
    const cpu = config.cpu && new Cpu(ctx, config.cpu)
    this.cpu = cpu
    // Upstream turns WatchListClient on in every release, so the first lists are of the latest state.
    const client = new ApiClient(ctx, {
      apiservers: config.apiservers,
      fieldManager: 'kube-controller-manager',
      timing: config.options?.client,
      spend: cpu && (workMs => cpu.spend(workMs)),
      onStatus: status => this.#shareConnection(status)
    })
    this.informers = new SharedInformers(ctx, client)
    const enabled = findEnabledControllers(selection.ok ? selection.selected : [], config.options)
    this.#ctx = ctx
    this.#selection = selection
    this.#enabled = enabled
    this.#hasThreadPerController = config.controllerThreads === 'each'
    this.#supervisor = new ControllerSupervisor(ctx, config.keptDown ?? [], {
      mayRun: definition => this.#mayRun(definition),
      spawn: (address, definition) => {
        const manager = ctx.self as string as Ref<SharedInformersProtocol>
        const options = { ...config.options, manager, leadingSinceMs: this.#leadingSinceMs }
        spawn(
          address,
          { name: definition.name, options, connection: client.connection.status },
          this.#hasThreadPerController ? { thread: address } : undefined
        )
        this.#publishStatus()
      }
    })
    this.#elector = new LeaderElector(ctx, client, {
      ...config.election,
      namespace: 'kube-system',
      name: 'kube-controller-manager',
      candidate: candidateOf(ctx.self, config),
      component: 'kube-controller-manager',
      onStartedLeading: isFailover => this.#handleStartedLeading(isFailover),
      onStoppedLeading: reason => ctx.stop(`leadership lost: ${reason}`),
      onNewLeader: leader => this.#handleObservedLeader(leader),
      onAwaitedHolder: () => this.#publishStatus()
    })
  }

  get identity(): string {
    return this.#elector.identity
  }

  get election(): Pick<LeaderElector, 'leading' | 'leaseName' | 'overdueMs'> {
    return this.#elector
  }

  get runningAddresses(): string[] {
    return this.#supervisor.runningAddresses
  }

  /** Joins the election, and starts the controllers that need no Lease. */
  start(): void {
    // An unknown name in `--controllers` is fatal, so that the user gets an error instead of waiting for the cluster.
    if (!this.#selection.ok) return this.#ctx.show({ leader: false, fatal: true, problem: this.#selection.problem })
    this.#ctx.show({ leader: false })
    this.#elector.start()
    for (const definition of this.#enabled.all)
      if (!this.#enabled.needsLease(definition)) this.#supervisor.start(definition)
  }

  stop(reason: string): void {
    this.#supervisor.stop(reason)
    this.#elector.stop()
  }

  addresses(): string[] {
    return this.#enabled.all.map(definition => this.#supervisor.addressOf(definition))
  }

  startIfLeading(address: string): void {
    const definition = this.#enabled.all.find(candidate => this.#supervisor.addressOf(candidate) === address)
    if (definition !== undefined && this.#elector.leading) this.#supervisor.start(definition)
  }

  setHeld(addresses: readonly string[], spared: readonly string[]): void {
    this.#supervisor.setHeld(addresses, spared)
    this.#publishStatus()
  }

  handleDeath(address: string, reason: string): void {
    this.#elector.handleDown(address)
    const definition = this.#supervisor.recordDeath(address)
    if (definition === undefined) return
    // A death notification from another thread may be about the previous manager's controller at the same address. Our
    // controller would then keep running untracked, even without the Lease, so we stop it.
    if (this.#hasThreadPerController) this.#ctx.stopActor(address, reason)
    this.#ctx.log('controller ended', { controller: definition.name, reason })
    this.#publishStatus()
    if (this.#mayRun(definition)) this.#ctx.run(this.#supervisor.restartAfterBackOff(definition))
  }

  #mayRun(definition: ControllerDefinition): boolean {
    return this.#elector.leading || !this.#enabled.needsLease(definition)
  }

  #shareConnection(status: ConnectionStatus): void {
    for (const address of this.runningAddresses)
      this.#ctx.tell(address as Ref<ConnectionFollowerProtocol>, 'connectionChanged', status)
  }

  #handleStartedLeading(isFailover: boolean): void {
    this.#ctx.log('started leading')
    this.#leadingSinceMs = this.#ctx.clusterMs
    this.#publishStatus()
    for (const definition of this.#enabled.all.filter(this.#enabled.needsLease))
      startWhenNeeded(definition, this.informers, isFailover, () => this.#supervisor.start(definition))
  }

  #handleObservedLeader(leader: string): void {
    const remoteLeader = isHeldByOtherMember(leader, this.#ctx.self) ? leader : undefined
    if (remoteLeader === this.#remoteLeader) return
    this.#remoteLeader = remoteLeader
    this.#publishStatus()
  }

  #publishStatus(): void {
    const down = this.#supervisor.downAddresses().join(' ')
    this.#ctx.show({
      leader: this.#elector.leading,
      ...(this.#elector.leading && {
        controllers: this.#supervisor.runningCount,
        leaseRevision: this.#elector.acquiredRevision
      }),
      ...(this.#elector.awaitedHolder !== '' && { waitsFor: this.#elector.awaitedHolder }),
      ...(down !== '' && { down }),
      ...(this.#remoteLeader && { holder: this.#remoteLeader })
    })
  }
}

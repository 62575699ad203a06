// The scheduler (kube-scheduler) assigns pods to nodes while it holds the Lease `kube-system/kube-scheduler`. A standby
// keeps its cache current, so that it can take over. Like upstream's process, the actor stops if it loses the Lease,
// and its supervisor restarts it.
//
// It talks to the API servers, to HTTP extenders, and to the plugin hosts that run users' plugins. Its logic is in
// lib/kubernetes/scheduler: scheduler.ts makes the decisions, and loop/scheduling-loop.ts executes them.

import { socketsPort } from '../lib/io/sockets/index.js'
import {
  ApiClient,
  type ApiRef,
  type CandidateProtocol,
  type ClientTiming,
  type CpuOwnerProtocol,
  Holds,
  LeaderElector
} from '../lib/kubernetes/client/index.js'
import { type GateConfig, gatesOf } from '../lib/kubernetes/feature-gates/index.js'
import { type CandidateStart, candidateOf } from '../lib/kubernetes/names/index.js'
import {
  createExtenders,
  type ElectionSettings,
  type PodInfo,
  parseSchedulerSettings,
  Scheduler,
  SchedulerInformers,
  type SchedulerSettings,
  SchedulingLoop,
  type SchedulingTimer,
  type UserPlugin
} from '../lib/kubernetes/scheduler/index.js'
import { type Actor, Cpu, type CpuOptions, type CpuProtocol } from '../lib/runtime/actor/index.js'
import { assert } from '../lib/runtime/std/index.js'
import type { GracefullyStoppable } from './supervisor.js'

export interface SchedulerArgs extends CandidateStart {
  readonly apiservers: readonly ApiRef[]
  readonly gates?: GateConfig
  /** Without this, work has no price. */
  readonly cpu?: CpuOptions | undefined
  readonly client?: Partial<ClientTiming> | undefined
  /** A valid KubeSchedulerConfiguration as plain data. The default has one profile with all plugins. */
  readonly configuration?: unknown
  /** The user's plugins. The plugin at index N runs in the actor `scheduler-plugin-N` of this machine. */
  readonly plugins?: readonly UserPlugin[]
  /** Overrides the configuration's election settings. Schedulers with different Leases lead at the same time. */
  readonly election?: ElectionSettings
}

export interface SchedulerProtocol extends CandidateProtocol, CpuProtocol, CpuOwnerProtocol, GracefullyStoppable {
  /** Returns the number of pending pods in each section of the scheduling queue. */
  queued(): Readonly<Record<string, number>>
}

interface SchedulerState {
  /** The pure core, which holds the cluster cache and the scheduling queue. */
  readonly core: Scheduler
  readonly loop: SchedulingLoop
  readonly elector: LeaderElector
  readonly informers: SchedulerInformers
  readonly cpu?: Cpu | undefined
}

const rateLimitDefault = { qps: 50, burst: 100 }

export const scheduler: Actor<SchedulerProtocol, SchedulerArgs, SchedulerState, SchedulingTimer> = {
  name: 'scheduler',
  ports: [socketsPort],
  init(ctx, args) {
    const settings = parseSettings(args)
    const { profiles, backOff } = settings
    const startsFromCache = !gatesOf(args.gates).has('WatchListClient')
    // A configured burst has no effect without a rate, so it brings back the one that the arguments may lift.
    const configuredLimit = { ...(settings.rateLimit.burst !== undefined && rateLimitDefault), ...settings.rateLimit }
    const cpu = args.cpu && new Cpu(ctx, args.cpu)
    const client = new ApiClient(ctx, {
      apiservers: args.apiservers,
      fieldManager: 'kube-scheduler',
      startsFromCache,
      spend: cpu && (workMs => cpu.spend(workMs)),
      timing: { ...rateLimitDefault, ...args.client, ...configuredLimit },
      throttling: { requests: new Holds(ctx, 'scheduler', 'requests') }
    })
    const hasExtenders = (pod: PodInfo): boolean => extenders.some(extender => extender.isInterested(pod))
    const core = new Scheduler({ random: ctx.random, profiles, backOff, hasExtenders, gates: gatesOf(args.gates) })
    const extenders = createExtenders(
      { ctx, client, core, seenRevisions: () => informers.seen },
      args.plugins ?? [],
      settings.extenders
    )
    const loop = new SchedulingLoop({
      ctx,
      client,
      core,
      cpu,
      extenders,
      schedulerNames: profiles.map(profile => profile.schedulerName)
    })
    const publishStatus = (): void => {
      const { leading, leader, awaitedHolder } = elector
      ctx.show({
        leader: leading,
        holder: leading ? ctx.self : leader,
        ...(leading && { leaseRevision: elector.acquiredRevision }),
        ...(awaitedHolder !== '' && { waitsFor: awaitedHolder })
      })
    }
    const elector: LeaderElector = new LeaderElector(ctx, client.withOwnRateLimit(), {
      name: 'kube-scheduler',
      ...settings.election,
      ...args.election,
      namespace: 'kube-system',
      candidate: candidateOf(ctx.self, args),
      component: profiles[0]?.schedulerName,
      onStartedLeading: publishStatus,
      onStoppedLeading: reason => ctx.stop(`leadership lost: ${reason}`),
      onNewLeader: publishStatus,
      onAwaitedHolder: publishStatus
    })
    const informers = new SchedulerInformers(ctx, client, core)
    ctx.show({ leader: false, holder: '' })
    elector.start()
    return { core, loop, elector, informers, cpu }
  },
  on: {
    cpuUsed: (ctx, { cpu }, { cores }) => cpu?.handleReport(ctx.from, cores),
    *spend(_ctx, { cpu }, { workMs }) {
      if (cpu !== undefined) yield* cpu.spend(workMs)
    },
    queued: (_ctx, { core }) => core.queue.counts(),
    identity: (_ctx, { elector }) => elector.identity,
    sigterm: (ctx, { elector }) => elector.resign(() => ctx.stop('it was stopped'))
  },
  down: (_ctx, { elector }, actor) => elector.handleDown(actor),
  // The timers only wake the actor. The scheduling happens in `settled`, which runs afterwards.
  timers: {
    again: () => undefined,
    due: (_ctx, { loop }) => loop.handleDueTimer()
  },
  // This runs after every batch of messages, including watch events, so the scheduler never has to poll.
  settled(_ctx, { loop, elector, informers }) {
    if (elector.leading && informers.synced) loop.schedulePendingPods()
  },
  // It is safe to release the Lease while bindings are in flight, because the API server binds a pod only once.
  stopping: (_ctx, { elector }) => elector.stop()
}

const defaultConfiguration = { apiVersion: 'kubescheduler.config.k8s.io/v1', kind: 'KubeSchedulerConfiguration' }

function parseSettings({ configuration = defaultConfiguration, plugins, gates }: SchedulerArgs): SchedulerSettings {
  const parsed = parseSchedulerSettings(configuration, plugins, gatesOf(gates))
  assert(parsed.ok, 'the configuration of the scheduler has faults', {
    faults: parsed.ok ? '' : parsed.errors.join('; ')
  })
  return parsed.settings
}

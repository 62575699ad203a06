// The controller-manager actor campaigns for the Lease `kube-system/kube-controller-manager` through the API servers.
// While it is the leader, it spawns a `controller` actor for each controller that is needed, and restarts any that die.
// It has one informer for each kind, to which they subscribe, and one connection, which they follow.
//
// Controllers run only while this manager holds the Lease. The exception is a cluster of several processes, where the
// controllers that set up a process's own network always run.
//
// By default the controllers run in the manager's thread. They then share the cached objects.
//
// The logic is in lib/kubernetes/controllers/leader-elected-controllers.ts.

import { cryptoPort } from '../lib/io/crypto/index.js'
import type { CandidateProtocol, CpuOwnerProtocol, SharedInformersProtocol } from '../lib/kubernetes/client/index.js'
import {
  type ControllerManagerConfig,
  LeaderElectedControllers,
  selectControllers
} from '../lib/kubernetes/controllers/index.js'
import type { Actor, CpuProtocol } from '../lib/runtime/actor/index.js'
import { controller } from './controller.js'
import type { GracefullyStoppable, NestedSupervisor } from './supervisor.js'

/**
 * These messages serve the controllers, fault injection, other candidates and the sharing of cores. All other work
 * reaches the controller manager through the Kubernetes API.
 */
export interface ControllerManagerProtocol
  extends CandidateProtocol,
    CpuProtocol,
    CpuOwnerProtocol,
    NestedSupervisor,
    SharedInformersProtocol,
    GracefullyStoppable {
  /** Returns the addresses of all enabled controllers, whether or not they are running. */
  controllers(): readonly string[]
  /** Starts a controller at once, so that a fault can target it. Does nothing unless this manager is the leader. */
  need(controller: { readonly address: string }): void
}

export interface ControllerManagerArgs extends ControllerManagerConfig {
  /** The controllers to run, in the syntax of `--controllers`. Defaults to all of them. */
  readonly controllers?: readonly string[]
}

/** Creates the definition of a manager that runs each controller as an actor with the definition `child`. */
export const controllerManagerOf = (
  child: typeof controller
): Actor<ControllerManagerProtocol, ControllerManagerArgs, LeaderElectedControllers> => ({
  name: 'controller-manager',
  // This actor declares the crypto port for its controllers. By default they run in this actor's thread, which loads
  // the declared ports when it starts this actor.
  ports: [cryptoPort],
  init(ctx, args) {
    const { apiservers } = args
    const selection = selectControllers(args.controllers ?? ['*'])
    const controllers = new LeaderElectedControllers(ctx, args, selection, (address, own, placement) =>
      ctx.spawn(address, child, { ...own, apiservers }, placement)
    )
    controllers.start()
    return controllers
  },
  on: {
    cpuUsed: (ctx, { cpu }, { cores }) => cpu?.handleReport(ctx.from, cores),
    *spend(_ctx, { cpu }, { workMs }) {
      if (cpu !== undefined) yield* cpu.spend(workMs)
    },
    controllers: (_ctx, controllers) => controllers.addresses(),
    subscribe: (ctx, { informers }, resource) => informers.subscribe(resource, ctx.stream()),
    identity: (_ctx, controllers) => controllers.identity,
    need: (_ctx, controllers, { address }) => controllers.startIfLeading(address),
    // kube-controller-manager 1.34 has no signal handler, so it exits without releasing its Lease.
    sigterm: ctx => ctx.stop('it was stopped'),
    keepDown(_ctx, controllers, { addresses, runningOn = [] }) {
      controllers.setHeld(addresses, runningOn)
      return {}
    }
  },
  down: (_ctx, controllers, address, reason) => controllers.handleDeath(address, reason),
  sink: (_ctx, { informers }, sink, event) => informers.handleSinkEvent(sink, event),
  stopping: (_ctx, controllers, reason) => controllers.stop(reason)
})

export const controllerManager = controllerManagerOf(controller)

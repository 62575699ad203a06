// prober: makes the calls of probes, as a client pod on a given node would. It runs only while probes are in use.
//
// Calls go through DNS and the node's own rules. The informers only supply the port, the pod of a command, and explanations.

import { clientSocketsPort } from '../lib/containers/pod-network/index.js'
import { socketsPort } from '../lib/io/sockets/index.js'
import { ApiClient, type ApiRef, Informer, resources } from '../lib/kubernetes/client/index.js'
import type { EndpointSlice, NetworkPolicy, Pod, Service } from '../lib/kubernetes/kinds/index.js'
import { serviceOf } from '../lib/kubernetes/proxy/index.js'
import {
  backendsOf,
  type ClientSockets,
  callService,
  commandTarget,
  failure,
  judgeCommand,
  type Probe,
  type ProbeAnswer,
  policyWarnings,
  portOf,
  probeTimeoutMs,
  type ServiceView,
  timedOut
} from '../lib/proof/probe/index.js'
import { type Actor, ask, type Context, type Flow, type Later, type Ref, refuse, sleep } from '../lib/runtime/actor/index.js'
import type { KubeletProtocol } from './kubelet.js'

export interface ProberProtocol {
  /** Returns whether calls can be made. With real pods, it first connects a client at that address to its node. */
  prepare(client: { readonly address?: string }): boolean
  callService(call: { readonly probe: Probe; readonly address: string }): ProbeAnswer
  /** `withoutKubelet` names the nodes whose kubelet is down or paused. */
  runCommand(call: { readonly probe: Probe; readonly withoutKubelet: readonly string[] }): ProbeAnswer
}

export interface ProberArgs {
  readonly apiservers: readonly ApiRef[]
  readonly nameServer: string
  readonly hasRealPods: boolean
}

interface ProberState {
  readonly args: ProberArgs
  readonly services: Informer<Service>
  readonly slices: Informer<EndpointSlice>
  readonly pods: Informer<Pod>
  readonly policies: Informer<NetworkPolicy>
}

const attachMs = 20_000

export const prober: Actor<ProberProtocol, ProberArgs, ProberState> = {
  name: 'prober',
  ports: [socketsPort, clientSocketsPort],
  init(ctx, args) {
    const client = new ApiClient(ctx, { apiservers: args.apiservers, fieldManager: 'kabuki-probe' })
    const informers = {
      services: new Informer<Service>(ctx, client, { resource: resources.services }),
      slices: new Informer<EndpointSlice>(ctx, client, { resource: resources.endpointSlices, indexers: { service: serviceOf } }),
      pods: new Informer<Pod>(ctx, client, { resource: resources.pods }),
      policies: new Informer<NetworkPolicy>(ctx, client, { resource: resources.networkPolicies })
    }
    for (const informer of Object.values(informers)) informer.start()
    return { args, ...informers }
  },
  on: {
    *prepare(ctx, { args, ...informers }, { address }) {
      if (args.hasRealPods && address !== undefined) {
        const attached = yield* ask(ctx.port(clientSocketsPort), attachMs, 'attach', { address })
        if (!attached.ok) return refuse('no client', attached.error.detail)
      }
      return Object.values(informers).every(({ synced }) => synced)
    },
    callService(ctx, { args, services, slices, pods, policies }, { probe, address }) {
      const key = `${probe.namespace}/${probe.name}`
      const view: ServiceView = { service: services.store.get(key), slices: slices.store.byIndex('service', key) }
      const found = portOf(probe, view)
      // A node with stale rules may still serve a Service that was deleted.
      const port = view.service === undefined ? (probe.port ?? found) : found
      if (typeof port === 'string') return failure(port)
      const backends = backendsOf(view.service ? [view.service] : [], [...pods.store.values()], args.hasRealPods, port)
      const warnings = policyWarnings([...policies.store.values()].some(({ metadata }) => metadata.namespace === probe.namespace))
      const sockets: ClientSockets = args.hasRealPods ? ctx.port(clientSocketsPort) : ctx.port(socketsPort)
      let awaited = 'answer from DNS'
      const onResolved = (): void => {
        awaited = 'answer'
      }
      const call = callService({ sockets, address, nameServer: args.nameServer, random: ctx.random, onResolved }, probe, port, view)
      return timed(ctx, probe, call, { port, backends, warnings }, () => awaited)
    },
    runCommand(ctx, { args, services, pods }, { probe, withoutKubelet }) {
      const { namespace, command: argv = [], timeoutMs = probeTimeoutMs } = probe
      const all = [...pods.store.values()]
      const target = commandTarget(probe, all, withoutKubelet)
      if (typeof target === 'string') return failure(target)
      const { node, warnings, ...container } = target
      function* run(): Flow<ProbeAnswer> {
        const kubelet = `${node}/kubelet` as Ref<KubeletProtocol>
        return judgeCommand(probe, yield* ask(kubelet, 2 * timeoutMs, 'exec', { namespace, ...container, argv, timeoutMs }))
      }
      // The command may call any Service.
      return timed(ctx, probe, run(), { node, warnings, backends: backendsOf([...services.store.values()], all, args.hasRealPods) })
    }
  }
}

/** Responds with the call's result and the `details`, at the probe's timeout at the latest. */
function timed(
  ctx: Context<ProberProtocol> & { defer(): Later<ProbeAnswer> },
  { timeoutMs = probeTimeoutMs }: Probe,
  call: Flow<ProbeAnswer>,
  details: Partial<ProbeAnswer>,
  awaited?: () => string
): Later<ProbeAnswer> {
  const later = ctx.defer()
  const beganMs = ctx.nowMs
  const respond = (answer: ProbeAnswer): void =>
    ctx.answer(later, { ...details, ...answer, warnings: [...(details.warnings ?? []), ...(answer.warnings ?? [])] })
  function* expire(): Flow<void> {
    yield* sleep('real', timeoutMs)
    calling.cancel()
    respond(timedOut(timeoutMs, awaited?.()))
  }
  function* complete(): Flow<void> {
    const answer = yield* call
    expiring.cancel()
    respond(answer.isAnswered ? { ...answer, tookMs: Math.min(timeoutMs, ctx.nowMs - beganMs) } : answer)
  }
  const expiring = ctx.run(expire())
  const calling = ctx.run(complete())
  return later
}

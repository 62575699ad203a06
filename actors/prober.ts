// The prober actor checks a user's application during faults. It calls a Service as a client pod on a given node would,
// or asks a kubelet to run a command in a pod. It runs only while probes are in use.
//
// Calls go through DNS and the node's own routing rules. The informers are used only to find the Service's port, to
// choose the pod for a command, and to explain results. The logic is in lib/chaos/probe.

import {
  backendsOf,
  type ClientSockets,
  callService,
  chooseCommandTarget,
  evaluateCommandResult,
  failedCall,
  type Probe,
  type ProbeCallResult,
  policyWarnings,
  probeTimeoutMs,
  resolveProbePort,
  type ServiceView,
  timedOutCall
} from '../lib/chaos/probe/index.js'
import { clientSocketsPort } from '../lib/containers/pod-network/index.js'
import { socketsPort } from '../lib/io/sockets/index.js'
import { ApiClient, type ApiRef, Informer, resources } from '../lib/kubernetes/client/index.js'
import type { EndpointSlice, NetworkPolicy, Pod, Service } from '../lib/kubernetes/kinds/index.js'
import { serviceOf } from '../lib/kubernetes/proxy/index.js'
import { type Actor, ask, type Context, type DeferredReply, type Flow, type Ref, reject, sleep } from '../lib/runtime/actor/index.js'
import type { KubeletProtocol } from './kubelet.js'

export interface ProberProtocol {
  /** Returns whether the prober is ready. With real pods, it first attaches a client at `address` to its node. */
  prepare(client: { readonly address?: string }): boolean
  callService(call: { readonly probe: Probe; readonly address: string }): ProbeCallResult
  /** `withoutKubelet` names the nodes whose kubelet is down or paused. */
  runCommand(call: { readonly probe: Probe; readonly withoutKubelet: readonly string[] }): ProbeCallResult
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

const attachTimeoutMs = 20_000

export const prober: Actor<ProberProtocol, ProberArgs, ProberState> = {
  name: 'prober',
  ports: [socketsPort, clientSocketsPort],
  init(ctx, args) {
    const client = new ApiClient(ctx, { apiservers: args.apiservers, fieldManager: 'kabuki-probe', skipsBackOff: true })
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
        const attached = yield* ask(ctx.port(clientSocketsPort), attachTimeoutMs, 'attach', { address })
        if (!attached.ok) return reject('no client', attached.error.detail)
      }
      return Object.values(informers).every(({ synced }) => synced)
    },
    callService(ctx, { args, services, slices, pods, policies }, { probe, address }) {
      const key = `${probe.namespace}/${probe.name}`
      const view: ServiceView = { service: services.store.get(key), slices: slices.store.byIndex('service', key) }
      const servicePort = resolveProbePort(probe, view)
      // A node with stale rules may still serve a Service that was deleted.
      const port = view.service === undefined ? (probe.port ?? servicePort) : servicePort
      if (typeof port === 'string') return failedCall(port)
      const backends = backendsOf(view.service ? [view.service] : [], [...pods.store.values()], args.hasRealPods, port)
      const warnings = policyWarnings([...policies.store.values()].some(({ metadata }) => metadata.namespace === probe.namespace))
      const sockets: ClientSockets = args.hasRealPods ? ctx.port(clientSocketsPort) : ctx.port(socketsPort)
      let awaited = 'answer from DNS'
      const onResolved = (): void => {
        awaited = 'answer'
      }
      const call = callService({ sockets, address, nameServer: args.nameServer, random: ctx.random, onResolved }, probe, port, view)
      return replyWithinTimeout(ctx, probe, call, { port, backends, warnings }, () => awaited)
    },
    runCommand(ctx, { args, services, pods }, { probe, withoutKubelet }) {
      const { namespace, command: argv = [], timeoutMs = probeTimeoutMs } = probe
      const allPods = [...pods.store.values()]
      const target = chooseCommandTarget(probe, allPods, withoutKubelet)
      if (typeof target === 'string') return failedCall(target)
      const { node, warnings, ...container } = target
      function* run(): Flow<ProbeCallResult> {
        const kubelet = `${node}/kubelet` as Ref<KubeletProtocol>
        return evaluateCommandResult(probe, yield* ask(kubelet, 2 * timeoutMs, 'exec', { namespace, ...container, argv, timeoutMs }))
      }
      // The command may call any Service.
      return replyWithinTimeout(ctx, probe, run(), {
        node,
        warnings,
        backends: backendsOf([...services.store.values()], allPods, args.hasRealPods)
      })
    }
  }
}

/** Runs `call`, and replies with its result and `details`. A call that exceeds the probe's timeout is cancelled. */
function replyWithinTimeout(
  ctx: Context<ProberProtocol> & { defer(): DeferredReply<ProbeCallResult> },
  { timeoutMs = probeTimeoutMs }: Probe,
  call: Flow<ProbeCallResult>,
  details: Partial<ProbeCallResult>,
  awaited?: () => string
): DeferredReply<ProbeCallResult> {
  const reply = ctx.defer()
  const startedAtMs = ctx.nowMs
  const respond = (result: ProbeCallResult): void =>
    ctx.reply(reply, { ...details, ...result, warnings: [...(details.warnings ?? []), ...(result.warnings ?? [])] })
  function* expire(): Flow<void> {
    yield* sleep('real', timeoutMs)
    callFlow.cancel()
    respond(timedOutCall(timeoutMs, awaited?.()))
  }
  function* complete(): Flow<void> {
    const result = yield* call
    timeoutFlow.cancel()
    respond(result.isAnswered ? { ...result, tookMs: Math.min(timeoutMs, ctx.nowMs - startedAtMs) } : result)
  }
  const timeoutFlow = ctx.run(expire())
  const callFlow = ctx.run(complete())
  return reply
}

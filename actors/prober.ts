// The prober actor checks a user's application during faults. It calls a Service as a pod on a given node would, or as
// a client outside the cluster would. It can also ask a kubelet to run a command in a pod. It runs only while probes
// are in use.
//
// Calls go through DNS and the node's own routing rules. The informers are used only to find the Service's port, to
// choose the pod for a command, and to explain results. The logic is in lib/tools/chaos/probe.

import { clientSocketsPort } from '../lib/containers/pod-network/index.js'
import type { RuntimeProtocol } from '../lib/containers/runtime/index.js'
import { probeClientByte, socketsPort } from '../lib/io/sockets/index.js'
import { ApiClient, type ApiRef, Informer, resources } from '../lib/kubernetes/client/index.js'
import type { EndpointSlice, NetworkPolicy, Pod, Service } from '../lib/kubernetes/kinds/index.js'
import { addressIn, nodeAddressIn } from '../lib/kubernetes/network/index.js'
import { serviceOf } from '../lib/kubernetes/proxy/index.js'
import {
  type Actor,
  ask,
  type Context,
  type DeferredReply,
  type Flow,
  type Ref,
  reject,
  sleep
} from '../lib/runtime/actor/index.js'
import {
  backendsOf,
  bypassedPolicyNotes,
  type ClientSockets,
  callService,
  chooseClientPod,
  chooseCommandTarget,
  evaluateCommandResult,
  failedCall,
  findEntry,
  type Probe,
  type ProbeCallResult,
  probeTimeoutMs,
  resolveProbePort,
  type ServiceView,
  timedOutCall
} from '../lib/tools/chaos/probe/index.js'
import type { KubeletProtocol } from './kubelet.js'

interface ServiceCall {
  readonly probe: Probe
  /** The address prefix of the calling node and its pods. */
  readonly podPrefix: string
  /** It lets the simulator tell where the call went. */
  readonly tag?: number
}

type Reply = DeferredReply<ProbeCallResult>

export interface ProberProtocol {
  /** Returns whether the prober is ready. With real pods, it first attaches a client to the node of this prefix. */
  prepare(client: { readonly podPrefix?: string }): boolean
  callService(call: ServiceCall): ProbeCallResult
  /** `withoutKubelet` names the nodes whose kubelet is down or paused. */
  runCommand(call: { readonly probe: Probe; readonly withoutKubelet: readonly string[] }): ProbeCallResult
}

export interface ProberArgs {
  readonly apiservers: readonly ApiRef[]
  readonly nameServer: string
  readonly runtime: 'stand-in' | 'runc' | 'simulated'
  readonly ingressAddress: string | undefined
}

interface ProberState {
  readonly args: ProberArgs
  readonly services: Informer<Service>
  readonly slices: Informer<EndpointSlice>
  readonly pods: Informer<Pod>
  readonly policies: Informer<NetworkPolicy>
}

const attachTimeoutMs = 20_000
const listTimeoutMs = 5_000
const listPollMs = 5

const clientAddressIn = (podPrefix: string): string => addressIn(podPrefix, probeClientByte)

export const prober: Actor<ProberProtocol, ProberArgs, ProberState> = {
  name: 'prober',
  keepsRealTime: true,
  ports: [socketsPort, clientSocketsPort],
  init(ctx, args) {
    const client = new ApiClient(ctx, {
      apiservers: args.apiservers,
      fieldManager: 'kabuki-probe',
      failsOver: true,
      skipsBackOff: true
    })
    const informers = {
      services: new Informer<Service>(ctx, client, { resource: resources.services }),
      slices: new Informer<EndpointSlice>(ctx, client, {
        resource: resources.endpointSlices,
        indexers: { service: serviceOf }
      }),
      pods: new Informer<Pod>(ctx, client, { resource: resources.pods }),
      policies: new Informer<NetworkPolicy>(ctx, client, { resource: resources.networkPolicies })
    }
    for (const informer of neededInformers({ args, ...informers })) informer.start()
    return { args, ...informers }
  },
  on: {
    *prepare(ctx, state, { podPrefix }) {
      if (state.args.runtime === 'runc' && podPrefix !== undefined) {
        const attached = yield* ask(ctx.port(clientSocketsPort), attachTimeoutMs, 'attach', {
          address: clientAddressIn(podPrefix)
        })
        if (!attached.ok) return reject('no client', attached.error.detail)
      }
      return neededInformers(state).every(({ synced }) => synced)
    },
    callService(ctx, state, call) {
      if (call.probe.from === undefined) return startCall(ctx, ctx.defer(), state, call)
      const reply = ctx.defer()
      ctx.run(callFromPod(ctx, reply, state, call))
      return reply
    },
    runCommand(ctx, { args, services, pods }, { probe, withoutKubelet }) {
      const { namespace, command: argv = [], timeoutMs = probeTimeoutMs } = probe
      const allPods = [...pods.store.values()]
      const target = chooseCommandTarget(probe, allPods, withoutKubelet)
      if (typeof target === 'string') return failedCall(target)
      const { node, doubts, ...container } = target
      function* run(): Flow<ProbeCallResult> {
        const kubelet = `${node}/kubelet` as Ref<KubeletProtocol>
        return evaluateCommandResult(
          probe,
          yield* ask(kubelet, 2 * timeoutMs, 'exec', { namespace, ...container, argv, timeoutMs })
        )
      }
      // The command may call any Service.
      return replyWithinTimeout(ctx, ctx.defer(), probe, run(), {
        node,
        doubts,
        backends: backendsOf([...services.store.values()], allPods, args.runtime === 'runc')
      })
    }
  }
}

/** `pod` is the client, if the probe names one. */
function startCall(
  ctx: Context<ProberProtocol>,
  reply: Reply,
  state: ProberState,
  { probe, podPrefix, tag }: ServiceCall,
  pod?: Pod
): Reply {
  const { args, services, slices, pods, policies } = state
  const fail = (why: string): Reply => {
    ctx.reply(reply, failedCall(why))
    return reply
  }
  const key = `${probe.namespace}/${probe.name}`
  const view: ServiceView = { service: services.store.get(key), slices: slices.store.byIndex('service', key) }
  const servicePort = resolveProbePort(probe, view)
  // A node with stale rules may still serve a Service that was deleted, and an Ingress may name one that does not
  // exist.
  const port = view.service === undefined ? (probe.port ?? servicePort) : servicePort
  if (typeof port === 'string') return fail(port)
  const nodeAddress = nodeAddressIn(podPrefix)
  const entry =
    probe.via && findEntry(probe.via, view.service, port, { ingress: args.ingressAddress, node: nodeAddress })
  if (typeof entry === 'string') return fail(entry)
  const hasRealPods = args.runtime === 'runc'
  const allPods = args.runtime === 'simulated' ? [] : [...pods.store.values()]
  const backends = backendsOf(view.service ? [view.service] : [], allPods, hasRealPods, port)
  const hasPolicies = [...policies.store.values()].some(({ metadata }) => metadata.namespace === probe.namespace)
  const isOutside = entry !== undefined
  const hasOwnNamespace = hasRealPods && !isOutside && pod?.spec.hostNetwork !== true
  const sockets: ClientSockets = hasOwnNamespace ? ctx.port(clientSocketsPort) : ctx.port(socketsPort)
  const address = isOutside ? undefined : (pod?.status?.podIP ?? clientAddressIn(podPrefix))
  let step: 'lookup' | 'connection' = 'lookup'
  const onResolved = (): void => {
    step = 'connection'
  }
  const client = { sockets, address, pod, nameServer: args.nameServer, random: ctx.random, tag, onResolved }
  return replyWithinTimeout(
    ctx,
    reply,
    probe,
    callService(client, probe, { view, port, entry }),
    { port, backends, ...(hasPolicies && bypassedPolicyNotes(probe)) },
    () => step
  )
}

function* callFromPod(ctx: Context<ProberProtocol>, reply: Reply, state: ProberState, call: ServiceCall): Flow<void> {
  const { args, pods } = state
  const { from = call.probe, node } = call.probe
  pods.start()
  for (let waitedMs = 0; !pods.synced && waitedMs < listTimeoutMs; waitedMs += listPollMs)
    yield* sleep('monotonic', listPollMs)
  const pod = chooseClientPod({ ...from, ...(node && { node }) }, [...pods.store.values()])
  if (typeof pod === 'string') return ctx.reply(reply, failedCall(pod))
  const problem = args.runtime === 'runc' && pod.spec.hostNetwork !== true ? yield* enterNetworkOf(ctx, pod) : undefined
  if (problem === undefined) startCall(ctx, reply, state, call, pod)
  else ctx.reply(reply, failedCall(problem))
}

/** Starts a client in the network namespace of a real pod. Returns an error message if that fails. */
function* enterNetworkOf(ctx: Context<ProberProtocol>, { metadata, spec, status }: Pod): Flow<string | undefined> {
  const sandboxes = yield* ask(`${spec.nodeName}/runc` as Ref<RuntimeProtocol>, listTimeoutMs, 'listSandboxes')
  const namespacePath = sandboxes.ok
    ? sandboxes.value.find(({ pod }) => pod.uid === metadata.uid)?.networkNamespace
    : undefined
  if (namespacePath === undefined) return `the client pod ${metadata.name} has no network`
  const attached = yield* ask(ctx.port(clientSocketsPort), listTimeoutMs, 'attach', {
    address: status?.podIP ?? '',
    namespacePath
  })
  return attached.ok
    ? undefined
    : `the network of the client pod ${metadata.name} cannot be entered: ${attached.error.detail}`
}

/** Pods are needed only to run commands, to warn about stand-ins, and once a probe calls from one. */
const neededInformers = ({ args, services, slices, pods, policies }: ProberState) =>
  args.runtime === 'simulated' ? [services, slices, policies] : [services, slices, pods, policies]

/** Runs `call`, and replies with its result and `details`. A call that exceeds the probe's timeout is cancelled. */
function replyWithinTimeout(
  ctx: Context<ProberProtocol>,
  reply: Reply,
  { timeoutMs = probeTimeoutMs }: Probe,
  call: Flow<ProbeCallResult>,
  details: Partial<ProbeCallResult>,
  failedAt?: () => 'lookup' | 'connection'
): Reply {
  const startedAtMs = ctx.nowMs
  const respond = (result: ProbeCallResult): void => ctx.reply(reply, { ...details, ...result })
  function* expire(): Flow<void> {
    yield* sleep('monotonic', timeoutMs)
    callFlow.cancel()
    const step = failedAt?.()
    respond({
      ...timedOutCall(timeoutMs, step === 'lookup' ? 'answer from DNS' : 'answer'),
      ...(step && { failedAt: step })
    })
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

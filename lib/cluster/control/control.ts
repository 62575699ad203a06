// Dispatches the requests that arrive on a cluster's control socket.

import type { Probe } from '../../chaos/probe/index.js'
import type { Wanted } from '../../faults/index.js'
import type { ControlRequest } from '../../io/control/node/index.js'
import type { OwnRequest } from '../../kubernetes/apiserver/index.js'
import { scaleMax } from '../../runtime/threads/index.js'
import { clusterPid } from '../namespaces/index.js'
import type { Objects } from '../objects/objects.js'
import type { ClientName } from '../pki/pki.js'
import type { ClockParams } from './advance.js'
import type { NewController } from './controllers.js'
import type { DrainParams } from './drain.js'
import type { Experiments } from './experiments.js'
import type { ProbedCluster } from './first-write.js'
import type { FollowParams, SkipParams } from './followers.js'
import type { HistoryOptions, Whose } from './history.js'
import type { NamedProgram } from './images.js'
import type { JoinParams } from './join.js'
import type { NodeOptions } from './nodes.js'
import { openPage } from './page.js'
import { type PastParams, pastOf } from './past.js'
import { type Remembered, type ResetOptions, type ResettableCluster, remember, reset } from './reset.js'
import { explainRoute } from './route.js'
import { routesOf } from './routes.js'
import type { SettleParams, SettlingCluster } from './settle.js'
import { type StatusSource, statusOf } from './status.js'
import { changeMembers, type MembersParams, type ReplaceParams, replaceMembers } from './store-members.js'
import { freshSnapshot, type SnapshotPartParams, snapshotPart } from './store-snapshot.js'

export interface ControlledCluster extends StatusSource, ProbedCluster, SettlingCluster, ResettableCluster {
  plan: ResettableCluster['plan']
  readonly ended: Promise<void>
  remembered: Remembered | undefined
  experiments: Experiments | undefined
  objects(): Promise<Objects>
  certify(client?: ClientName): Promise<object>
  programToken(client: ClientName): string
  stop(): Promise<void>
}

export const clusterStops = 'the cluster is being stopped'

export async function answerControl(cluster: ControlledCluster, { method, params }: ControlRequest): Promise<unknown> {
  switch (method) {
    case 'ping':
      return { pid: clusterPid(), id: cluster.id }
    case 'status':
      if (cluster.isStopping) throw new Error(clusterStops)
      return statusOf(cluster)
    case 'chaos':
      if (cluster.isStopping) throw new Error(clusterStops)
      return (await cluster.faults()).inject(params)
    case 'faults':
      return (await cluster.faults()).list()
    case 'experiment':
    case 'startExperiment':
    case 'stopExperiment':
      return answerAboutExperiments(cluster, method, params)
    case 'targets':
      return (await cluster.faults()).topology({ pods: false, ...(params as Partial<Wanted>) })
    case 'objects':
      return (await cluster.objects()).answer(params as OwnRequest)
    case 'page':
      return openPage(cluster)
    case 'deeds':
      return cluster.actions.all()
    case 'remember':
      cluster.remembered = await remember(cluster)
      return {}
    case 'reset':
      await cluster.membership?.refuseUnlessAlone('`reset` cannot undo the in-memory state of other members')
      if (cluster.remembered === undefined) throw new Error('there is no remembered state to reset to')
      return { revision: await reset(cluster, cluster.remembered, params as ResetOptions) }
    case 'settle':
      await cluster.membership?.refuseUnlessAlone('`settled` cannot see the pending work of other members')
      return (await import('./settle.js')).settle(cluster, params as SettleParams)
    case 'certify':
      return cluster.certify((params as { readonly client?: ClientName } | undefined)?.client)
    case 'past':
      return pastOf(cluster, cluster.remembered, params as PastParams)
    case 'history':
      return cluster.history.read(params as HistoryOptions)
    case 'leaseWriters':
      return cluster.history.leaseWriters()
    case 'open':
      return cluster.history.open(params as Whose)
    case 'probe':
      return (await import('./probe.js')).probeService(cluster, params as Probe)
    case 'emptyWrite': // The `--wait` of earlier releases calls this, and ignores the response.
    case 'firstWrite':
      return (await import('./first-write.js')).firstWriteAfter(cluster, params as { readonly id?: string })
    case 'ready':
      return whenReady(cluster)
    case 'down':
      setImmediate(() => void cluster.stop())
      return { pid: clusterPid(), faults: cluster.faultsIfAny?.injector.inForce ?? [] }
    default:
      return answerAboutMachines(cluster, method, params)
  }
}

async function whenReady(cluster: ControlledCluster): Promise<unknown> {
  await cluster.ready()
  return {
    pid: clusterPid(),
    member: cluster.member,
    kubernetesVersion: cluster.shape.kubernetesVersion,
    api: cluster.apiUrl,
    advertised: cluster.advertisedUrl,
    page: cluster.pageUrl,
    kubeconfig: cluster.kubeconfig,
    etcd: cluster.etcdUrls
  }
}

/** The experiment code is loaded when the first experiment starts. */
async function answerAboutExperiments(cluster: ControlledCluster, method: string, params: unknown): Promise<unknown> {
  if (method === 'startExperiment') {
    const { Experiments } = await import('./experiments.js')
    cluster.experiments ??= new Experiments(cluster, (method, params) => answerControl(cluster, { method, params }))
    cluster.experiments.start(params)
  } else if (method === 'stopExperiment') cluster.experiments?.stop()
  return { progress: cluster.experiments?.progress }
}

/** Handles the requests about the clock, nodes, images, users' controllers and programs, and the store's members. */
function answerAboutMachines(cluster: ControlledCluster, method: string, params: unknown): unknown {
  switch (method) {
    case 'clock':
    case 'follow':
    case 'skipIdle':
      return answerAboutClock(cluster, method, params)
    case 'members':
      return changeMembers(cluster, params as MembersParams)
    case 'replaceMembers':
      return replaceMembers(cluster, params as ReplaceParams)
    case 'addNode':
      return cluster.inTurn(async () => (await import('./nodes.js')).addNode(cluster, params as NodeOptions))
    case 'removeNode':
      return cluster.inTurn(async () => (await import('./nodes.js')).removeNode(cluster, params as { readonly name: string }))
    case 'drainNode':
      return cluster.inTurn(async () => (await import('./drain.js')).drainNode(cluster, params as DrainParams))
    case 'joinCommand':
      return cluster.inTurn(async () => (await import('./join.js')).joinCommand(cluster, params as JoinParams))
    case 'route':
      return explainRoute(cluster, params as { readonly target: string })
    case 'routes':
      return routesOf(cluster, params as { readonly machine?: string })
    case 'addProgram':
      return cluster.inTurn(async () => (await import('./images.js')).addProgram(cluster, params as NamedProgram))
    case 'removeProgram':
      return cluster.inTurn(async () => (await import('./images.js')).removeProgram(cluster, params as { readonly name: string }))
    case 'programs':
      return cluster.inTurn(async () => (await import('./images.js')).listPrograms(cluster))
    case 'addController':
      return cluster.inTurn(async () => (await import('./controllers.js')).addController(cluster, params as NewController))
    case 'removeController':
      return cluster.inTurn(async () => (await import('./controllers.js')).removeController(cluster, params as { readonly name: string }))
    case 'programToken':
      return cluster.programToken(params as ClientName)
    case 'memberKeys':
    case 'listMembers':
    case 'removeMember':
      return answerAboutMembers(cluster, method, params)
    case 'freshSnapshot':
      return freshSnapshot(cluster)
    case 'snapshotPart':
      return snapshotPart(cluster, params as SnapshotPartParams)
    default:
      throw new Error(`this version of kabuki does not support ${JSON.stringify(method)}`)
  }
}

async function answerAboutMembers(cluster: ControlledCluster, method: string, params: unknown): Promise<unknown> {
  const { membershipOf, removeMember } = await import('./members.js')
  if (method === 'removeMember') return removeMember(cluster, params as { readonly number: number })
  return method === 'memberKeys' ? membershipOf(cluster).handOver() : membershipOf(cluster).list()
}

/** The code for programs that follow the clock is loaded for the first program. */
async function answerAboutClock(cluster: ControlledCluster, method: string, params: unknown): Promise<unknown> {
  if (method === 'clock') return moveClock(cluster, params as ClockParams)
  const { Followers } = await import('./followers.js')
  cluster.followers ??= new Followers(cluster)
  if (method === 'follow') return cluster.followers.answer(params as FollowParams)
  await cluster.beforeClockMoves()
  return cluster.followers.skip(params as SkipParams)
}

async function moveClock(cluster: ControlledCluster, { advanceMs, stepMs, scale }: ClockParams): Promise<unknown> {
  const { runtime, followers } = cluster
  if ((scale ?? 1) !== 1 && followers?.areAny)
    throw new Error('a program follows the clock, so its speed cannot change: advance it instead')
  if (scale !== undefined && !(scale > 0 && scale <= scaleMax)) throw new Error(`the scale must be above 0 and at most ${scaleMax}`)
  if (stepMs !== undefined && !(stepMs > 0)) throw new Error('the clock step must be greater than 0')
  if ((scale ?? 1) !== 1 || (advanceMs ?? 0) > 0) await cluster.beforeClockMoves()
  if (scale !== undefined) await runtime.setClockScale(scale)
  if (advanceMs !== undefined && advanceMs > 0 && followers?.areAny) await followers.skip({ ms: advanceMs, stepMsMax: stepMs ?? 1_000 })
  else if (advanceMs !== undefined) await runtime.advanceClock(advanceMs, stepMs)
  cluster.keepFacts()
  return { clusterTime: new Date(runtime.clock.nowMs()).toISOString(), timeScale: runtime.clock.scale }
}

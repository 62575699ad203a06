// Dispatches the requests that arrive on a cluster's control socket.

import type { TopologyQuery } from '../../../faults/index.js'
import type { ControlRequest } from '../../../io/control/node/index.js'
import type { KabukiApiRequest } from '../../../kubernetes/apiserver/index.js'
import type { NewController } from '../../../kubernetes/topology/index.js'
import { listPools, type NodeRequest } from '../../../kubernetes/topology/index.js'
import type { Question } from '../../../observability/history/why/index.js'
import type { StoreOperation } from '../../../store/operations/index.js'
import type { ClientBatch } from '../../../tools/chaos/clients/index.js'
import type { ContainerCommand, ContainerImage } from '../../../tools/chaos/experiment/index.js'
import type { Probe } from '../../../tools/chaos/probe/index.js'
import type { KabukiApiGroup } from '../kabuki-api-objects/api-group.js'
import { clusterPid } from '../namespaces/index.js'
import type { ClientIdentity } from '../pki/pki.js'
import type { NodeOptions } from './add-remove-nodes.js'
import type { ClockParams } from './advance-clock.js'
import type { BackgroundAdvance } from './background-advance.js'
import type { FollowParams, SkipParams } from './clock-follower-coordinator.js'
import type { CrashRecord } from './crash-record.js'
import { openDashboard } from './dashboard.js'
import type { DrainParams } from './drain.js'
import type { ExperimentRunner } from './experiments.js'
import { explainRoute } from './explain-service-route.js'
import type { NamedProgram } from './host-program-images.js'
import type { JoinParams } from './join-command.js'
import { listMachineRoutes } from './machine-routes.js'
import { moveClock } from './move-clock.js'
import { readStoreChanges, type StoreChangesParams } from './read-changes-since-revision.js'
import type { HistoryOptions, RequestFilter } from './request-history.js'
import {
  captureBaseline,
  type ResetBaseline,
  type ResetOptions,
  type ResettableCluster,
  reset
} from './reset-to-baseline.js'
import { collectClusterStatus, type StatusSource } from './status.js'
import { readSnapshotChunk, type SnapshotChunkParams, takeFreshSnapshot } from './store-snapshot.js'
import type { SettleParams, SettlingCluster } from './wait-until-idle.js'
import type { ProbedCluster } from './write-recovery-time.js'

export interface ControlledCluster extends StatusSource, ProbedCluster, SettlingCluster, ResettableCluster {
  topology: ResettableCluster['topology']
  readonly crashes: CrashRecord
  readonly ended: Promise<void>
  baseline: ResetBaseline | undefined
  experiments: ExperimentRunner | undefined
  backgroundAdvance: BackgroundAdvance | undefined
  objects(): Promise<KabukiApiGroup>
  certify(client?: ClientIdentity): Promise<{ readonly cert: string; readonly key: string }>
  programToken(client: ClientIdentity): string
  stop(): Promise<void>
}

export const clusterStoppingMessage = 'the cluster is being stopped'

export async function handleControlRequest(
  cluster: ControlledCluster,
  { method, params }: ControlRequest
): Promise<unknown> {
  switch (method) {
    case 'ping':
      return { pid: clusterPid(), id: cluster.id }
    case 'status':
      if (cluster.isStopping) throw new Error(clusterStoppingMessage)
      return collectClusterStatus(cluster)
    case 'why':
      return (await import('./why.js')).answerWhy(cluster, params as Question)
    case 'effects':
      return (await import('./why.js')).answerWhatFollowed(cluster, params as Question)
    case 'causes':
      return (await import('./why.js')).readCauses(cluster)
    case 'scrapeConfig':
      return (await import('./scrape-targets.js')).describeScraping(cluster)
    case 'inspect':
      return {
        inspection: await cluster.runtime.inspect(String((params as { readonly address?: unknown } | null)?.address))
      }
    case 'scrape':
      return { scrapes: await cluster.runtime.scrape((params as { readonly names: readonly string[] }).names) }
    case 'countStored': {
      const { storagePrefix } = params as { readonly storagePrefix: string }
      return (await import('./stored-objects.js')).countStoredObjects(cluster, storagePrefix)
    }
    case 'storedObjects': {
      if (cluster.config.etcd !== undefined) throw new Error('its objects are in an external etcd')
      const { storagePrefix } = params as { readonly storagePrefix: string }
      return (await import('./stored-objects.js')).readStoredObjects(cluster, storagePrefix)
    }
    case 'chaos':
      if (cluster.isStopping) throw new Error(clusterStoppingMessage)
      return (await cluster.faults()).inject(params)
    case 'faults':
      return (await cluster.faults()).list()
    case 'injectOwnFault': {
      if (cluster.isStopping) throw new Error(clusterStoppingMessage)
      const { fault, owner } = params as { readonly fault: unknown; readonly owner: string }
      return (await cluster.faults()).inject(fault, owner)
    }
    case 'ownFaults':
      return (await cluster.faults()).list((params as { readonly owner: string }).owner)
    case 'experiment':
    case 'startExperiment':
    case 'stopExperiment':
      return handleExperimentRequest(cluster, method, params)
    case 'advanceProgress':
    case 'startAdvance':
    case 'stopAdvance':
      return handleAdvanceRequest(cluster, method, params)
    case 'targets':
      return (await cluster.faults()).topology({ pods: false, ...(params as Partial<TopologyQuery>) })
    case 'objects':
      return (await cluster.objects()).handleRequest(params as KabukiApiRequest)
    case 'page':
      return openDashboard(cluster)
    case 'remember':
      cluster.baseline = await captureBaseline(cluster)
      return {}
    case 'reset':
      await cluster.membership?.requireSingleMember('`reset` cannot undo the in-memory state of other members')
      if (cluster.baseline === undefined) throw new Error('there is no remembered state to reset to')
      return { revision: await reset(cluster, cluster.baseline, params as ResetOptions) }
    case 'settle':
      await cluster.membership?.requireSingleMember('`settled` cannot see the pending work of other members')
      return (await import('./wait-until-idle.js')).settle(cluster, params as SettleParams)
    case 'certify':
      return cluster.certify((params as { readonly client?: ClientIdentity } | undefined)?.client)
    case 'past':
      return readStoreChanges(cluster, cluster.baseline, params as StoreChangesParams)
    case 'history':
      return cluster.history.read(params as HistoryOptions)
    case 'leaseWriters':
      return cluster.history.leaseWriters()
    case 'open':
      return cluster.history.open(params as RequestFilter)
    case 'probe':
    case 'exec':
    case 'perform':
      return handleClientRequest(cluster, method, params)
    case 'firstWrite':
      return (await import('./write-recovery-time.js')).firstWriteAfter(cluster, params as { readonly id?: string })
    case 'ready':
      return whenReady(cluster)
    case 'down':
      setImmediate(() => void cluster.stop())
      return { pid: clusterPid(), faults: cluster.loadedFaults?.injector.activeFaults ?? [] }
    default:
      return handleMachineRequest(cluster, method, params)
  }
}

async function whenReady(cluster: ControlledCluster): Promise<unknown> {
  await cluster.ready()
  return {
    pid: clusterPid(),
    member: cluster.member,
    kubernetesVersion: cluster.config.kubernetesVersion,
    api: cluster.apiUrl,
    advertised: cluster.advertisedUrl,
    page: cluster.dashboardUrl,
    kubeconfig: cluster.kubeconfig,
    etcd: cluster.etcdUrls
  }
}

/** Handles the calls of an experiment's probes and workload. */
async function handleClientRequest(cluster: ControlledCluster, method: string, params: unknown): Promise<unknown> {
  if (method === 'probe') return (await import('./availability-probe-relay.js')).probeService(cluster, params as Probe)
  if (method === 'exec')
    return (await import('./container-exec.js')).execInContainer(cluster, params as ContainerCommand)
  return (await import('./workload-client-relay.js')).performOperations(cluster, params as ClientBatch)
}

/** Handles the calls of the dashboard's control for the clock. */
async function handleAdvanceRequest(cluster: ControlledCluster, method: string, params: unknown): Promise<unknown> {
  const { BackgroundAdvance } = await import('./background-advance.js')
  cluster.backgroundAdvance ??= new BackgroundAdvance(async params => {
    if (cluster.isStopping) throw new Error('the cluster is being stopped')
    return moveClock(cluster, params)
  })
  if (method === 'startAdvance') cluster.backgroundAdvance.start((params as ClockParams | null)?.advanceMs)
  if (method === 'stopAdvance') cluster.backgroundAdvance.stop()
  return cluster.backgroundAdvance.progress
}

/** The experiment code is loaded when the first experiment starts. */
async function handleExperimentRequest(cluster: ControlledCluster, method: string, params: unknown): Promise<unknown> {
  if (method === 'startExperiment') {
    const { ExperimentRunner } = await import('./experiments.js')
    cluster.experiments ??= new ExperimentRunner(cluster, (method, params) =>
      handleControlRequest(cluster, { method, params })
    )
    cluster.experiments.start(params)
  } else if (method === 'stopExperiment') cluster.experiments?.stop()
  return { progress: cluster.experiments?.progress }
}

/**
 * Handles the requests about crashes, the clock, nodes, images, users' controllers and programs, and the store's
 * members.
 */
function handleMachineRequest(cluster: ControlledCluster, method: string, params: unknown): unknown {
  switch (method) {
    case 'crashes':
      return { ...cluster.crashes }
    case 'imitations': {
      const { containers } = params as { readonly containers: readonly ContainerImage[] }
      return import('./imitations.js').then(({ imitationsOf }) => imitationsOf(cluster, containers))
    }
    case 'clock':
    case 'follow':
    case 'skipIdle':
      return handleClockRequest(cluster, method, params)
    case 'storeMembers':
      return import('./store-operations.js').then(({ listStoreMembers }) => listStoreMembers(cluster))
    case 'operateStore':
      return import('./store-operations.js').then(({ operateStore }) => operateStore(cluster, params as StoreOperation))
    case 'addNode':
      return cluster.enqueueChange(async () =>
        (await import('./add-remove-nodes.js')).addNode(cluster, params as NodeOptions)
      )
    case 'removeNode':
      return cluster.enqueueChange(async () =>
        (await import('./add-remove-nodes.js')).removeNode(cluster, params as { readonly name: string })
      )
    case 'pools':
      return listPools(cluster.config, cluster)
    case 'startNodeMachine':
      return cluster.enqueueChange(async () =>
        (await import('./add-remove-nodes.js')).startNodeMachine(cluster, params as NodeRequest)
      )
    case 'stopNodeMachine':
      return cluster.enqueueChange(async () =>
        (await import('./add-remove-nodes.js')).stopNodeMachine(cluster, (params as { readonly name: string }).name)
      )
    case 'drainNode':
      return cluster.enqueueChange(async () => (await import('./drain.js')).drainNode(cluster, params as DrainParams))
    case 'joinCommand':
      return cluster.enqueueChange(async () =>
        (await import('./join-command.js')).joinCommand(cluster, params as JoinParams)
      )
    case 'route':
      return explainRoute(cluster, params as { readonly target: string })
    case 'routes':
      return listMachineRoutes(cluster, params as { readonly machine?: string })
    case 'addProgram':
      return cluster.enqueueChange(async () =>
        (await import('./host-program-images.js')).addProgram(cluster, params as NamedProgram)
      )
    case 'removeProgram':
      return cluster.enqueueChange(async () =>
        (await import('./host-program-images.js')).removeProgram(cluster, params as { readonly name: string })
      )
    case 'programs':
      return cluster.enqueueChange(async () => (await import('./host-program-images.js')).listPrograms(cluster))
    case 'addController':
      return cluster.enqueueChange(async () =>
        (await import('./add-remove-controllers.js')).addController(cluster, params as NewController)
      )
    case 'removeController':
      return cluster.enqueueChange(async () =>
        (await import('./add-remove-controllers.js')).removeController(cluster, params as { readonly name: string })
      )
    case 'programToken':
      return cluster.programToken(params as ClientIdentity)
    case 'programAddresses':
    case 'programLookup':
    case 'programRoute':
      return import('./program-routes.js').then(({ handleRelayRequest }) => handleRelayRequest(cluster, method, params))
    case 'memberKeys':
    case 'listMembers':
    case 'removeMember':
      return handleMemberRequest(cluster, method, params)
    case 'freshSnapshot':
      return takeFreshSnapshot(cluster)
    case 'snapshotPart':
      return readSnapshotChunk(cluster, params as SnapshotChunkParams)
    default:
      throw new Error(`this version of kabuki does not support ${JSON.stringify(method)}`)
  }
}

async function handleMemberRequest(cluster: ControlledCluster, method: string, params: unknown): Promise<unknown> {
  const { membershipOf, removeMember } = await import('./manage-control-plane-members.js')
  if (method === 'removeMember') return removeMember(cluster, params as { readonly number: number })
  return method === 'memberKeys' ? membershipOf(cluster).exportKeys() : membershipOf(cluster).list()
}

/** The code for programs that follow the clock is loaded for the first program. */
async function handleClockRequest(cluster: ControlledCluster, method: string, params: unknown): Promise<unknown> {
  if (method === 'clock') return moveClock(cluster, params as ClockParams)
  const { ClockFollowers } = await import('./clock-follower-coordinator.js')
  cluster.followers ??= new ClockFollowers(cluster)
  if (method === 'follow') return cluster.followers.handleAction(params as FollowParams)
  await cluster.beforeClockMoves()
  return cluster.followers.skip(params as SkipParams)
}

// Handles `kabuki controller add` and `remove`, which only the control socket offers. A rejected controller changes
// nothing.
//
// A controller calls the API as the user `kabuki:controller-NAME`, with a ClusterRole and a binding of that name.

import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ReconcilerProtocol, SupervisorProtocol } from '../../../../actors/catalog.js'
import type { Resource } from '../../../kubernetes/client/index.js'
import {
  clusterSupervisor,
  controllerMachine,
  type MachineSpec,
  supervisorSpec
} from '../../../kubernetes/topology/index.js'
import type { Ref } from '../../../runtime/actor/index.js'
import type { Controller } from '../../../tools/user-actors/entry-point/index.js'
import { readAddedControllers, removeAddedController, writeAddedController } from '../added-controllers.js'
import { type ApiCallResponse, callApi } from '../root-api-client.js'
import type { ChangeableCluster } from './start-stop-machines.js'
import { removeMachine } from './start-stop-machines.js'

export interface NewController extends Omit<Controller, 'reconcile'> {
  /** The compiled source of the controller's file. */
  readonly module: string
}

export interface ControllerChanged {
  readonly name: string
  readonly done: string
}

interface DiscoveryResponse {
  readonly resources: readonly {
    readonly name: string
    readonly kind: string
    readonly namespaced: boolean
    readonly verbs: string[]
  }[]
}

/** The number is limited because each controller has its own thread. */
const controllersMax = 16
const namePattern = /^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$/
const rbac = 'rbac.authorization.k8s.io'
const callTimeoutMs = 10_000
const pollIntervalMs = 20
const syncMsMax = 30_000

const userOf = (name: string): string => `kabuki:${controllerMachine(name)}`
const addedNames = ({ dataDir }: ChangeableCluster): string[] => readAddedControllers(dataDir).map(({ name }) => name)

export async function addController(cluster: ChangeableCluster, request: NewController): Promise<ControllerChanged> {
  const { name, owns = [], rules = [], module } = request
  if (!namePattern.test(name) || name === 'manager')
    throw new Error(
      `${JSON.stringify(name)} is not a valid controller name: use up to 40 of a-z, 0-9 and -, and not "manager"`
    )
  const names = addedNames(cluster)
  const isReplaced = names.includes(name)
  if (!isReplaced && names.length >= controllersMax)
    throw new Error(
      `a cluster can have at most ${controllersMax} controllers: \`kabuki controller remove NAME\` removes one`
    )
  // Users' controllers have no leader election, so only one member of the cluster may run each.
  if (
    !isReplaced &&
    cluster.membership?.keys !== undefined &&
    (await callApi(cluster, 'GET', `/apis/${rbac}/v1/clusterroles/${userOf(name)}`)).status === 200
  )
    throw new Error(
      `another member runs a controller ${name}: remove it there. If that member is gone: \`kubectl delete clusterrole ${userOf(name)}\``
    )
  const watched = await Promise.all([request.for, ...owns].map(kind => resourceOf(cluster, kind)))
  const reads = watched.map(({ group, plural }) => ({
    apiGroups: [group],
    resources: [plural],
    verbs: ['get', 'list', 'watch']
  }))
  await grant(cluster, userOf(name), [...reads, ...rules])

  const machine = controllerMachine(name)
  if (isReplaced) await removeMachine(cluster, machine, 'it was replaced')
  writeAddedController(cluster.dataDir, { name, watched }, module)
  cluster.topology = cluster.updateTopology(cluster.nodeChanges)
  await startController(cluster, cluster.topology.machines.find(planned => planned.name === machine) as MachineSpec)
  const log = path.join(cluster.dataDir, 'logs', machine, 'reconciler.log')
  return {
    name,
    done: `${isReplaced ? 'replaced' : 'added'} ${name}: it runs on ${machine}, as the user ${userOf(name)}\nits log: ${log}`
  }
}

export async function removeController(
  cluster: ChangeableCluster,
  { name }: { readonly name: string }
): Promise<ControllerChanged> {
  const names = addedNames(cluster)
  if (!names.includes(name))
    throw new Error(
      `no controller ${JSON.stringify(name)} was added${names.length === 0 ? '' : `, only ${names.join(', ')}`}`
    )
  const [machine, reason] = [controllerMachine(name), 'it was removed from the cluster']
  // Kill the controller before its supervisor stops, so that it exits with this reason. The dashboard uses the reason
  // to tell a removal from a failure.
  await Promise.all([
    removeMachine(cluster, machine, reason),
    cluster.runtime.killThread(`${machine}/reconciler`, reason)
  ])
  removeAddedController(cluster.dataDir, name)
  cluster.topology = cluster.updateTopology(cluster.nodeChanges)
  const cleanupError = `${name} was removed, but its RBAC objects remain: run \`kubectl delete clusterrolebinding,clusterrole ${userOf(name)}\``
  for (const plural of ['clusterrolebindings', 'clusterroles']) {
    const deleted = await callApi(cluster, 'DELETE', `/apis/${rbac}/v1/${plural}/${userOf(name)}`)
    if (deleted.status !== 404) requireSuccess(deleted, cleanupError)
  }
  return { name, done: `removed ${name}; the objects that it created remain` }
}

async function resourceOf(cluster: ChangeableCluster, { apiVersion, kind }: Controller['for']): Promise<Resource> {
  const [, group = '', version] = /^(?:([\w.-]+)\/)?(\w+)$/.exec(apiVersion) ?? []
  if (version === undefined) throw new Error(`${JSON.stringify(apiVersion)} is not an apiVersion such as v1 or apps/v1`)
  const served = await callApi<DiscoveryResponse>(cluster, 'GET', `/${group === '' ? 'api' : 'apis'}/${apiVersion}`)
  const { resources = [] } = served.status === 404 ? {} : requireSuccess(served, 'no controller was added')
  const found = resources.find(resource => resource.kind === kind && resource.verbs.includes('watch'))
  if (found === undefined)
    throw new Error(
      `the API has no kind ${kind} in ${apiVersion} to watch: see \`kubectl api-resources\`, or apply its definition first`
    )
  return { group, version, kind, plural: found.name, namespaced: found.namespaced }
}

/**
 * Writes the ClusterRole and its binding, and leaves it to the API to validate the rules. For both kinds, a PUT creates
 * a missing object.
 */
async function grant(cluster: ChangeableCluster, name: string, rules: readonly object[]): Promise<void> {
  const put = async (kind: string, fields: object): Promise<unknown> => {
    const object = { apiVersion: `${rbac}/v1`, kind, metadata: { name }, ...fields }
    return requireSuccess(
      await callApi(cluster, 'PUT', `/apis/${rbac}/v1/${kind.toLowerCase()}s/${name}`, object),
      'no controller was added'
    )
  }
  await put('ClusterRole', { rules })
  await put('ClusterRoleBinding', {
    roleRef: { apiGroup: rbac, kind: 'ClusterRole', name },
    subjects: [{ apiGroup: rbac, kind: 'User', name }]
  })
}

/** Starts the controller, and resolves once it has listed every kind that it watches. */
async function startController(cluster: ChangeableCluster, machine: MachineSpec): Promise<void> {
  const { runtime } = cluster
  const address = machine.children[0]?.address as Ref<ReconcilerProtocol>
  await runtime.call(clusterSupervisor as Ref<SupervisorProtocol>, callTimeoutMs, 'add', supervisorSpec(machine))
  for (
    const untilMs = performance.now() + syncMsMax;
    !cluster.isStopping && performance.now() < untilMs;
    await sleep(pollIntervalMs)
  ) {
    const synced = await runtime.call(address, callTimeoutMs, 'synced')
    if (synced.ok && synced.value) return
  }
  throw new Error(
    `${machine.name} was added, but has not listed its kinds after ${syncMsMax / 1000} s: run \`kabuki status\` to see why`
  )
}

function requireSuccess<T>({ status, body }: ApiCallResponse<T>, errorPrefix: string): Partial<T> {
  if (status >= 200 && status < 300) return body
  throw new Error(
    `${errorPrefix}: ${body.message}${status === 0 || status >= 500 ? '; run `kabuki status` to see why' : ''}`
  )
}

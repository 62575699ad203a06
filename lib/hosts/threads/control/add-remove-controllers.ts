// Handles `kabuki controller add` and `remove`, which only the control socket offers. A rejected controller changes
// nothing.

import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ReconcilerProtocol, SupervisorProtocol } from '../../../../actors/catalog.js'
import type { Resource } from '../../../kubernetes/client/index.js'
import {
  type AccessResponse,
  clusterSupervisor,
  controllerMachine,
  controllerNameError,
  controllerSyncMsMax,
  controllersMax,
  controllerUser,
  grantControllerAccess,
  type MachineSpec,
  type NewController,
  supervisorSpec
} from '../../../kubernetes/topology/index.js'
import type { Ref } from '../../../runtime/actor/index.js'
import { readAddedControllers, removeAddedController, writeAddedController } from '../added-controllers.js'
import { type ApiCallResponse, callApi } from '../root-api-client.js'
import type { ChangeableCluster } from './start-stop-machines.js'
import { removeMachine } from './start-stop-machines.js'

export interface ControllerChanged {
  readonly name: string
  readonly done: string
}

const rbac = 'rbac.authorization.k8s.io'
const callTimeoutMs = 10_000
const pollIntervalMs = 20

const addedNames = ({ dataDir }: ChangeableCluster): string[] => readAddedControllers(dataDir).map(({ name }) => name)

export async function addController(cluster: ChangeableCluster, request: NewController): Promise<ControllerChanged> {
  const { name, module } = request
  const nameError = controllerNameError(name)
  if (nameError !== undefined) throw new Error(nameError)
  const names = addedNames(cluster)
  const isReplaced = names.includes(name)
  if (!isReplaced && cluster.topology.machines.some(machine => machine.name === controllerMachine(name)))
    throw new Error(
      `the controller's machine would have the name of the node ${controllerMachine(name)}: rename the controller`
    )
  if (!isReplaced && names.length >= controllersMax)
    throw new Error(
      `a cluster can have at most ${controllersMax} controllers: \`kabuki controller remove NAME\` removes one`
    )
  // Users' controllers have no leader election, so only one member of the cluster may run each.
  if (
    !isReplaced &&
    cluster.membership?.keys !== undefined &&
    (await callApi(cluster, 'GET', `/apis/${rbac}/v1/clusterroles/${controllerUser(name)}`)).status === 200
  )
    throw new Error(
      `another member runs a controller ${name}: remove it there. If that member is gone: \`kubectl delete clusterrole ${controllerUser(name)}\``
    )
  const watched = await grantAccess(cluster, request)

  const machine = controllerMachine(name)
  if (isReplaced) await removeMachine(cluster, machine, 'it was replaced')
  writeAddedController(cluster.dataDir, { name, watched }, module)
  cluster.topology = cluster.updateTopology(cluster.nodeChanges)
  await startController(cluster, cluster.topology.machines.find(planned => planned.name === machine) as MachineSpec)
  const log = path.join(cluster.dataDir, 'logs', machine, 'reconciler.log')
  return {
    name,
    done: `${isReplaced ? 'replaced' : 'added'} ${name}: it runs on ${machine}, as the user ${controllerUser(name)}\nits log: ${log}`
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
  const cleanupError = `${name} was removed, but its RBAC objects remain: run \`kubectl delete clusterrolebinding,clusterrole ${controllerUser(name)}\``
  for (const plural of ['clusterrolebindings', 'clusterroles']) {
    const deleted = await callApi(cluster, 'DELETE', `/apis/${rbac}/v1/${plural}/${controllerUser(name)}`)
    if (deleted.status !== 404) requireSuccess(deleted, cleanupError)
  }
  return { name, done: `removed ${name}; the objects that it created remain` }
}

async function grantAccess(cluster: ChangeableCluster, controller: NewController): Promise<Resource[]> {
  const requests = grantControllerAccess(controller)
  let next = requests.next()
  while (next.done !== true) {
    const { method, path: apiPath, body } = next.value
    const response = await callApi<AccessResponse['body']>(cluster, method, apiPath, body)
    next = requests.next(response)
  }
  return next.value
}

/** Starts the controller, and resolves once it has listed every kind that it watches. */
async function startController(cluster: ChangeableCluster, machine: MachineSpec): Promise<void> {
  const { runtime } = cluster
  const address = machine.children[0]?.address as Ref<ReconcilerProtocol>
  await runtime.call(clusterSupervisor as Ref<SupervisorProtocol>, callTimeoutMs, 'add', supervisorSpec(machine))
  for (
    const untilMs = performance.now() + controllerSyncMsMax;
    !cluster.isStopping && performance.now() < untilMs;
    await sleep(pollIntervalMs)
  ) {
    const synced = await runtime.call(address, callTimeoutMs, 'synced')
    if (synced.ok && synced.value) return
  }
  throw new Error(
    `${machine.name} was added, but has not listed its kinds after ${controllerSyncMsMax / 1000} s: run \`kabuki status\` to see why`
  )
}

function requireSuccess<T>({ status, body }: ApiCallResponse<T>, errorPrefix: string): Partial<T> {
  if (status >= 200 && status < 300) return body
  throw new Error(
    `${errorPrefix}: ${body.message}${status === 0 || status >= 500 ? '; run `kabuki status` to see why' : ''}`
  )
}

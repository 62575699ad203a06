// Calls DRA drivers on the host to prepare devices (upstream's cm/dra). Any call may be repeated, so drivers must be
// idempotent.
//
// A pod's containers start only after every driver of its claims has prepared its devices. A claim is unprepared after
// the last pod on this node that uses it has terminated.

import type { TextFilesProtocol } from '../../../../io/text-files/index.js'
import { ask, type Flow, type FlowHandle, type Ref, sleepInRealTime } from '../../../../runtime/actor/index.js'
import { type ApiClient, resources } from '../../../client/index.js'
import { isReservedFor, podClaimsOf, resolvePodClaim } from '../../../devices/index.js'
import type { Pod, ResourceClaim } from '../../../kinds/index.js'
import { parseManifests } from '../../static-pods/manifests.js'
import { cdiEnvironment } from '../env-variables-from-cdi-specs.js'
import { PluginClient, type PluginMethod } from '../plugin-client.js'
import type { KubeletPlugin, PluginHandler } from '../registry.js'
import { DriverHealth, type DriverHealthOptions } from './health.js'
import {
  type ClaimName,
  type ClaimResponses,
  driverCodec,
  driverMethods,
  driverServices,
  methodOf,
  type PreparedDevice
} from './messages.js'

export interface DraDriversOptions extends DriverHealthOptions {
  readonly client: ApiClient
  readonly files: Ref<TextFilesProtocol>
  readonly node: string
  /** The kubelet's root directory, which contains `plugins_registry`. */
  readonly root: string
}

interface PreparedClaim {
  readonly claim: ClaimName
  readonly pods: Set<string> // The UIDs of the pods that use the claim.
  /** Keyed by driver name. The value is undefined until the driver confirms that its devices are prepared. */
  readonly devices: Map<string, readonly PreparedDevice[] | undefined>
}

const callTimeoutMs = 45_000 // This matches upstream's default timeout for DRA calls.
const readTimeoutMs = 10_000
const wipeDelayMs = 30_000 // The ResourceSlices of a deregistered driver are deleted after this delay.
const simulatedDevicesAnnotation = 'kabuki.dev/devices'

export class DraDrivers implements PluginHandler {
  readonly type = 'DRAPlugin'
  readonly health: DriverHealth
  readonly #options: DraDriversOptions
  readonly #rpc: PluginClient
  /** The most recently registered endpoint of each driver. */
  readonly #endpoints = new Map<string, { readonly socket: string; readonly service: string }>()
  readonly #wipes = new Map<string, FlowHandle>() // The pending ResourceSlice deletion of each deregistered driver.
  readonly #prepared = new Map<string, PreparedClaim>() // Keyed by the claim's UID.

  constructor(options: DraDriversOptions) {
    this.#options = options
    this.health = new DriverHealth(options)
    this.#rpc = new PluginClient(options.local, driverCodec)
  }

  register({ name, endpoint }: KubeletPlugin, versions: readonly string[]): string {
    const service = driverServices.find(candidate => versions.includes(candidate))
    if (service === undefined)
      return `plugin ${name} offers ${versions.join(', ') || 'nothing'}: ${driverServices[0]} is needed`
    this.#endpoints.set(name, { socket: endpoint, service })
    this.health.watch(name, endpoint, versions)
    this.#wipes.get(name)?.cancel()
    this.#wipes.delete(name)
    return ''
  }

  deregister({ name }: KubeletPlugin): undefined {
    const { ctx, client, node } = this.#options
    this.#endpoints.delete(name)
    this.health.forget(name)
    const wipe = function* (): Flow<void> {
      yield* sleepInRealTime(ctx, wipeDelayMs)
      yield* client.deleteCollection(resources.resourceSlices, {
        fieldSelector: `spec.driver=${name},spec.nodeName=${node}`
      })
    }
    this.#wipes.set(name, ctx.run(wipe()))
  }

  /**
   * Prepares the pod's claims. Returns upstream's error message if the pod cannot start yet. `isRunning` means that the
   * pod was started before a kubelet restart, so its claims must be unprepared later even if this call fails.
   */
  *prepare(pod: Pod, isRunning = false): Flow<string | undefined> {
    for (const entry of podClaimsOf(pod)) {
      const claimRef = resolvePodClaim(pod, entry)
      if ('error' in claimRef) return claimRef.error
      if (claimRef.name === undefined) continue
      const read = yield* this.#options.client.get(resources.resourceClaims, {
        namespace: pod.metadata.namespace,
        name: claimRef.name
      })
      if (!read.ok) return `fetch ResourceClaim ${claimRef.name}: ${read.error.message}`
      const { uid = '' } = read.value.metadata
      const podLabel = `pod ${pod.metadata.name} (${pod.metadata.uid})`
      if (!isReservedFor(pod, read.value))
        return `${podLabel} is not allowed to use ResourceClaim ${claimRef.name} (${uid})`
      const error = yield* this.#prepareClaim(read.value, pod.metadata.uid ?? '', isRunning)
      if (error !== undefined) return error
    }
    return undefined
  }

  *#prepareClaim(claim: ResourceClaim, pod: string, isRunning: boolean): Flow<string | undefined> {
    const { namespace = '', name = '', uid = '' } = claim.metadata
    const existing = this.#prepared.get(uid)
    const drivers = yield* this.#realDrivers(claim)
    const missing = drivers.find(driver => !this.#endpoints.has(driver))
    const error = missing === undefined ? undefined : `DRA driver ${missing} is not registered`
    if (error !== undefined && !isRunning) return error
    // A force-deleted pod may still be using an older claim with the same name.
    const old = this.#prepared
      .values()
      .find(
        candidate =>
          candidate.claim.namespace === namespace && candidate.claim.name === name && candidate.claim.uid !== uid
      )
    if (old !== undefined) {
      return `old ResourceClaim with same name ${name} and different UID ${old.claim.uid} still exists (previous pod force-deleted?!)`
    }
    const entry: PreparedClaim = existing ?? { claim: { namespace, uid, name }, pods: new Set(), devices: new Map() }
    this.#prepared.set(uid, entry)
    entry.pods.add(pod)
    for (const driver of drivers) if (!entry.devices.has(driver)) entry.devices.set(driver, undefined)
    if (error !== undefined) return error
    for (const driver of drivers) {
      if (entry.devices.get(driver) !== undefined) continue
      const result = yield* this.#callForClaim(driver, driverMethods.prepare, entry.claim)
      if (typeof result === 'string') return result
      entry.devices.set(driver, result.devices ?? [])
      if (isRunning) this.#options.onHealthChange()
    }
    return undefined
  }

  /** Returns the claim's drivers, except those whose devices are only simulated through the node's annotation. */
  *#realDrivers({ status }: ResourceClaim): Flow<readonly string[]> {
    const drivers = [...new Set((status?.allocation?.devices?.results ?? []).map(({ driver = '' }) => driver))]
    if (drivers.every(driver => this.#endpoints.has(driver))) return drivers
    const node = yield* this.#options.client.get(resources.nodes, { name: this.#options.node })
    const simulated = (node.ok ? (node.value.metadata.annotations?.[simulatedDevicesAnnotation] ?? '') : '').split(',')
    return drivers.filter(driver => !simulated.some(candidate => candidate.startsWith(`${driver}=`)))
  }

  /** Returns false if some claims could not be unprepared yet. */
  *unprepare(pod: string): Flow<boolean> {
    let isDone = true
    for (const [uid, { claim, pods, devices }] of [...this.#prepared]) {
      if (!pods.has(pod)) continue
      if (pods.size > 1) pods.delete(pod)
      else if (yield* this.#unprepareClaim(claim, devices)) this.#prepared.delete(uid)
      else isDone = false
    }
    return isDone
  }

  *#unprepareClaim(claim: ClaimName, devices: PreparedClaim['devices']): Flow<boolean> {
    for (const driver of [...devices.keys()]) {
      const result = yield* this.#callForClaim(driver, driverMethods.unprepare, claim)
      if (typeof result !== 'string') devices.delete(driver)
      else this.#options.ctx.log('claim is not given back', { claim: claim.name, why: result })
    }
    return devices.size === 0
  }

  /** Returns the prepared devices of a claim. If `request` is set, only the devices of that request are included. */
  devicesOf(
    namespace: string,
    name: string,
    request?: string
  ): readonly { readonly driver: string; readonly device: PreparedDevice }[] {
    const prepared = this.#prepared.values().find(({ claim }) => claim.namespace === namespace && claim.name === name)
    return [...(prepared?.devices ?? [])].flatMap(([driver, devices = []]) =>
      devices.filter(device => matchesRequest(device, request)).map(device => ({ driver, device }))
    )
  }

  /**
   * Returns the CDI environment variables of a claim, or an error message. Returns undefined if no driver prepared the
   * claim.
   */
  *environment(claim: ResourceClaim, request: string | undefined): Flow<Record<string, string> | string | undefined> {
    const prepared = this.#prepared.get(claim.metadata.uid ?? '')
    if (prepared === undefined || prepared.devices.size === 0) return undefined
    const devices = [...prepared.devices.values()].flatMap(claimDevices => claimDevices ?? [])
    const claimDevices = devices.filter(device => matchesRequest(device, request))
    const files = yield* ask(this.#options.files, readTimeoutMs, 'read', { directory: `${this.#options.root}/cdi` })
    const specifications = files.ok ? parseManifests(files.value) : []
    return cdiEnvironment([...new Set(claimDevices.flatMap(({ cdiDeviceIds }) => cdiDeviceIds))], specifications)
  }

  /** Calls a driver for a single claim, and returns its result or an error message. */
  *#callForClaim(
    driver: string,
    method: PluginMethod,
    claim: ClaimName
  ): Flow<{ readonly devices?: readonly PreparedDevice[] } | string> {
    const endpoint = this.#endpoints.get(driver)
    const verb = method.path.slice(method.path.lastIndexOf('/') + 1)
    if (endpoint === undefined) return `DRA driver ${driver} is not registered`
    const { socket, service } = endpoint
    const response = yield* this.#rpc.invoke<ClaimResponses>(
      socket,
      methodOf(method, service),
      { claims: [claim] },
      callTimeoutMs
    )
    if (!response.ok) return `${verb}: ${response.error.detail}`
    const claimResult = response.value.claims.find(({ key }) => key === claim.uid)
    if (claimResult === undefined) return `${verb} skipped 1 ResourceClaims`
    const { error = '', devices } = claimResult.value ?? {}
    return error === '' ? { ...(devices && { devices }) } : `${verb} failed for ResourceClaim ${claim.name}: ${error}`
  }
}

const matchesRequest = ({ requestNames }: PreparedDevice, request: string | undefined): boolean =>
  request === undefined ||
  requestNames.length === 0 ||
  requestNames.some(name => name === request || name.startsWith(`${request}/`))

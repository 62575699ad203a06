// Calls DRA drivers on the host to prepare devices (upstream's cm/dra). Any call may be repeated, so drivers must be
// idempotent.
//
// A pod's containers start only after every driver of its claims has prepared them. The claims are unprepared after the
// pod has terminated.

import type { TextFilesProtocol } from '../../../../io/text-files/index.js'
import { ask, type Flow, type Ref, type Running, sleep } from '../../../../runtime/actor/index.js'
import { type ApiClient, resources } from '../../../client/index.js'
import { claimOf, isReservedFor, podClaimsOf } from '../../../devices/index.js'
import type { Pod, ResourceClaim } from '../../../kinds/index.js'
import { objectsInAll } from '../../static-pods/manifests.js'
import { PluginCalls, type PluginMethod } from '../calls.js'
import { cdiEnvironment } from '../cdi.js'
import type { Plugin, PluginHandler } from '../registry.js'
import { DriverHealth, type DriverHealthOptions } from './health.js'
import { type ClaimAnswers, type ClaimName, driverCodec, driverMethods, driverServices, methodOf, type PreparedDevice } from './messages.js'

export interface DraDriversOptions extends DriverHealthOptions {
  readonly client: ApiClient
  readonly files: Ref<TextFilesProtocol>
  readonly node: string
  /** The kubelet's root directory, which contains `plugins_registry`. */
  readonly root: string
}

interface Prepared {
  readonly claim: ClaimName
  readonly pods: Set<string> // The UIDs of the pods that use the claim.
  /** Keyed by driver name. The value is undefined until the driver confirms that its devices are prepared. */
  readonly devices: Map<string, readonly PreparedDevice[] | undefined>
}

const callTimeoutMs = 45_000 // This matches upstream's default timeout for DRA calls.
const readTimeoutMs = 10_000
const wipeMs = 30_000 // The ResourceSlices of a deregistered driver are deleted after this delay.
const simulatedDevices = 'kabuki.dev/devices'

export class DraDrivers implements PluginHandler {
  readonly type = 'DRAPlugin'
  readonly health: DriverHealth
  readonly #options: DraDriversOptions
  readonly #calls: PluginCalls
  /** The most recently registered endpoint of each driver. */
  readonly #endpoints = new Map<string, { readonly socket: string; readonly service: string }>()
  readonly #wipes = new Map<string, Running>() // The pending ResourceSlice deletion of each deregistered driver.
  readonly #prepared = new Map<string, Prepared>() // Keyed by the claim's UID.

  constructor(options: DraDriversOptions) {
    this.#options = options
    this.health = new DriverHealth(options)
    this.#calls = new PluginCalls(options.local, driverCodec)
  }

  register({ name, endpoint }: Plugin, versions: readonly string[]): string {
    const service = driverServices.find(one => versions.includes(one))
    if (service === undefined) return `plugin ${name} offers ${versions.join(', ') || 'nothing'}: ${driverServices[0]} is needed`
    this.#endpoints.set(name, { socket: endpoint, service })
    this.health.follow(name, endpoint, versions)
    this.#wipes.get(name)?.cancel()
    this.#wipes.delete(name)
    return ''
  }

  gone({ name }: Plugin): undefined {
    const { ctx, client, node } = this.#options
    this.#endpoints.delete(name)
    this.health.forget(name)
    const wipe = function* (): Flow<void> {
      yield* sleep('real', wipeMs)
      yield* client.deleteCollection(resources.resourceSlices, { fieldSelector: `spec.driver=${name},spec.nodeName=${node}` })
    }
    this.#wipes.set(name, ctx.run(wipe()))
  }

  /**
   * Prepares the pod's claims. Returns upstream's error message if the pod cannot start yet. `runs` means that the pod
   * was started before a kubelet restart, so its claims must be unprepared later even if this call fails.
   */
  *prepare(pod: Pod, runs = false): Flow<string | undefined> {
    for (const entry of podClaimsOf(pod)) {
      const named = claimOf(pod, entry)
      if ('fault' in named) return named.fault
      if (named.name === undefined) continue
      const read = yield* this.#options.client.get(resources.resourceClaims, { namespace: pod.metadata.namespace, name: named.name })
      if (!read.ok) return `fetch ResourceClaim ${named.name}: ${read.error.message}`
      const { uid = '' } = read.value.metadata
      const who = `pod ${pod.metadata.name} (${pod.metadata.uid})`
      if (!isReservedFor(pod, read.value)) return `${who} is not allowed to use ResourceClaim ${named.name} (${uid})`
      const fault = yield* this.#prepareOne(read.value, pod.metadata.uid ?? '', runs)
      if (fault !== undefined) return fault
    }
    return undefined
  }

  *#prepareOne(claim: ResourceClaim, pod: string, runs: boolean): Flow<string | undefined> {
    const { namespace = '', name = '', uid = '' } = claim.metadata
    const known = this.#prepared.get(uid)
    const drivers = yield* this.#realDrivers(claim)
    const missing = drivers.find(driver => !this.#endpoints.has(driver))
    const why = missing === undefined ? undefined : `DRA driver ${missing} is not registered`
    if (why !== undefined && !runs) return why
    // A force-deleted pod may still be using an older claim with the same name.
    const old = [...this.#prepared.values()].find(
      one => one.claim.namespace === namespace && one.claim.name === name && one.claim.uid !== uid
    )
    if (old !== undefined) {
      return `old ResourceClaim with same name ${name} and different UID ${old.claim.uid} still exists (previous pod force-deleted?!)`
    }
    const entry: Prepared = known ?? { claim: { namespace, uid, name }, pods: new Set(), devices: new Map() }
    this.#prepared.set(uid, entry)
    entry.pods.add(pod)
    for (const driver of drivers) if (!entry.devices.has(driver)) entry.devices.set(driver, undefined)
    if (why !== undefined) return why
    for (const driver of drivers) {
      if (entry.devices.get(driver) !== undefined) continue
      const made = yield* this.#claims(driver, driverMethods.prepare, entry.claim)
      if (typeof made === 'string') return made
      entry.devices.set(driver, made.devices ?? [])
      if (runs) this.#options.healthChanged()
    }
    return undefined
  }

  /** Returns the claim's drivers, except those whose devices are only simulated through the node's annotation. */
  *#realDrivers({ status }: ResourceClaim): Flow<readonly string[]> {
    const named = [...new Set((status?.allocation?.devices?.results ?? []).map(({ driver = '' }) => driver))]
    if (named.every(driver => this.#endpoints.has(driver))) return named
    const node = yield* this.#options.client.get(resources.nodes, { name: this.#options.node })
    const simulated = (node.ok ? (node.value.metadata.annotations?.[simulatedDevices] ?? '') : '').split(',')
    return named.filter(driver => !simulated.some(one => one.startsWith(`${driver}=`)))
  }

  /** Returns false if some claims could not be unprepared yet. */
  *unprepare(pod: string): Flow<boolean> {
    let isDone = true
    for (const [uid, { claim, pods, devices }] of [...this.#prepared]) {
      if (!pods.has(pod)) continue
      if (pods.size > 1) pods.delete(pod)
      else if (yield* this.#giveBack(claim, devices)) this.#prepared.delete(uid)
      else isDone = false
    }
    return isDone
  }

  *#giveBack(claim: ClaimName, devices: Prepared['devices']): Flow<boolean> {
    for (const driver of [...devices.keys()]) {
      const fault = yield* this.#claims(driver, driverMethods.unprepare, claim)
      if (typeof fault !== 'string') devices.delete(driver)
      else this.#options.ctx.log('claim is not given back', { claim: claim.name, why: fault })
    }
    return devices.size === 0
  }

  /** Returns the prepared devices of a claim. If `request` is set, only the devices of that request are included. */
  devicesOf(namespace: string, name: string, request?: string): readonly { readonly driver: string; readonly device: PreparedDevice }[] {
    const own = [...this.#prepared.values()].find(({ claim }) => claim.namespace === namespace && claim.name === name)
    return [...(own?.devices ?? [])].flatMap(([driver, devices = []]) =>
      devices.filter(device => isOf(device, request)).map(device => ({ driver, device }))
    )
  }

  /** Returns the CDI environment variables of a claim, or an error message. Returns undefined if no driver prepared the claim. */
  *environment(claim: ResourceClaim, request: string | undefined): Flow<Record<string, string> | string | undefined> {
    const prepared = this.#prepared.get(claim.metadata.uid ?? '')
    if (prepared === undefined || prepared.devices.size === 0) return undefined
    const devices = [...prepared.devices.values()].flatMap(own => own ?? [])
    const own = devices.filter(device => isOf(device, request))
    const files = yield* ask(this.#options.files, readTimeoutMs, 'read', { directory: `${this.#options.root}/cdi` })
    const specifications = files.ok ? objectsInAll(files.value) : []
    return cdiEnvironment([...new Set(own.flatMap(({ cdiDeviceIds }) => cdiDeviceIds))], specifications)
  }

  /** Calls a driver for a single claim, and returns its result or an error message. */
  *#claims(driver: string, method: PluginMethod, claim: ClaimName): Flow<{ readonly devices?: readonly PreparedDevice[] } | string> {
    const endpoint = this.#endpoints.get(driver)
    const verb = method.path.slice(method.path.lastIndexOf('/') + 1)
    if (endpoint === undefined) return `DRA driver ${driver} is not registered`
    const { socket, service } = endpoint
    const answer = yield* this.#calls.ask<ClaimAnswers>(socket, methodOf(method, service), { claims: [claim] }, callTimeoutMs)
    if (!answer.ok) return `${verb}: ${answer.error.detail}`
    const own = answer.value.claims.find(({ key }) => key === claim.uid)
    if (own === undefined) return `${verb} skipped 1 ResourceClaims`
    const { error = '', devices } = own.value ?? {}
    return error === '' ? { ...(devices && { devices }) } : `${verb} failed for ResourceClaim ${claim.name}: ${error}`
  }
}

const isOf = ({ requestNames }: PreparedDevice, request: string | undefined): boolean =>
  request === undefined || requestNames.length === 0 || requestNames.some(name => name === request || name.startsWith(`${request}/`))

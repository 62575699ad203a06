// DraDrivers: programs of the host that a kubelet asks to prepare devices (upstream's cm/dra). Whatever they are asked they may be asked again: they
// must know it.
//
// Guarantee: a pod's containers start only when every driver of its claims has prepared them, and its claims are given back when it has ended.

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
  /** Where its `plugins_registry` is. */
  readonly root: string
}

interface Prepared {
  readonly claim: ClaimName
  readonly pods: Set<string> // By uid.
  readonly devices: Map<string, readonly PreparedDevice[] | undefined> // By driver; undefined: it was asked, and did not say that they are ready.
}

const callTimeoutMs = 45_000 // As upstream's by default.
const readTimeoutMs = 10_000
const wipeMs = 30_000 // Then the devices of a driver that has gone are taken back.
const simulatedDevices = 'kabuki.dev/devices'

export class DraDrivers implements PluginHandler {
  readonly type = 'DRAPlugin'
  readonly health: DriverHealth
  readonly #options: DraDriversOptions
  readonly #calls: PluginCalls
  readonly #endpoints = new Map<string, { readonly socket: string; readonly service: string }>() // By driver: the latest that registered.
  readonly #wipes = new Map<string, Running>() // By driver that has gone.
  readonly #prepared = new Map<string, Prepared>() // By the claim's uid.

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
   * Why the pod cannot start yet, in upstream's words; undefined: its claims are prepared. `runs`: an earlier life of the kubelet has started it, so that
   * they are to be given back in any case.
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
    // A pod that was deleted by force may still have it.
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

  /** Devices that the node's annotation simulates have no driver. */
  *#realDrivers({ status }: ResourceClaim): Flow<readonly string[]> {
    const named = [...new Set((status?.allocation?.devices?.results ?? []).map(({ driver = '' }) => driver))]
    if (named.every(driver => this.#endpoints.has(driver))) return named
    const node = yield* this.#options.client.get(resources.nodes, { name: this.#options.node })
    const simulated = (node.ok ? (node.value.metadata.annotations?.[simulatedDevices] ?? '') : '').split(',')
    return named.filter(driver => !simulated.some(one => one.startsWith(`${driver}=`)))
  }

  /** False: not everything was given back yet. */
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

  /** What drivers have prepared of that claim. `request`: of that one alone. */
  devicesOf(namespace: string, name: string, request?: string): readonly { readonly driver: string; readonly device: PreparedDevice }[] {
    const own = [...this.#prepared.values()].find(({ claim }) => claim.namespace === namespace && claim.name === name)
    return [...(own?.devices ?? [])].flatMap(([driver, devices = []]) =>
      devices.filter(device => isOf(device, request)).map(device => ({ driver, device }))
    )
  }

  /** What a container finds of a claim that a driver prepared; undefined: none did. A text says what is wrong. */
  *environment(claim: ResourceClaim, request: string | undefined): Flow<Record<string, string> | string | undefined> {
    const prepared = this.#prepared.get(claim.metadata.uid ?? '')
    if (prepared === undefined || prepared.devices.size === 0) return undefined
    const devices = [...prepared.devices.values()].flatMap(own => own ?? [])
    const own = devices.filter(device => isOf(device, request))
    const files = yield* ask(this.#options.files, readTimeoutMs, 'read', { directory: `${this.#options.root}/cdi` })
    const specifications = files.ok ? objectsInAll(files.value) : []
    return cdiEnvironment([...new Set(own.flatMap(({ cdiDeviceIds }) => cdiDeviceIds))], specifications)
  }

  /** What a driver says of a claim; a text: why it did not do it. */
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

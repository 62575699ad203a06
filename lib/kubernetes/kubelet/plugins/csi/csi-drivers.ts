// Calls CSI drivers on the host to mount volumes (upstream's pkg/volume/csi). A driver publishes a directory, or a link
// to one, and containers see its files.
//
// A volume is published before any container of its pod starts, and unpublished after all have exited. It is staged
// once for all pods of the node. Each operation is recorded in a file before the driver is called, so that the volume
// is also cleaned up after a kubelet restart.

import type { FoldersProtocol } from '../../../../io/folders/index.js'
import type { LocalGrpcProtocol } from '../../../../io/local-grpc/index.js'
import { ask, type Flow, type Ref, sleep } from '../../../../runtime/actor/index.js'
import { decodeBase64, setOwn } from '../../../../runtime/std/index.js'
import { type ApiClient, type ClientContext, isNotFound, resources } from '../../../client/index.js'
import type { Gates } from '../../../gates/index.js'
import type { CSIDriver, SecretReference } from '../../../kinds/index.js'
import { attachmentName, hexHash, isAttached, uniqueVolumeName } from '../../../volumes/index.js'
import { requestToken } from '../../inputs/pod-inputs.js'
import { PluginCalls, type PluginMethod } from '../calls.js'
import type { Plugin, PluginHandler } from '../registry.js'
import { CsiNodeEntry } from './csi-node.js'
import {
  abilities,
  csiCodec,
  csiMethods,
  type Entries,
  entriesOf,
  type NodeAbilities,
  type NodeInfo,
  type VolumeStats
} from './messages.js'
import { VolumeLimits } from './volume-limits.js'
import { capabilityOf, isGivenToGroup, modeFault, orderOf, podFacts, type VolumeOrder, type WantedVolume } from './volume-order.js'

export interface CsiDriversOptions {
  readonly ctx: ClientContext
  readonly client: ApiClient
  readonly local: Ref<LocalGrpcProtocol>
  readonly folders: Ref<FoldersProtocol>
  readonly node: string
  readonly root: string
  readonly gates: Gates
  /** Called when the node's status needs to be updated. */
  readonly changed: () => void
}

export type PublishedVolume =
  | {
      readonly step: 'done'
      readonly folder: string
      readonly isGivenToGroup: boolean
      readonly isPublishedAgain: boolean
      readonly canGrow: boolean
    }
  | { readonly step: 'attach' } // The volume is waiting to be attached.
  | { readonly step: 'full' } // The node cannot have more volumes attached.
  | { readonly step: 'MountDevice' | 'SetUp'; readonly name: string; readonly fault: string }

/** A staged or published volume, as it is stored in `volumes.json`. */
interface Held {
  readonly pod: string // The pod's UID.
  readonly volume: string // The volume's name in the pod spec.
  readonly driver: string
  readonly handle: string
  readonly target: string // The target path. It is empty if the volume is staged but not published.
  readonly staging: string // The staging path. It is empty if the driver does not support staging.
  readonly isAttached: boolean
}

const callTimeoutMs = 120_000 // This matches upstream's timeout for CSI calls.
const folderTimeoutMs = 10_000
const statsTimeoutMs = 5_000
const busyLookMs = 20
const resourceExhausted = 8 // The gRPC status code RESOURCE_EXHAUSTED.
const plugin = 'kubernetes.io/csi'
const decoder = new TextDecoder()

/** Aborts a volume operation with upstream's error message. */
class Fault extends Error {}

export class CsiDrivers implements PluginHandler {
  readonly type = 'CSIPlugin'
  readonly #options: CsiDriversOptions
  readonly #calls: PluginCalls
  readonly #entry: CsiNodeEntry
  readonly #limits: VolumeLimits | undefined
  readonly #endpoints = new Map<string, string>() // Keyed by driver name.
  readonly #busy = new Set<string>() // The handles of the volumes that have an operation in progress.
  readonly #staged = new Set<string>() // The paths that this kubelet incarnation has staged.
  #held: readonly Held[] | undefined // This is undefined until the file has been read.

  constructor(options: CsiDriversOptions) {
    this.#options = options
    this.#calls = new PluginCalls(options.local, csiCodec)
    this.#limits = options.gates.has('MutableCSINodeAllocatableCount') ? new VolumeLimits(options.ctx, options.client) : undefined
    this.#entry = new CsiNodeEntry(options.client, options.node, this.#limits !== undefined)
  }

  // Drivers ------------------------------------------------------------------------------------------------

  *register({ name, endpoint }: Plugin, versions: readonly string[]): Flow<string> {
    if (!versions.some(version => /^v?[01]\./.test(version)))
      return `${plugin}: RegisterPlugin for CSI driver "${name}" failed. None of the versions specified [${versions.join(' ')}] are supported.`
    const fault = yield* this.#install(name, endpoint)
    if (fault !== '') return fault
    this.#endpoints.set(name, endpoint)
    this.#limits?.start(name, () => this.#install(name, endpoint))
    return ''
  }

  *#install(name: string, endpoint: string): Flow<string> {
    const info = yield* this.#calls.ask<NodeInfo>(endpoint, csiMethods.info, {}, callTimeoutMs)
    return info.ok ? yield* this.#entry.install(name, info.value) : info.error.detail
  }

  *gone({ name }: Plugin): Flow<void> {
    this.#endpoints.delete(name)
    this.#limits?.stop(name)
    yield* this.#entry.uninstall(name)
  }

  // Volumes ------------------------------------------------------------------------------------------------

  /** The volumes that must not be detached, named as in the Node's `status.volumesInUse`. */
  get inUse(): readonly string[] {
    const names = (this.#held ?? []).filter(one => one.isAttached).map(({ driver, handle }) => uniqueVolumeName(driver, handle))
    return [...new Set(names)].sort()
  }

  holds(pod: string): boolean {
    return this.#held?.some(one => one.pod === pod) === true
  }

  /** Returns the UIDs of the pods that have volumes, including those recorded before a kubelet restart. */
  *pods(): Flow<ReadonlySet<string>> {
    return new Set((yield* this.#known()).map(({ pod }) => pod))
  }

  *publish(wanted: WantedVolume): Flow<PublishedVolume> {
    const order = orderOf(wanted)
    return yield* this.#alone(order.handle, this.#publish(wanted, order))
  }

  /** Asks the driver to expand a published volume to `bytes`. Returns an error message if that fails. */
  *grow(wanted: WantedVolume, bytes: number): Flow<string | undefined> {
    const order = orderOf(wanted)
    const held = (yield* this.#known()).find(one => one.pod === wanted.pod.metadata.uid && one.volume === wanted.volume.name)
    if (held === undefined) return 'it is not published'
    return yield* this.#alone(order.handle, this.#grow(held, order, bytes, wanted.persistent?.spec.csi?.nodeExpandSecretRef))
  }

  *#grow(held: Held, order: VolumeOrder, requiredBytes: number, secret: SecretReference | undefined): Flow<string | undefined> {
    try {
      const volumeCapability = capabilityOf(order, yield* this.#abilities(order.driver), undefined)
      const secrets = yield* this.#secret(secret, 'NodeExpandSecretRef')
      const where = { volumeId: order.handle, volumePath: held.target, stagingTargetPath: held.staging }
      yield* this.#ask(order.driver, csiMethods.expand, { ...where, capacityRange: { requiredBytes }, volumeCapability, secrets })
      return undefined
    } catch (error) {
      if (!(error instanceof Fault)) throw error
      return error.message
    }
  }

  /**
   * Returns the drivers' statistics for a pod's volumes, keyed by their names in the pod spec. Volumes without
   * statistics are omitted.
   */
  *stats(pod: string): Flow<ReadonlyMap<string, VolumeStats>> {
    const found = new Map<string, VolumeStats>()
    for (const { pod: of, volume, driver, handle, target, staging } of this.#held ?? []) {
      const endpoint = this.#endpoints.get(driver)
      if (of !== pod || target === '' || endpoint === undefined) continue
      const asked = { volumeId: handle, volumePath: target, stagingTargetPath: staging }
      const answer = yield* this.#calls.ask<VolumeStats>(endpoint, csiMethods.stats, asked, statsTimeoutMs)
      if (answer.ok && answer.value.usage.length > 0) found.set(volume, answer.value)
    }
    return found
  }

  /** Unpublishes all volumes of a pod. Returns false if some could not be unpublished yet. */
  *unpublish(pod: string): Flow<boolean> {
    let isDone = true
    for (const one of yield* this.#known()) {
      if (one.pod !== pod) continue
      const fault = yield* this.#alone(one.handle, this.#giveBack(one))
      if (fault === undefined) continue
      isDone = false
      this.#options.ctx.log('volume is not given back', { volume: one.handle, driver: one.driver, why: fault })
    }
    return isDone
  }

  /** Allows only one operation per volume at a time, which CSI drivers may rely on. */
  *#alone<T>(handle: string, flow: Flow<T>): Flow<T> {
    while (this.#busy.has(handle)) yield* sleep('real', busyLookMs)
    this.#busy.add(handle)
    try {
      return yield* flow
    } finally {
      this.#busy.delete(handle)
    }
  }

  *#publish(wanted: WantedVolume, order: VolumeOrder): Flow<PublishedVolume> {
    let step: 'MountDevice' | 'SetUp' = order.isPersistent ? 'MountDevice' : 'SetUp'
    try {
      const its = yield* this.#driverOf(order.driver)
      const context = order.isPersistent && isAttached(its) ? yield* this.#attached(wanted, its) : {}
      if (typeof context === 'string') return { step: context }
      const can = yield* this.#abilities(order.driver)
      const fsGroup = wanted.pod.spec.securityContext?.fsGroup
      const request = { volumeId: order.handle, publishContext: entriesOf(context), volumeCapability: capabilityOf(order, can, fsGroup) }
      const staging = order.isPersistent && can.has(abilities.stage) ? this.#stagingOf(order) : ''
      const held = this.#heldFor(wanted, order, staging, order.isPersistent && isAttached(its))
      if (staging !== '') yield* this.#stage(held, order, request)
      step = 'SetUp'
      const fault = modeFault(order, its)
      if (fault !== undefined) throw new Fault(`${plugin}: mounter.SetupAt failed to check volume lifecycle mode: ${fault}`)
      const tokens = yield* this.#tokens(wanted, its)
      const inSecrets = its?.spec.serviceAccountTokenInSecrets === true
      const attributes = { ...order.attributes, ...(its?.spec.podInfoOnMount && podFacts(wanted.pod, order)), ...(!inSecrets && tokens) }
      const secrets = [...(yield* this.#secret(order.publishSecret, 'NodePublishSecretRef')), ...(inSecrets ? entriesOf(tokens) : [])]
      yield* this.#note(held)
      yield* this.#makeFolder(parentOf(held.target))
      const all = { ...request, secrets, volumeContext: entriesOf(attributes), readonly: order.isReadOnly }
      yield* this.#ask(order.driver, csiMethods.publish, { ...all, stagingTargetPath: staging, targetPath: held.target })
      // Drivers may leave it to the container orchestrator to create the target directory.
      if (!order.isBlock) yield* this.#makeFolder(held.target)
      const isPublishedAgain = its?.spec.requiresRepublish === true
      const canGrow = order.isPersistent && can.has(abilities.expand)
      return { step: 'done', folder: held.target, isGivenToGroup: isGivenToGroup(order, its, can), isPublishedAgain, canGrow }
    } catch (error) {
      if (!(error instanceof Fault)) throw error
      return { step, name: order.name, fault: error.message }
    }
  }

  *#stage(held: Held, order: VolumeOrder, request: object): Flow<void> {
    if (this.#staged.has(held.staging)) return
    const secrets = yield* this.#secret(order.stageSecret, 'NodeStageSecretRef')
    yield* this.#note({ ...held, target: '' })
    yield* this.#makeFolder(held.staging)
    const all = { ...request, secrets, volumeContext: entriesOf(order.attributes), stagingTargetPath: held.staging }
    yield* this.#ask(order.driver, csiMethods.stage, all)
    this.#staged.add(held.staging)
  }

  /** Unpublishes a volume, and unstages it if no other pod uses it. Returns an error message if that fails. */
  *#giveBack(one: Held): Flow<string | undefined> {
    try {
      if (one.target !== '') {
        yield* this.#ask(one.driver, csiMethods.unpublish, { volumeId: one.handle, targetPath: one.target })
        // This removes empty parents up to the pod's directory.
        yield* this.#removeFolders(one.target, one.target.startsWith(this.#devices) ? 2 : 5)
      }
      const isShared = (yield* this.#known()).some(other => other !== one && other.staging === one.staging)
      if (one.staging !== '' && !isShared) {
        yield* this.#note({ ...one, target: '' })
        this.#staged.delete(one.staging)
        yield* this.#ask(one.driver, csiMethods.unstage, { volumeId: one.handle, stagingTargetPath: one.staging })
        yield* this.#removeFolders(one.staging, 2)
      }
      yield* this.#keep((yield* this.#known()).filter(other => !isSame(other, one)))
      return undefined
    } catch (error) {
      if (!(error instanceof Fault)) throw error
      return error.message
    }
  }

  // Inputs of driver calls ---------------------------------------------------------------------------------

  *#driverOf(name: string): Flow<CSIDriver | undefined> {
    const found = yield* this.#options.client.get(resources.csiDrivers, { name })
    if (found.ok || isNotFound(found)) return found.ok ? found.value : undefined
    throw new Fault(found.error.message)
  }

  /** Returns the metadata of the volume's VolumeAttachment, or the reason why the volume is not attached. */
  *#attached({ persistent }: WantedVolume, its: CSIDriver | undefined): Flow<Readonly<Record<string, string>> | 'attach' | 'full'> {
    if (persistent === undefined) return {}
    const { client, node } = this.#options
    const found = yield* client.get(resources.volumeAttachments, { name: attachmentName(persistent, node) })
    if (!found.ok || found.value.metadata.deletionTimestamp !== undefined) return 'attach'
    const {
      status,
      spec: { attacher = '' }
    } = found.value
    if (status?.attached === true) return status.attachmentMetadata ?? {}
    if (status?.attachError?.errorCode !== resourceExhausted || !its?.spec.nodeAllocatableUpdatePeriodSeconds) return 'attach'
    const endpoint = this.#endpoints.get(attacher)
    if (endpoint !== undefined) yield* this.#install(attacher, endpoint)
    return 'full'
  }

  *#abilities(driver: string): Flow<ReadonlySet<number>> {
    const { capabilities } = yield* this.#ask<NodeAbilities>(driver, csiMethods.abilities, {})
    return new Set(capabilities.map(({ rpc }) => rpc?.type ?? 0))
  }

  *#tokens({ pod }: WantedVolume, its: CSIDriver | undefined): Flow<Readonly<Record<string, string>>> {
    const { tokenRequests = [] } = its?.spec ?? {}
    if (tokenRequests.length === 0) return {}
    const tokens: Record<string, object> = {}
    for (const { audience = '', expirationSeconds } of tokenRequests) {
      const token = yield* requestToken(this.#options, pod, audience, expirationSeconds)
      if (token === undefined) throw new Fault(`${plugin}: mounter.SetUpAt failed to get service accoount token attributes: no token`)
      setOwn(tokens, audience, token)
    }
    return { 'csi.storage.k8s.io/serviceAccount.tokens': JSON.stringify(tokens) }
  }

  *#secret(ref: SecretReference | undefined, field: string): Flow<Entries> {
    if (ref === undefined) return []
    const { namespace = '', name = '' } = ref
    const found = yield* this.#options.client.get(resources.secrets, { namespace, name })
    if (!found.ok) {
      const why = `failed to find the secret ${name} in the namespace ${namespace} with error: ${found.error.message}`
      throw new Fault(`fetching ${field} ${namespace}/${name} failed: ${plugin}: ${why}`)
    }
    return Object.entries(found.value.data ?? {}).map(([key, value]) => ({ key, value: decoder.decode(decodeBase64(value)) }))
  }

  *#ask<T>(driver: string, method: PluginMethod, request: object): Flow<T> {
    const endpoint = this.#endpoints.get(driver)
    if (endpoint === undefined)
      throw new Fault(`${plugin}: failed to get CSI client: driver name ${driver} not found in the list of registered CSI drivers`)
    const answer = yield* this.#calls.ask<T>(endpoint, method, request, callTimeoutMs)
    if (!answer.ok) throw new Fault(answer.error.detail)
    return answer.value
  }

  // Paths and stored records -------------------------------------------------------------------------------

  #stagingOf({ driver, handle, isBlock, name }: VolumeOrder): string {
    if (isBlock) return `${this.#devices}/staging/${name}`
    return `${this.#options.root}/plugins/${plugin}/${driver}/${hexHash(handle)}/globalmount`
  }

  get #devices(): string {
    return `${this.#options.root}/plugins/${plugin}/volumeDevices`
  }

  #heldFor({ pod, volume }: WantedVolume, { driver, handle, name, isBlock }: VolumeOrder, staging: string, attached: boolean): Held {
    const { uid = '' } = pod.metadata
    const folder = `${this.#options.root}/pods/${uid}/volumes/kubernetes.io~csi/${name}`
    const target = isBlock ? `${this.#devices}/publish/${name}/${uid}` : `${folder}/mount`
    return { pod: uid, volume: volume.name, driver, handle, target, staging, isAttached: attached }
  }

  *#makeFolder(path: string): Flow<void> {
    const made = yield* ask(this.#options.folders, folderTimeoutMs, 'make', { path })
    if (!made.ok) throw new Fault(`${plugin}: mounter.SetUpAt failed to create dir "${path}":  ${made.error.detail}`)
  }

  /** Removes the directory and then its parents while they are empty, at most `count` directories in total. */
  *#removeFolders(path: string, count: number): Flow<void> {
    for (let [at, left] = [path, count]; left > 0; at = parentOf(at), left--) {
      const gone = yield* ask(this.#options.folders, folderTimeoutMs, 'remove', { path: at })
      if (!gone.ok || !gone.value) return
    }
  }

  get #file(): { readonly path: string } {
    return { path: `${this.#options.root}/volumes.json` }
  }

  *#known(): Flow<readonly Held[]> {
    if (this.#held === undefined) {
      const text = yield* ask(this.#options.folders, folderTimeoutMs, 'read', this.#file)
      this.#held ??= text.ok && text.value !== null ? (JSON.parse(text.value) as readonly Held[]) : []
    }
    return this.#held
  }

  *#note(one: Held): Flow<void> {
    const others = (yield* this.#known()).filter(other => !isSame(other, one))
    yield* this.#keep([...others, one])
  }

  *#keep(held: readonly Held[]): Flow<void> {
    this.#held = held
    const written = yield* ask(this.#options.folders, folderTimeoutMs, 'write', { ...this.#file, text: JSON.stringify(held) })
    this.#options.changed()
    if (!written.ok) throw new Fault(`${plugin}: failed to save volume info data: ${written.error.detail}`)
  }
}

const isSame = (a: Held, b: Held): boolean => a.pod === b.pod && a.volume === b.volume
const parentOf = (path: string): string => path.slice(0, path.lastIndexOf('/'))

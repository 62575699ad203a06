// Calls CSI drivers on the host to mount volumes (upstream's pkg/volume/csi). A driver publishes a directory, or a link
// to one, and containers see its files.
//
// A volume is published before any container of its pod starts, and unpublished after all have exited. It is staged
// once for all pods of the node. Each operation is recorded in a file before the driver is called, so that the volume
// is also cleaned up after a kubelet restart.

import type { FoldersProtocol } from '../../../../io/driver-directories/index.js'
import type { LocalGrpcProtocol } from '../../../../io/local-grpc/index.js'
import { ask, type Flow, type Ref, sleep } from '../../../../runtime/actor/index.js'
import { setOwn } from '../../../../runtime/std/index.js'
import { type ApiClient, type ClientContext, isNotFound, resources } from '../../../client/index.js'
import type { Gates } from '../../../feature-gates/index.js'
import type { CSIDriver, SecretReference } from '../../../kinds/index.js'
import { attachmentName, hexHash, requiresAttach, uniqueVolumeName } from '../../../volumes/index.js'
import { requestToken } from '../../inputs/fetch-volume-and-env-sources.js'
import { PluginClient, type PluginMethod } from '../plugin-client.js'
import type { KubeletPlugin, PluginHandler } from '../registry.js'
import { CsiNodeInfoWriter } from './csi-node.js'
import {
  type CsiNodeCapabilities,
  type CsiNodeInfo,
  csiCodec,
  csiMethods,
  entriesOf,
  type MapEntries,
  nodeCapabilities,
  type VolumeStats
} from './messages.js'
import { VolumeLimits } from './volume-limits.js'
import {
  type CsiPodVolume,
  type CsiVolumeSpec,
  capabilityOf,
  csiVolumeSpecOf,
  podInfoAttributes,
  shouldApplyFsGroup,
  validateLifecycleMode
} from './volume-spec.js'

export interface CsiDriversOptions {
  readonly ctx: ClientContext
  readonly client: ApiClient
  readonly local: Ref<LocalGrpcProtocol>
  readonly folders: Ref<FoldersProtocol>
  readonly node: string
  readonly root: string
  readonly gates: Gates
  /** Called when the node's status needs to be updated. */
  readonly onStatusChange: () => void
}

export type PublishedVolume =
  | {
      readonly step: 'done'
      readonly folder: string
      readonly appliesFsGroup: boolean
      readonly requiresRepublish: boolean
      readonly canExpand: boolean
    }
  | { readonly step: 'attach' } // The volume is waiting to be attached.
  | { readonly step: 'full' } // The node cannot have more volumes attached.
  | { readonly step: 'MountDevice' | 'SetUp'; readonly name: string; readonly error: string }

/** A staged or published volume, as it is stored in `volumes.json`. */
interface VolumeRecord {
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
const lockPollMs = 20
const resourceExhausted = 8 // The gRPC status code RESOURCE_EXHAUSTED.
const plugin = 'kubernetes.io/csi'
const decoder = new TextDecoder()

/** Aborts a volume operation with upstream's error message. */
class CsiError extends Error {}

export class CsiDrivers implements PluginHandler {
  readonly type = 'CSIPlugin'
  readonly #options: CsiDriversOptions
  readonly #rpc: PluginClient
  readonly #nodeInfo: CsiNodeInfoWriter
  readonly #limits: VolumeLimits | undefined
  readonly #endpoints = new Map<string, string>() // Keyed by driver name.
  readonly #busy = new Set<string>() // The handles of the volumes that have an operation in progress.
  readonly #staged = new Set<string>() // The paths that this kubelet incarnation has staged.
  #records: readonly VolumeRecord[] | undefined // This is undefined until the file has been read.

  constructor(options: CsiDriversOptions) {
    this.#options = options
    this.#rpc = new PluginClient(options.local, csiCodec)
    this.#limits = options.gates.has('MutableCSINodeAllocatableCount')
      ? new VolumeLimits(options.ctx, options.client)
      : undefined
    this.#nodeInfo = new CsiNodeInfoWriter(options.client, options.node, this.#limits !== undefined)
  }

  // Drivers ------------------------------------------------------------------------------------------------

  *register({ name, endpoint }: KubeletPlugin, versions: readonly string[]): Flow<string> {
    if (!versions.some(version => /^v?[01]\./.test(version)))
      return `${plugin}: RegisterPlugin for CSI driver "${name}" failed. None of the versions specified [${versions.join(' ')}] are supported.`
    const problem = yield* this.#install(name, endpoint)
    if (problem !== '') return problem
    this.#endpoints.set(name, endpoint)
    this.#limits?.start(name, () => this.#install(name, endpoint))
    return ''
  }

  *#install(name: string, endpoint: string): Flow<string> {
    const info = yield* this.#rpc.invoke<CsiNodeInfo>(endpoint, csiMethods.info, {}, callTimeoutMs)
    return info.ok ? yield* this.#nodeInfo.install(name, info.value) : info.error.detail
  }

  *deregister({ name }: KubeletPlugin): Flow<void> {
    this.#endpoints.delete(name)
    this.#limits?.stop(name)
    yield* this.#nodeInfo.uninstall(name)
  }

  // Volumes ------------------------------------------------------------------------------------------------

  /** The volumes that must not be detached, named as in the Node's `status.volumesInUse`. */
  get inUse(): readonly string[] {
    const names = (this.#records ?? [])
      .filter(entry => entry.isAttached)
      .map(({ driver, handle }) => uniqueVolumeName(driver, handle))
    return [...new Set(names)].sort()
  }

  hasVolumesOf(pod: string): boolean {
    return this.#records?.some(entry => entry.pod === pod) === true
  }

  /** Returns the UIDs of the pods that have volumes, including those recorded before a kubelet restart. */
  *pods(): Flow<ReadonlySet<string>> {
    return new Set((yield* this.#loadRecords()).map(({ pod }) => pod))
  }

  *publish(podVolume: CsiPodVolume): Flow<PublishedVolume> {
    const spec = csiVolumeSpecOf(podVolume)
    return yield* this.#withVolumeLock(spec.handle, this.#publish(podVolume, spec))
  }

  /** Asks the driver to expand a published volume to `bytes`. Returns an error message if that fails. */
  *expand(podVolume: CsiPodVolume, bytes: number): Flow<string | undefined> {
    const spec = csiVolumeSpecOf(podVolume)
    const record = (yield* this.#loadRecords()).find(
      entry => entry.pod === podVolume.pod.metadata.uid && entry.volume === podVolume.volume.name
    )
    if (record === undefined) return 'it is not published'
    return yield* this.#withVolumeLock(
      spec.handle,
      this.#expand(record, spec, bytes, podVolume.persistent?.spec.csi?.nodeExpandSecretRef)
    )
  }

  *#expand(
    record: VolumeRecord,
    spec: CsiVolumeSpec,
    requiredBytes: number,
    secret: SecretReference | undefined
  ): Flow<string | undefined> {
    try {
      const volumeCapability = capabilityOf(spec, yield* this.#fetchCapabilities(spec.driver), undefined)
      const secrets = yield* this.#secret(secret, 'NodeExpandSecretRef')
      const location = { volumeId: spec.handle, volumePath: record.target, stagingTargetPath: record.staging }
      yield* this.#call(spec.driver, csiMethods.expand, {
        ...location,
        capacityRange: { requiredBytes },
        volumeCapability,
        secrets
      })
      return undefined
    } catch (error) {
      if (!(error instanceof CsiError)) throw error
      return error.message
    }
  }

  /**
   * Returns the drivers' statistics for a pod's volumes, keyed by their names in the pod spec. Volumes without
   * statistics are omitted.
   */
  *stats(pod: string): Flow<ReadonlyMap<string, VolumeStats>> {
    const found = new Map<string, VolumeStats>()
    for (const { pod: podUid, volume, driver, handle, target, staging } of this.#records ?? []) {
      const endpoint = this.#endpoints.get(driver)
      if (podUid !== pod || target === '' || endpoint === undefined) continue
      const request = { volumeId: handle, volumePath: target, stagingTargetPath: staging }
      const response = yield* this.#rpc.invoke<VolumeStats>(endpoint, csiMethods.stats, request, statsTimeoutMs)
      if (response.ok && response.value.usage.length > 0) found.set(volume, response.value)
    }
    return found
  }

  /** Unpublishes all volumes of a pod. Returns false if some could not be unpublished yet. */
  *unpublish(pod: string): Flow<boolean> {
    let isDone = true
    for (const entry of yield* this.#loadRecords()) {
      if (entry.pod !== pod) continue
      const problem = yield* this.#withVolumeLock(entry.handle, this.#tearDown(entry))
      if (problem === undefined) continue
      isDone = false
      this.#options.ctx.log('volume is not given back', { volume: entry.handle, driver: entry.driver, why: problem })
    }
    return isDone
  }

  /** Allows only one operation per volume at a time, which CSI drivers may rely on. */
  *#withVolumeLock<T>(handle: string, flow: Flow<T>): Flow<T> {
    while (this.#busy.has(handle)) yield* sleep('monotonic', lockPollMs)
    this.#busy.add(handle)
    try {
      return yield* flow
    } finally {
      this.#busy.delete(handle)
    }
  }

  *#publish(podVolume: CsiPodVolume, spec: CsiVolumeSpec): Flow<PublishedVolume> {
    let step: 'MountDevice' | 'SetUp' = spec.isPersistent ? 'MountDevice' : 'SetUp'
    try {
      const csiDriver = yield* this.#driverOf(spec.driver)
      const context =
        spec.isPersistent && requiresAttach(csiDriver) ? yield* this.#fetchPublishContext(podVolume, csiDriver) : {}
      if (typeof context === 'string') return { step: context }
      const supported = yield* this.#fetchCapabilities(spec.driver)
      const fsGroup = podVolume.pod.spec.securityContext?.fsGroup
      const request = {
        volumeId: spec.handle,
        publishContext: entriesOf(context),
        volumeCapability: capabilityOf(spec, supported, fsGroup)
      }
      const staging = spec.isPersistent && supported.has(nodeCapabilities.stage) ? this.#stagingOf(spec) : ''
      const record = this.#recordFor(podVolume, spec, staging, spec.isPersistent && requiresAttach(csiDriver))
      if (staging !== '') yield* this.#stage(record, spec, request)
      step = 'SetUp'
      const problem = validateLifecycleMode(spec, csiDriver)
      if (problem !== undefined)
        throw new CsiError(`${plugin}: mounter.SetupAt failed to check volume lifecycle mode: ${problem}`)
      const tokens = yield* this.#tokens(podVolume, csiDriver)
      const inSecrets = csiDriver?.spec.serviceAccountTokenInSecrets === true
      const attributes = {
        ...spec.attributes,
        ...(csiDriver?.spec.podInfoOnMount && podInfoAttributes(podVolume.pod, spec)),
        ...(!inSecrets && tokens)
      }
      const secrets = [
        ...(yield* this.#secret(spec.publishSecret, 'NodePublishSecretRef')),
        ...(inSecrets ? entriesOf(tokens) : [])
      ]
      yield* this.#saveRecord(record)
      yield* this.#makeFolder(parentOf(record.target))
      const fullRequest = { ...request, secrets, volumeContext: entriesOf(attributes), readonly: spec.isReadOnly }
      yield* this.#call(spec.driver, csiMethods.publish, {
        ...fullRequest,
        stagingTargetPath: staging,
        targetPath: record.target
      })
      // Drivers may leave it to the container orchestrator to create the target directory.
      if (!spec.isBlock) yield* this.#makeFolder(record.target)
      const requiresRepublish = csiDriver?.spec.requiresRepublish === true
      const canExpand = spec.isPersistent && supported.has(nodeCapabilities.expand)
      return {
        step: 'done',
        folder: record.target,
        appliesFsGroup: shouldApplyFsGroup(spec, csiDriver, supported),
        requiresRepublish,
        canExpand
      }
    } catch (error) {
      if (!(error instanceof CsiError)) throw error
      return { step, name: spec.name, error: error.message }
    }
  }

  *#stage(record: VolumeRecord, spec: CsiVolumeSpec, request: object): Flow<void> {
    if (this.#staged.has(record.staging)) return
    const secrets = yield* this.#secret(spec.stageSecret, 'NodeStageSecretRef')
    yield* this.#saveRecord({ ...record, target: '' })
    yield* this.#makeFolder(record.staging)
    const fullRequest = {
      ...request,
      secrets,
      volumeContext: entriesOf(spec.attributes),
      stagingTargetPath: record.staging
    }
    yield* this.#call(spec.driver, csiMethods.stage, fullRequest)
    this.#staged.add(record.staging)
  }

  /** Unpublishes a volume, and unstages it if no other pod uses it. Returns an error message if that fails. */
  *#tearDown(entry: VolumeRecord): Flow<string | undefined> {
    try {
      if (entry.target !== '') {
        yield* this.#call(entry.driver, csiMethods.unpublish, { volumeId: entry.handle, targetPath: entry.target })
        // Empty parent directories are removed too: up to the pod's directory, or up to the volume's directory for a
        // block device.
        yield* this.#removeFolders(entry.target, entry.target.startsWith(this.#devicesDirectory) ? 2 : 5)
      }
      const isShared = (yield* this.#loadRecords()).some(other => other !== entry && other.staging === entry.staging)
      if (entry.staging !== '' && !isShared) {
        yield* this.#saveRecord({ ...entry, target: '' })
        this.#staged.delete(entry.staging)
        yield* this.#call(entry.driver, csiMethods.unstage, {
          volumeId: entry.handle,
          stagingTargetPath: entry.staging
        })
        yield* this.#removeFolders(entry.staging, 2)
      }
      yield* this.#saveRecords((yield* this.#loadRecords()).filter(other => !isSame(other, entry)))
      return undefined
    } catch (error) {
      if (!(error instanceof CsiError)) throw error
      return error.message
    }
  }

  // Inputs of driver calls ---------------------------------------------------------------------------------

  *#driverOf(name: string): Flow<CSIDriver | undefined> {
    const found = yield* this.#options.client.get(resources.csiDrivers, { name })
    if (found.ok || isNotFound(found)) return found.ok ? found.value : undefined
    throw new CsiError(found.error.message)
  }

  /** Returns the metadata of the volume's VolumeAttachment, or the reason why the volume is not attached. */
  *#fetchPublishContext(
    { persistent }: CsiPodVolume,
    csiDriver: CSIDriver | undefined
  ): Flow<Readonly<Record<string, string>> | 'attach' | 'full'> {
    if (persistent === undefined) return {}
    const { client, node } = this.#options
    const found = yield* client.get(resources.volumeAttachments, { name: attachmentName(persistent, node) })
    if (!found.ok || found.value.metadata.deletionTimestamp !== undefined) return 'attach'
    const {
      status,
      spec: { attacher = '' }
    } = found.value
    if (status?.attached === true) return status.attachmentMetadata ?? {}
    if (status?.attachError?.errorCode !== resourceExhausted || !csiDriver?.spec.nodeAllocatableUpdatePeriodSeconds)
      return 'attach'
    const endpoint = this.#endpoints.get(attacher)
    if (endpoint !== undefined) yield* this.#install(attacher, endpoint)
    return 'full'
  }

  *#fetchCapabilities(driver: string): Flow<ReadonlySet<number>> {
    const { capabilities } = yield* this.#call<CsiNodeCapabilities>(driver, csiMethods.abilities, {})
    return new Set(capabilities.map(({ rpc }) => rpc?.type ?? 0))
  }

  *#tokens({ pod }: CsiPodVolume, csiDriver: CSIDriver | undefined): Flow<Readonly<Record<string, string>>> {
    const { tokenRequests = [] } = csiDriver?.spec ?? {}
    if (tokenRequests.length === 0) return {}
    const tokens: Record<string, object> = {}
    for (const { audience = '', expirationSeconds } of tokenRequests) {
      const token = yield* requestToken(this.#options, pod, audience, expirationSeconds)
      if (token === undefined)
        throw new CsiError(`${plugin}: mounter.SetUpAt failed to get service accoount token attributes: no token`)
      setOwn(tokens, audience, token)
    }
    return { 'csi.storage.k8s.io/serviceAccount.tokens': JSON.stringify(tokens) }
  }

  *#secret(ref: SecretReference | undefined, field: string): Flow<MapEntries> {
    if (ref === undefined) return []
    const { namespace = '', name = '' } = ref
    const found = yield* this.#options.client.get(resources.secrets, { namespace, name })
    if (!found.ok) {
      const cause = `failed to find the secret ${name} in the namespace ${namespace} with error: ${found.error.message}`
      throw new CsiError(`fetching ${field} ${namespace}/${name} failed: ${plugin}: ${cause}`)
    }
    return Object.entries(found.value.data ?? {}).map(([key, value]) => ({
      key,
      value: decoder.decode(Uint8Array.fromBase64(value))
    }))
  }

  *#call<T>(driver: string, method: PluginMethod, request: object): Flow<T> {
    const endpoint = this.#endpoints.get(driver)
    if (endpoint === undefined)
      throw new CsiError(
        `${plugin}: failed to get CSI client: driver name ${driver} not found in the list of registered CSI drivers`
      )
    const response = yield* this.#rpc.invoke<T>(endpoint, method, request, callTimeoutMs)
    if (!response.ok) throw new CsiError(response.error.detail)
    return response.value
  }

  // Paths and stored records -------------------------------------------------------------------------------

  #stagingOf({ driver, handle, isBlock, name }: CsiVolumeSpec): string {
    if (isBlock) return `${this.#devicesDirectory}/staging/${name}`
    return `${this.#options.root}/plugins/${plugin}/${driver}/${hexHash(handle)}/globalmount`
  }

  get #devicesDirectory(): string {
    return `${this.#options.root}/plugins/${plugin}/volumeDevices`
  }

  #recordFor(
    { pod, volume }: CsiPodVolume,
    { driver, handle, name, isBlock }: CsiVolumeSpec,
    staging: string,
    attached: boolean
  ): VolumeRecord {
    const { uid = '' } = pod.metadata
    const folder = `${this.#options.root}/pods/${uid}/volumes/kubernetes.io~csi/${name}`
    const target = isBlock ? `${this.#devicesDirectory}/publish/${name}/${uid}` : `${folder}/mount`
    return { pod: uid, volume: volume.name, driver, handle, target, staging, isAttached: attached }
  }

  *#makeFolder(path: string): Flow<void> {
    const created = yield* ask(this.#options.folders, folderTimeoutMs, 'make', { path })
    if (!created.ok)
      throw new CsiError(`${plugin}: mounter.SetUpAt failed to create dir "${path}":  ${created.error.detail}`)
  }

  /** Removes the directory and then its parents while they are empty, at most `count` directories in total. */
  *#removeFolders(path: string, count: number): Flow<void> {
    for (let [current, remaining] = [path, count]; remaining > 0; current = parentOf(current), remaining--) {
      const removed = yield* ask(this.#options.folders, folderTimeoutMs, 'remove', { path: current })
      if (!removed.ok || !removed.value) return
    }
  }

  get #file(): { readonly path: string } {
    return { path: `${this.#options.root}/volumes.json` }
  }

  *#loadRecords(): Flow<readonly VolumeRecord[]> {
    if (this.#records === undefined) {
      const text = yield* ask(this.#options.folders, folderTimeoutMs, 'read', this.#file)
      this.#records ??= text.ok && text.value !== null ? (JSON.parse(text.value) as readonly VolumeRecord[]) : []
    }
    return this.#records
  }

  *#saveRecord(entry: VolumeRecord): Flow<void> {
    const others = (yield* this.#loadRecords()).filter(other => !isSame(other, entry))
    yield* this.#saveRecords([...others, entry])
  }

  *#saveRecords(records: readonly VolumeRecord[]): Flow<void> {
    this.#records = records
    const written = yield* ask(this.#options.folders, folderTimeoutMs, 'write', {
      ...this.#file,
      text: JSON.stringify(records)
    })
    this.#options.onStatusChange()
    if (!written.ok) throw new CsiError(`${plugin}: failed to save volume info data: ${written.error.detail}`)
  }
}

const isSame = (a: VolumeRecord, b: VolumeRecord): boolean => a.pod === b.pod && a.volume === b.volume
const parentOf = (path: string): string => path.slice(0, path.lastIndexOf('/'))

// Manages the volumes of one pod from their first mount until the pod terminates, and keeps them in sync with the
// ConfigMaps, Secrets and labels that they project.

import { type Flow, type FlowHandle, sleep } from '../../../runtime/actor/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import { BackOff, resources } from '../../client/index.js'
import type { PersistentVolume, Pod, Volume } from '../../kinds/index.js'
import { claimNameOf, claimNamesOf, localPath, localVolumesPath } from '../../volumes/index.js'
import { resolvedFlow, type VolumeFiles } from '../container-runtime-interface.js'
import { cacheSyncFailure, type ProjectedKind, type ProjectedObject } from '../inputs/configmap-secret-watches.js'
import { downwardApiContext, type FetchedToken, fetchToken } from '../inputs/fetch-volume-and-env-sources.js'
import { withMissingInputHint } from '../inputs/missing-input-hint.js'
import { eventReferenceOf, type PodHost } from '../pod-worker-dependencies.js'
import { CertificateSources, hasCertificates } from './certificate-sources.js'
import type { ClaimedVolume } from './claimed-volume.js'
import { CsiVolumes } from './csi-volumes.js'
import { describeDataLoss } from './data-loss-warning.js'
import { type ExpandableVolume, expandVolume } from './expansion.js'
import { imageFiles } from './image-volume.js'
import { withHostMounts } from './mounts-from-command-line.js'
import {
  buildPodVolumes,
  type MountFailure,
  nodeRootVolume,
  processStep,
  type TokenSpec,
  type VolumeSources,
  type VolumesResult,
  volumeSources
} from './volume-files.js'

/** Where upstream's plugin mounts the devices of local volumes. */
const localMounts = '/var/lib/kubelet/plugins/kubernetes.io/local-volume/mounts'
/** The bounds of upstream's mount back-off. */
export const mountRetryMs = { min: 500, max: 122_000 }
const rootCa = 'kube-root-ca.crt'
const watchPollMs = 5
const watchTimeoutMs = 500 // How long a mount waits for an object that another component is about to create.
const inheritedPollMs = 1_000
const resumeRetryMs = { baseMs: 250, maxMs: 30_000 }
const expansionPollMs = 10_000
const renewalRetryMs = 60_000 // This matches the sync period of upstream's kubelet.

const projectedKinds = ['configMaps', 'secrets'] as const

const tokenKeyOf = ({ audience, seconds }: TokenSpec): string => `${seconds} ${audience}`

export interface PodVolumesOwner {
  readonly pod: Pod
  readonly podIp: string
  /** Called when a failed mount may now succeed, or `refresh` would change the files. */
  handleSourceChange(): void
}

export class PodVolumes {
  /** Why the last attempt to mount the volumes failed. */
  problem: string | undefined
  readonly #host: PodHost
  readonly #owner: PodVolumesOwner
  /** Keyed by kind and name. Objects that do not exist have no entry. */
  readonly #objects = new Map<string, ProjectedObject>()
  readonly #tokens = new Map<string, FetchedToken>() // Keyed by audience and lifetime.
  #renewing: FlowHandle | undefined
  #expanding: FlowHandle | undefined
  readonly #claims = new Map<string, ClaimedVolume>()
  readonly #csi: CsiVolumes
  readonly #releases = new Map<string, () => void>() // Functions that stop the watches.
  #files: readonly VolumeFiles[] | undefined
  /** The files that were mounted when the pod's runtime died or was replaced. */
  #lastFiles: readonly VolumeFiles[] | undefined
  #lastBuildOk = true
  #isReleased = false // True if the pod has ended since the last mount began.
  #certificates: CertificateSources | undefined
  #resuming: FlowHandle | undefined

  constructor(host: PodHost, owner: PodVolumesOwner) {
    this.#host = host
    this.#owner = owner
    this.#csi = new CsiVolumes(host, owner)
  }

  /** Whether some volume is not attached to the node yet. */
  get isWaiting(): boolean {
    return this.#csi.isWaiting
  }

  get rejection(): CsiVolumes['rejection'] {
    return this.#csi.rejection
  }

  /** This is undefined until the volumes are mounted. */
  get files(): readonly VolumeFiles[] | undefined {
    return this.#files
  }

  /** Returns false if the volumes cannot be mounted yet. The reason is reported as an event. */
  *mount(): Flow<boolean> {
    if (this.#files !== undefined) return true
    this.#isReleased = false
    const built = this.#lastFiles === undefined ? yield* this.#fetchAndBuild() : this.#rebuild(this.#lastFiles)
    const result = built.ok ? yield* this.#provide(built) : built
    if (result.ok) this.#files ??= result.volumes
    else this.#reportFailure(result)
    if (result.ok && this.#expandableVolumes().length > 0) this.#expanding ??= this.#host.ctx.run(this.#expandLoop())
    if (this.#tokens.size > 0) this.#renewing ??= this.#host.ctx.run(this.#renew())
    return result.ok
  }

  /** Upstream's volumes stay mounted when the runtime dies, so they need neither the API nor their sources again. */
  #rebuild(lastFiles: readonly VolumeFiles[]): VolumesResult {
    const built = this.#build()
    return built.ok ? built : { ok: true, volumes: lastFiles }
  }

  /** Returns the PersistentVolume that backs the named volume of the pod. */
  #persistent(volumeName: string | undefined): PersistentVolume | undefined {
    const { pod } = this.#owner
    const volume = pod.spec.volumes?.find(candidate => candidate.name === volumeName)
    const claim = volume && claimNameOf(pod, volume)
    return claim === undefined ? undefined : this.#claims.get(claim)?.volume
  }

  /** Checks or creates the paths that the volumes need on the node, according to their hostPath types. */
  *#provide(built: VolumesResult & { ok: true }): Flow<VolumesResult> {
    let volumes = built.volumes
    for (const volume of this.#owner.pod.spec.volumes ?? []) {
      const files = volumes.find(({ of: volumeName }) => volumeName === volume.name)
      const persistent = this.#persistent(volume.name)
      if (files === undefined) continue
      const openError = files.lasts === true ? yield* this.#open(files, persistent) : undefined
      if (openError !== undefined)
        return { ok: false, volume: persistent?.metadata.name ?? volume.name, message: openError }
      const failure = yield* persistent === undefined
        ? this.#provideHostPath(files, volume.name, volume.hostPath)
        : this.#provideClaimed(files, persistent, claimNameOf(this.#owner.pod, volume) ?? '')
      if (failure !== undefined) return failure
      if (!this.#isMountedElsewhere(volume, files)) continue
      const rebuilt = this.#build()
      if (!rebuilt.ok) return rebuilt
      volumes = rebuilt.volumes
    }
    return { ok: true, volumes }
  }

  /**
   * Opens a volume on the node's disk, and returns an error message if it is unusable. Lost data is reported as an
   * event, but does not prevent the pod from starting.
   */
  *#open(files: VolumeFiles, persistent: PersistentVolume | undefined): Flow<string | undefined> {
    const { runtime, recorder, facts, startedMs } = this.#host
    if (files.faulty !== undefined && !runtime.capabilities.namespaces)
      return 'only real containers can use a faulty volume: run this pod with --runtime runc and real images, or use the StorageClass standard'
    const opened = yield* runtime.openVolume(files)
    if (!opened.ok) return opened.error.detail
    for (const { type, reason, message } of opened.value.events ?? [])
      recorder.event(eventReferenceOf({ pod: this.#owner.pod }), type, reason, message)
    const loss = describeDataLoss(opened.value, { name: files.of ?? '', persistent, node: facts.name, startedMs })
    if (loss !== undefined)
      recorder.event(eventReferenceOf({ pod: this.#owner.pod }), 'Warning', 'VolumeDataMissing', loss)
    return undefined
  }

  #isMountedElsewhere(volume: Volume, { at }: VolumeFiles): boolean {
    const { mountedAt } = this.#claims.get(claimNameOf(this.#owner.pod, volume) ?? '') ?? {}
    return mountedAt !== undefined && mountedAt !== at
  }

  *#provideHostPath(
    files: VolumeFiles,
    name: string,
    { type = '' }: { readonly type?: string } = {}
  ): Flow<MountFailure | undefined> {
    if (type === '') return undefined
    const message = yield* this.#host.runtime.prepareHostPath(files, type)
    return message === undefined ? undefined : { ok: false, volume: name, message }
  }

  /**
   * The path of a local volume must already exist. If it is a block device and the volume's mode is Filesystem, its
   * file system is mounted here. Volumes of the local provisioner need no check.
   */
  *#provideClaimed(files: VolumeFiles, volume: PersistentVolume, claim: string): Flow<MountFailure | undefined> {
    const { metadata, spec } = volume
    const name = metadata.name ?? ''
    const path = localPath(volume)
    if (files.at === undefined || files.devices !== undefined) return undefined
    if (path === undefined) return yield* this.#provideHostPath(files, name, spec.hostPath)
    const isBlock = spec.volumeMode === 'Block'
    if ((yield* this.#host.runtime.prepareHostPath(files, isBlock ? 'BlockDevice' : 'Directory')) === undefined)
      return undefined
    const mountedAt = `${localMounts}/${name}`
    const type = (volume.spec.local as { readonly fsType?: string } | undefined)?.fsType ?? 'ext4'
    if (!isBlock && (yield* this.#host.runtime.prepareHostPath(files, type, mountedAt)) === undefined) {
      this.#claims.set(claim, { ...(this.#claims.get(claim) as ClaimedVolume), mountedAt })
      return undefined
    }
    const isFile = (yield* this.#host.runtime.prepareHostPath(files, 'File')) === undefined
    const message = isFile
      ? 'only directory and block device are supported'
      : `path ${JSON.stringify(path)} does not exist`
    return { ok: false, volume: name, message, step: isBlock ? 'EvalHostSymlinks' : 'NewMounter initialization' }
  }

  /** Resumes after a kubelet restart, and gives the running containers any changes that happened in the meantime. */
  *resume(): Flow<void> {
    if (this.#host.inheritsPods) yield* this.#awaitSources()
    if (this.#isReleased) return
    if (yield* this.mount()) this.#refreshAll()
    else if (this.#certificates !== undefined) this.#resuming = this.#host.ctx.run(this.#resumeLater())
  }

  /** All kubelets of an export start at once. The real ones did not, so a late source is no failure of the pod. */
  *#awaitSources(): Flow<void> {
    const needed = volumeSources(this.#owner.pod)
    const { namespace = '' } = this.#owner.pod.metadata
    for (const kind of projectedKinds) for (const name of needed[kind]) this.#watchOne(kind, name)
    const isSynced = (kind: ProjectedKind): boolean =>
      needed[kind].values().every(name => this.#host.objects.isSynced(kind, namespace, name))
    const lacksRootCa = (): boolean => needed.configMaps.has(rootCa) && !this.#objects.has(`configMaps/${rootCa}`)
    while (!this.#isReleased && (lacksRootCa() || !projectedKinds.every(isSynced)))
      yield* sleep('monotonic', inheritedPollMs)
  }

  /**
   * Retries the mount until the signer has issued new certificates, because those in the running containers will
   * expire.
   */
  *#resumeLater(): Flow<void> {
    const backOff = new BackOff(resumeRetryMs, this.#host.ctx.random)
    do yield* sleep('monotonic', backOff.nextMs())
    while (!(yield* this.mount()))
    this.#refreshAll()
  }

  #refreshAll(): void {
    this.#host.runtime.refreshVolumes((this.#files ?? []).filter(({ kept }) => !kept))
  }

  /** Called when the pod's runtime has died or is replaced. The next `mount` provides the volumes again. */
  unmount(): void {
    this.#lastFiles = this.#files ?? this.#lastFiles
    this.#files = undefined
  }

  /** Rebuilds the volumes after a source may have changed, and updates the files in running containers. */
  refresh(): void {
    const old = this.#files
    if (old === undefined) return
    const result = this.#build()
    // As in upstream, containers keep their current files until the volume can be built again.
    if (!result.ok && this.#lastBuildOk) this.#reportFailure(result)
    this.#lastBuildOk = result.ok
    if (!result.ok) return
    const updated = result.volumes.filter((volume, index) => !volume.kept && !isSame(volume, old[index] as VolumeFiles))
    this.#files = result.volumes
    if (updated.length > 0) this.#host.runtime.refreshVolumes(updated)
  }

  /** Unpublishes the pod's CSI volumes, and returns when all are released. */
  unpublish(): Flow<void> {
    return this.#csi.unpublish()
  }

  release(): void {
    this.#isReleased = true
    for (const release of this.#releases.values()) release()
    this.#releases.clear()
    this.#renewing?.cancel()
    this.#expanding?.cancel()
    this.#resuming?.cancel()
    this.#certificates?.release()
    this.#certificates = undefined
  }

  /**
   * Returns the pod's local file system volumes that were not made by the local provisioner. A user may enlarge these.
   */
  #expandableVolumes(): readonly ExpandableVolume[] {
    const { pod } = this.#owner
    return (pod.spec.volumes ?? []).flatMap(volume => {
      const persistent = this.#persistent(volume.name)
      const path = persistent && localPath(persistent)
      const isExpandable =
        path !== undefined && !path.startsWith(`${localVolumesPath}/`) && persistent?.spec.volumeMode !== 'Block'
      return isExpandable && persistent !== undefined ? [{ pod, volume, persistent }] : []
    })
  }

  /** Periodically expands local volumes. A plain directory needs no resize, because it can use its whole disk. */
  *#expandLoop(): Flow<void> {
    for (;;) {
      yield* sleep('monotonic', expansionPollMs)
      for (const local of this.#expandableVolumes()) {
        const { mountedAt } = this.#claims.get(claimNameOf(local.pod, local.volume) ?? '') ?? {}
        const { group: _, ...files } =
          this.#files?.find(({ of: volumeName }) => volumeName === local.volume.name) ??
          nodeRootVolume(this.#host.facts.name)
        yield* expandVolume(this.#host, local, expanded =>
          mountedAt === undefined
            ? resolvedFlow(undefined)
            : this.#host.runtime.prepareHostPath({ ...files, at: localPath(expanded) ?? '/' }, 'ext4', mountedAt)
        )
      }
    }
  }

  *#fetchAndBuild(): Flow<VolumesResult> {
    const { pod } = this.#owner
    if (this.#certificates === undefined && hasCertificates(pod)) yield* this.#startCertificates()
    const needed = volumeSources(pod)
    for (const kind of projectedKinds) for (const name of needed[kind]) this.#watchOne(kind, name)
    if (needed.configMaps.has(rootCa)) yield* this.#awaitRootCa()
    for (const kind of projectedKinds) {
      const unsynced = yield* this.#host.objects.awaitSync(kind, pod.metadata.namespace ?? '', needed[kind])
      if (unsynced !== undefined)
        return { ok: false, volume: volumeNameOf(pod, kind, unsynced), message: cacheSyncFailure(kind) }
    }
    yield* this.#fetchTokens()
    for (const name of claimNamesOf(pod)) yield* this.#fetchClaim(name)
    yield* this.#csi.publish(this.#claims)
    return this.#build()
  }

  /** Waits briefly for the certificates, so that a fast signer causes no FailedMount event. */
  *#startCertificates(): Flow<void> {
    const sources = new CertificateSources(this.#host, this.#owner.pod, () => this.#owner.handleSourceChange())
    this.#certificates = sources
    for (let waitMs = watchPollMs; waitMs < watchTimeoutMs && sources.isWaiting; waitMs *= 2)
      yield* sleep('monotonic', waitMs)
  }

  *#fetchClaim(name: string): Flow<void> {
    const { client } = this.#host
    const claim = yield* client.get(resources.persistentVolumeClaims, {
      namespace: this.#owner.pod.metadata.namespace,
      name
    })
    if (!claim.ok) return void this.#claims.delete(name)
    const { volumeName = '' } = claim.value.spec
    const volume = volumeName === '' ? undefined : yield* client.get(resources.persistentVolumes, { name: volumeName })
    this.#claims.set(name, { claim: claim.value, volume: volume?.ok === true ? volume.value : undefined })
  }

  /** Nearly every pod mounts this ConfigMap, which appears a moment after its namespace. */
  *#awaitRootCa(): Flow<void> {
    const key = `configMaps/${rootCa}`
    for (let waitedMs = 0; waitedMs < watchTimeoutMs && !this.#objects.has(key); waitedMs += watchPollMs)
      yield* sleep('monotonic', watchPollMs)
  }

  /** Fetches the tokens that are missing or due for renewal. */
  *#fetchTokens(): Flow<void> {
    const { pod } = this.#owner
    for (const tokenSpec of volumeSources(pod).tokens) {
      const cached = this.#tokens.get(tokenKeyOf(tokenSpec))
      if (cached !== undefined && cached.renewAtMs > this.#host.ctx.clusterMs) continue
      const token = yield* fetchToken(this.#host, pod, tokenSpec)
      if (token !== undefined) this.#tokens.set(tokenKeyOf(tokenSpec), token)
    }
  }

  *#renew(): Flow<void> {
    for (;;) {
      const dueMs = Math.min(...this.#tokens.values().map(({ renewAtMs }) => renewAtMs))
      yield* sleep('cluster', Math.max(renewalRetryMs, dueMs - this.#host.ctx.clusterMs))
      yield* this.#fetchTokens()
      this.refresh()
    }
  }

  #build(): VolumesResult {
    const { pod, podIp } = this.#owner
    const sources: VolumeSources = {
      configMap: name => this.#objects.get(`configMaps/${name}`),
      secret: name => this.#objects.get(`secrets/${name}`),
      token: tokenSpec => this.#tokens.get(tokenKeyOf(tokenSpec))?.text,
      image: reference => {
        const pulled = this.#host.runtime.standInFor(reference)
        return pulled === undefined ? {} : imageFiles(pulled, pod)
      },
      projectionOf: (volume, index) => this.#certificates?.projectionOf(volume, index),
      claim: name => this.#claims.get(name),
      publishedOf: volume => this.#csi.stateOf(volume)
    }
    const { facts, runtime } = this.#host
    return withHostMounts(
      buildPodVolumes(pod, sources, downwardApiContext(this.#host, podIp)),
      facts.mounts,
      runtime.capabilities
    )
  }

  #watchOne(kind: ProjectedKind, name: string): void {
    const key = `${kind}/${name}`
    if (this.#releases.has(key)) return
    const { namespace = '' } = this.#owner.pod.metadata
    // A placeholder is stored first, because the watcher may be called synchronously.
    this.#releases.set(key, () => undefined)
    this.#releases.set(
      key,
      this.#host.objects.watch(kind, namespace, name, object => this.#handleObject(kind, name, object))
    )
  }

  #handleObject(kind: ProjectedKind, name: string, object: ProjectedObject | undefined): void {
    const key = `${kind}/${name}`
    if (this.#objects.get(key)?.metadata.resourceVersion === object?.metadata.resourceVersion) return
    if (object === undefined) this.#objects.delete(key)
    else this.#objects.set(key, object)
    this.#owner.handleSourceChange()
  }

  #reportFailure({ volume, message, step = 'SetUp' }: VolumesResult & { ok: false }): void {
    if (this.#isReleased) return // The mount has failed only because its watches were stopped.
    this.problem =
      message === '' ? `its volume ${volume} is not attached yet` : `its volume ${volume} cannot be mounted: ${message}`
    if (message === '') return // The volume is not attached yet, which the attaching controller reports.
    const { pod } = this.#owner
    if (step === processStep) {
      const text = `Unable to attach or mount volumes: unmounted volumes=[${volume}], unattached volumes=[], failed to process volumes=[${volume}]`
      return this.#host.recorder.event(eventReferenceOf({ pod }), 'Warning', 'FailedMount', `${text}: ${message}`)
    }
    const devices = [...(pod.spec.initContainers ?? []), ...pod.spec.containers].flatMap(
      ({ volumeDevices = [] }) => volumeDevices
    )
    const isDevice = devices.some(({ name }) => name === volume || this.#persistent(name)?.metadata.name === volume)
    const [operation, reason] = isDevice ? ['MapVolume', 'FailedMapVolume'] : ['MountVolume', 'FailedMount']
    const text = `${operation}.${step} failed for volume "${volume}" : ${withMissingInputHint(this.#host.runtime, pod.metadata.namespace ?? '', message)}`
    this.#host.recorder.event(eventReferenceOf({ pod }), 'Warning', reason, text)
  }
}

/** Returns the name of the first volume that projects the object. */
function volumeNameOf(pod: Pod, kind: ProjectedKind, name: string): string {
  const projects = (volume: Volume): boolean =>
    volumeSources({ ...pod, spec: { ...pod.spec, volumes: [volume] } })[kind].has(name)
  return pod.spec.volumes?.find(projects)?.name ?? ''
}

function isSame(a: VolumeFiles, b: VolumeFiles): boolean {
  const names = Object.keys(a.files)
  if (names.length !== Object.keys(b.files).length) return false
  return names.every(
    name =>
      getOwn(a.modes, name) === getOwn(b.modes, name) && isSameContent(getOwn(a.files, name), getOwn(b.files, name))
  )
}

function isSameContent(a: Uint8Array | string | undefined, b: Uint8Array | string | undefined): boolean {
  if (typeof a === 'string' || typeof b === 'string' || a === undefined || b === undefined) return a === b
  return a.length === b.length && a.every((byte, at) => byte === b[at])
}

// Provisions volumes as directories on nodes, like local-path-provisioner in kind. A volume with the reclaim policy
// Delete is deleted once its claim is gone, and protection.ts then has its node delete the files.
//
// A volume is usable on one node only. This is the node of the first pod if the storage class waits for a consumer, and
// otherwise any schedulable node without taints.
//
// No volumes are provisioned on external nodes, because nothing there would create the directory for a non-root pod or
// delete it. A provisioner that runs on such a node can do that instead.

import type { Flow } from '../../../runtime/actor/index.js'
import { type EventRecorder, resources } from '../../client/index.js'
import type { PersistentVolume, PersistentVolumeClaim, StorageClass } from '../../kinds/index.js'
import { isKabukiNodeName } from '../../names/index.js'
import {
  claimKeyOf,
  classNameOf,
  isDelayedBinding,
  isReleasedForDeletion,
  localProvisioners,
  localVolumesPath,
  nodeOfVolume,
  volumeAnnotations
} from '../../volumes/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ReconcileResult
} from '../controller-framework.js'
import { holdOfFailedRequest } from '../reasons.js'
import { explainReclaim } from './storage-reasons.js'

export const volumeProvisioner: ControllerDefinition = {
  name: 'local-path-provisioner',
  serviceAccount: 'persistent-volume-binder',
  startTriggers: [{ resource: resources.persistentVolumeClaims }, { resource: resources.persistentVolumes }],
  start: scope => new VolumeProvisioner(scope)
}

const nodeLabel = 'kubernetes.io/hostname'

class VolumeProvisioner {
  readonly #scope: ControllerScope
  readonly #recorder: EventRecorder
  readonly #claims
  readonly #volumes
  readonly #classes

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('local-path-provisioner')
    const claims = scope.loop({ reconcile: key => this.#provision(key) })
    const volumes = scope.loop({ reconcile: name => this.#delete(name) })
    this.#claims = scope.informer({ resource: resources.persistentVolumeClaims })
    this.#volumes = scope.informer({ resource: resources.persistentVolumes })
    this.#classes = scope.informer({ resource: resources.storageClasses })
    const enqueueClaim = (claim: PersistentVolumeClaim): void => {
      if (provisionerOf(claim) !== undefined) claims.add(claimKeyOf(claim))
      else scope.holds.set(claim, undefined)
    }
    const enqueueIfReleased = ({ metadata, status }: PersistentVolume): void => {
      if (status?.phase === 'Released' && isLocalProvisioner(metadata.annotations?.[volumeAnnotations.provisionedBy]))
        volumes.add(metadata.name ?? '')
    }
    this.#claims.addHandler({ add: enqueueClaim, update: (_, claim) => enqueueClaim(claim) })
    scope.endHoldsOnDeletion(this.#claims)
    this.#volumes.addHandler({ add: enqueueIfReleased, update: (_, volume) => enqueueIfReleased(volume) })
  }

  *#provision(key: string): Flow<ReconcileResult> {
    const claim = this.#claims.store.get(key)
    const provisioner = claim && provisionerOf(claim)
    if (claim === undefined || provisioner === undefined) return 'done'
    const name = `pvc-${claim.metadata.uid}`
    if (this.#volumes.store.get(name) !== undefined) return 'done'
    const storageClass = this.#classes.store.get(classNameOf(claim))
    const selectedNode = claim.metadata.annotations?.[volumeAnnotations.selectedNode]
    if (storageClass === undefined) return 'retry' // The binder may have observed the class before our informer did.
    if (isDelayedBinding(storageClass) && selectedNode === undefined) return 'done'
    const problem =
      unsupportedReason(claim) ??
      (selectedNode !== undefined && this.#isExternalNode(selectedNode) ? externalNodeError(selectedNode) : undefined)
    const node = problem === undefined ? (selectedNode ?? (yield* this.#pickRandomNode())) : undefined
    if (node === undefined) {
      const reason =
        problem ??
        (this.#scope.options.isAdvertised === true
          ? "none of kabuki's own nodes is without a taint"
          : 'no node takes pods')
      const message = `failed to provision volume with StorageClass "${storageClass.metadata.name}": ${reason}`
      this.#recorder.event(claim, 'Warning', 'ProvisioningFailed', message)
      this.#scope.holds.set(claim, { text: `cannot create a volume for {}: ${reason}` })
      return problem === undefined ? 'retry' : 'done'
    }
    this.#recorder.event(
      claim,
      'Normal',
      'Provisioning',
      `External provisioner is provisioning volume for claim "${key}"`
    )
    const created = yield* this.#scope.cachingClient.create(
      resources.persistentVolumes,
      buildVolume(claim, storageClass, provisioner, node)
    )
    if (!created.ok && created.error.reason !== 'AlreadyExists') {
      this.#recorder.event(
        claim,
        'Warning',
        'ProvisioningFailed',
        `Error creating provisioned PV object for claim ${key}: ${created.error.message}`
      )
      this.#scope.holds.set(claim, holdOfFailedRequest('cannot create a volume for {}', created.error))
      return 'retry'
    }
    this.#scope.holds.set(claim, undefined)
    this.#recorder.event(claim, 'Normal', 'ProvisioningSucceeded', `Successfully provisioned volume ${name}`)
    return 'done'
  }

  *#pickRandomNode(): Flow<string | undefined> {
    const nodes = yield* this.#scope.cachingClient.list(resources.nodes)
    const schedulable = nodes.ok
      ? nodes.value.items.filter(({ spec }) => spec?.unschedulable !== true && (spec?.taints ?? []).length === 0)
      : []
    const candidates = schedulable.filter(({ metadata }) => !this.#isExternalNode(metadata.name ?? ''))
    return candidates[Math.floor(this.#scope.ctx.random() * candidates.length)]?.metadata.name
  }

  #isExternalNode(node: string): boolean {
    return this.#scope.options.isAdvertised === true && !isKabukiNodeName(node)
  }

  *#delete(name: string): Flow<ReconcileResult> {
    const volume = this.#volumes.store.get(name)
    if (volume === undefined || !isReleasedForDeletion(volume)) return 'done'
    const node = nodeOfVolume(volume)
    if (volume.metadata.deletionTimestamp !== undefined || (node !== undefined && this.#isExternalNode(node)))
      return 'done'
    const deletion = this.#scope.cachingClient.delete(resources.persistentVolumes, volume.metadata)
    return doneOrRetry(yield* this.#scope.because(explainReclaim(volume), deletion))
  }
}

const isLocalProvisioner = (name: string | undefined): name is string =>
  name !== undefined && localProvisioners.has(name)

/** Returns undefined if the claim already has a volume, is being deleted, or requests another provisioner. */
function provisionerOf({ metadata, spec }: PersistentVolumeClaim): string | undefined {
  const name = metadata.annotations?.[volumeAnnotations.provisioner]
  return isLocalProvisioner(name) && (spec.volumeName ?? '') === '' && metadata.deletionTimestamp === undefined
    ? name
    : undefined
}

const externalNodeError = (node: string): string =>
  `kabuki makes volumes only on its own nodes, and ${node} is a real one: install a provisioner there, such as local-path-provisioner`

function unsupportedReason({ spec }: PersistentVolumeClaim): string | undefined {
  if (spec.selector !== undefined) return 'claim.Spec.Selector is not supported'
  if (spec.dataSource !== undefined) return 'volumes cannot be made of others'
  const isShared = (spec.accessModes ?? []).some(mode => mode === 'ReadWriteMany' || mode === 'ReadOnlyMany')
  return isShared ? 'NodePath only supports ReadWriteOnce and ReadWriteOncePod (1.22+) access modes' : undefined
}

function buildVolume(
  claim: PersistentVolumeClaim,
  storageClass: StorageClass,
  provisioner: string,
  node: string
): Omit<PersistentVolume, 'apiVersion' | 'kind'> {
  const { apiVersion, kind, metadata, spec } = claim
  const { namespace = '', name = '', uid = '', resourceVersion = '' } = metadata
  const volume = `pvc-${uid}`
  const path = `${localVolumesPath}/${volume}_${namespace}_${name}`
  return {
    metadata: { name: volume, annotations: { [volumeAnnotations.provisionedBy]: provisioner } },
    spec: {
      accessModes: spec.accessModes ?? [],
      capacity: { storage: spec.resources?.requests?.storage ?? '0' },
      claimRef: { apiVersion, kind, namespace, name, uid, resourceVersion },
      ...(spec.volumeMode === 'Block' ? { local: { path } } : { hostPath: { path, type: 'DirectoryOrCreate' } }),
      nodeAffinity: {
        required: { nodeSelectorTerms: [{ matchExpressions: [{ key: nodeLabel, operator: 'In', values: [node] }] }] }
      },
      persistentVolumeReclaimPolicy: storageClass.reclaimPolicy ?? 'Delete',
      storageClassName: classNameOf(claim),
      volumeMode: spec.volumeMode ?? 'Filesystem',
      ...(storageClass.mountOptions !== undefined && { mountOptions: storageClass.mountOptions })
    }
  }
}

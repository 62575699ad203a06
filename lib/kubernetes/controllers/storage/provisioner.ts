// Provisions volumes as directories on nodes, like local-path-provisioner in kind, and deletes them together with their
// claims.
//
// A volume is usable on one node only. This is the node of the first pod if the storage class waits for a consumer, and
// otherwise any schedulable node.
//
// No volumes are provisioned on external nodes, because nothing there would create the directory for a non-root pod or
// delete it. A provisioner that runs on such a node can do that instead.

import type { Flow } from '../../../runtime/actor/index.js'
import { type Recorder, resources } from '../../client/index.js'
import type { PersistentVolume, PersistentVolumeClaim, StorageClass } from '../../kinds/index.js'
import { isOwnNodeName } from '../../names/index.js'
import { annotations, classNameOf, isDelayed, keyOf, localVolumesPath } from '../../volumes/index.js'
import { type ControllerDefinition, type ControllerScope, doneIf, type Reconciled } from '../controller.js'

/**
 * The names of the local provisioner in kind, minikube and Docker Desktop. Manifests written for those tools use these
 * names in their storage classes.
 */
export const localProvisioners: ReadonlySet<string> = new Set(['rancher.io/local-path', 'k8s.io/minikube-hostpath', 'docker.io/hostpath'])

export const volumeProvisioner: ControllerDefinition = {
  name: 'local-path-provisioner',
  interests: [{ resource: resources.persistentVolumeClaims }, { resource: resources.persistentVolumes }],
  needs: [],
  start: scope => new VolumeProvisioner(scope)
}

const nodeLabel = 'kubernetes.io/hostname'

class VolumeProvisioner {
  readonly #scope: ControllerScope
  readonly #recorder: Recorder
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
    const wanted = (claim: PersistentVolumeClaim): void => {
      if (provisionerOf(claim) !== undefined) claims.add(keyOf(claim))
    }
    const released = ({ metadata, status }: PersistentVolume): void => {
      if (status?.phase === 'Released' && isOurs(metadata.annotations?.[annotations.provisionedBy])) volumes.add(metadata.name ?? '')
    }
    this.#claims.addHandler({ add: wanted, update: (_, claim) => wanted(claim) })
    this.#volumes.addHandler({ add: released, update: (_, volume) => released(volume) })
  }

  *#provision(key: string): Flow<Reconciled> {
    const claim = this.#claims.store.get(key)
    const by = claim && provisionerOf(claim)
    if (claim === undefined || by === undefined) return 'done'
    const name = `pvc-${claim.metadata.uid}`
    if (this.#volumes.store.get(name) !== undefined) return 'done'
    const itsClass = this.#classes.store.get(classNameOf(claim))
    const chosen = claim.metadata.annotations?.[annotations.selectedNode]
    if (itsClass === undefined) return 'retry' // The binder may have observed the class before our informer did.
    if (isDelayed(itsClass) && chosen === undefined) return 'done'
    const fault = faultOf(claim) ?? (chosen !== undefined && this.#isReal(chosen) ? realNodeFault(chosen) : undefined)
    const node = fault === undefined ? (chosen ?? (yield* this.#anyNode())) : undefined
    if (node === undefined) {
      const why =
        fault ?? (this.#scope.options.isAdvertised === true ? "none of kabuki's own nodes is without a taint" : 'no node takes pods')
      const message = `failed to provision volume with StorageClass "${itsClass.metadata.name}": ${why}`
      this.#recorder.event(claim, 'Warning', 'ProvisioningFailed', message)
      return fault === undefined ? 'retry' : 'done'
    }
    this.#recorder.event(claim, 'Normal', 'Provisioning', `External provisioner is provisioning volume for claim "${key}"`)
    const made = yield* this.#scope.client.create(resources.persistentVolumes, volumeFor(claim, itsClass, by, node))
    if (!made.ok && made.error.reason !== 'AlreadyExists') {
      this.#recorder.event(
        claim,
        'Warning',
        'ProvisioningFailed',
        `Error creating provisioned PV object for claim ${key}: ${made.error.message}`
      )
      return 'retry'
    }
    this.#recorder.event(claim, 'Normal', 'ProvisioningSucceeded', `Successfully provisioned volume ${name}`)
    return 'done'
  }

  *#anyNode(): Flow<string | undefined> {
    const nodes = yield* this.#scope.client.list(resources.nodes)
    const names = nodes.ok ? nodes.value.items.filter(({ spec }) => spec?.unschedulable !== true && (spec?.taints ?? []).length === 0) : []
    const own = names.filter(({ metadata }) => !this.#isReal(metadata.name ?? ''))
    return own[Math.floor(this.#scope.ctx.random() * own.length)]?.metadata.name
  }

  #isReal(node: string): boolean {
    return this.#scope.options.isAdvertised === true && !isOwnNodeName(node)
  }

  *#delete(name: string): Flow<Reconciled> {
    const volume = this.#volumes.store.get(name)
    if (volume?.status?.phase !== 'Released' || volume.spec.persistentVolumeReclaimPolicy !== 'Delete') return 'done'
    const [node] = volume.spec.nodeAffinity?.required?.nodeSelectorTerms[0]?.matchExpressions?.[0]?.values ?? []
    if (volume.metadata.deletionTimestamp !== undefined || (node !== undefined && this.#isReal(node))) return 'done'
    return doneIf(yield* this.#scope.client.delete(resources.persistentVolumes, volume.metadata))
  }
}

const isOurs = (name: string | undefined): name is string => name !== undefined && localProvisioners.has(name)

/** Returns undefined if the claim already has a volume, is being deleted, or requests another provisioner. */
function provisionerOf({ metadata, spec }: PersistentVolumeClaim): string | undefined {
  const name = metadata.annotations?.[annotations.provisioner]
  return isOurs(name) && (spec.volumeName ?? '') === '' && metadata.deletionTimestamp === undefined ? name : undefined
}

const realNodeFault = (node: string): string =>
  `kabuki makes volumes only on its own nodes, and ${node} is a real one: install a provisioner there, such as local-path-provisioner`

function faultOf({ spec }: PersistentVolumeClaim): string | undefined {
  if (spec.selector !== undefined) return 'claim.Spec.Selector is not supported'
  if (spec.dataSource !== undefined) return 'volumes cannot be made of others'
  const isShared = (spec.accessModes ?? []).some(mode => mode === 'ReadWriteMany' || mode === 'ReadOnlyMany')
  return isShared ? 'NodePath only supports ReadWriteOnce and ReadWriteOncePod (1.22+) access modes' : undefined
}

function volumeFor(
  claim: PersistentVolumeClaim,
  itsClass: StorageClass,
  by: string,
  node: string
): Omit<PersistentVolume, 'apiVersion' | 'kind'> {
  const { apiVersion, kind, metadata, spec } = claim
  const { namespace = '', name = '', uid = '', resourceVersion = '' } = metadata
  const volume = `pvc-${uid}`
  const path = `${localVolumesPath}/${volume}_${namespace}_${name}`
  return {
    metadata: { name: volume, annotations: { [annotations.provisionedBy]: by } },
    spec: {
      accessModes: spec.accessModes ?? [],
      capacity: { storage: spec.resources?.requests?.storage ?? '0' },
      claimRef: { apiVersion, kind, namespace, name, uid, resourceVersion },
      ...(spec.volumeMode === 'Block' ? { local: { path } } : { hostPath: { path, type: 'DirectoryOrCreate' } }),
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [{ key: nodeLabel, operator: 'In', values: [node] }] }] } },
      persistentVolumeReclaimPolicy: itsClass.reclaimPolicy ?? 'Delete',
      storageClassName: classNameOf(claim),
      volumeMode: spec.volumeMode ?? 'Filesystem',
      ...(itsClass.mountOptions !== undefined && { mountOptions: itsClass.mountOptions })
    }
  }
}

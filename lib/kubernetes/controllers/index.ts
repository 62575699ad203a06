// Lists the controllers of kube-controller-manager. To add one, write its file and add one line to this list. Put the
// line above the last entry, so that additions from several branches merge automatically (see .gitattributes).

import { memoizeByObject } from '../../runtime/std/index.js'
import { autoscalerController } from './autoscaler/autoscaler.js'
import { bootstrapSigner } from './bootstrap/bootstrap-signer.js'
import { tokenCleaner } from './bootstrap/token-cleaner.js'
import { certificateApprovingController } from './certificates/approver.js'
import { certificateCleaner, podCertificateCleaner } from './certificates/cleaner.js'
import { certificateSigningController } from './certificates/signing.js'
import { trustBundlePublisher } from './certificates/trust-bundle-publisher.js'
import { cloudDiskController } from './cloud/cloud-disks.js'
import { cloudNodeController } from './cloud/cloud-node.js'
import type { ControllerDefinition } from './controller-framework.js'
import { type ControllerSelection, select } from './controllers-flag.js'
import { cronJobController } from './cron-job/cron-job.js'
import { daemonSetController } from './daemon-set/daemon-set.js'
import { deploymentController } from './deployment/deployment.js'
import { disruptionController } from './disruption/disruption.js'
import { resourceClaimController } from './dra/resource-claim.js'
import { nodeDevicesController } from './dra/simulated-device-publisher.js'
import { deviceTaintEvictionController } from './dra/taint-eviction.js'
import { endpointMirrorController } from './endpoints/endpoint-mirror.js'
import { endpointSliceController } from './endpoints/endpoint-slice.js'
import { garbageCollector } from './garbage-collector/garbage-collector.js'
import { ingressController } from './ingress/ingress.js'
import { jobController } from './job/job.js'
import { ttlAfterFinishedController } from './job/ttl-after-finished.js'
import { serviceController } from './load-balancer/load-balancer.js'
import { namespaceController } from './namespace/namespace.js'
import { networkPolicyController } from './network-policy/network-policy.js'
import { nodeLifecycleController } from './nodes/node-lifecycle.js'
import { podGcController } from './pod-gc/pod-gc.js'
import { clusterRoleAggregationController } from './rbac/cluster-role-aggregation.js'
import { replicaSetController, replicationController } from './replica-set/replica-set.js'
import { resourceQuotaController } from './resource-quota/resource-quota.js'
import { serviceAccountController } from './service-account/service-account.js'
import { serviceAccountTokenController } from './service-account/service-account-token.js'
import { serviceCidrController } from './services/service-cidr.js'
import { statefulSetController } from './stateful-set/stateful-set.js'
import { volumeAttacher } from './storage/attach-detach-controller.js'
import { volumeBinder } from './storage/binder.js'
import { ephemeralVolumeController } from './storage/ephemeral-volume.js'
import { volumeExpander } from './storage/expander.js'
import { storageProtectionController } from './storage/protection.js'
import { volumeProvisioner } from './storage/provisioner.js'
import { unusedClaimController } from './storage/unused-claims.js'
import { storageVersionMigrator } from './storage-migration/migrator.js'

export const controllers: readonly ControllerDefinition[] = [
  deploymentController,
  endpointMirrorController,
  endpointSliceController,
  garbageCollector,
  namespaceController,
  nodeLifecycleController,
  podGcController,
  replicaSetController,
  clusterRoleAggregationController,
  serviceAccountTokenController,
  resourceQuotaController,
  serviceAccountController,
  volumeBinder,
  volumeProvisioner,
  ephemeralVolumeController,
  volumeExpander,
  replicationController,
  jobController,
  ttlAfterFinishedController,
  networkPolicyController,
  statefulSetController,
  daemonSetController,
  cronJobController,
  disruptionController,
  ingressController,
  serviceController,
  certificateSigningController,
  certificateApprovingController,
  certificateCleaner,
  podCertificateCleaner,
  trustBundlePublisher,
  storageVersionMigrator,
  bootstrapSigner,
  tokenCleaner,
  serviceCidrController,
  autoscalerController,
  resourceClaimController,
  nodeDevicesController,
  deviceTaintEvictionController,
  cloudNodeController,
  cloudDiskController,
  volumeAttacher,
  unusedClaimController,
  storageProtectionController
]

/** Returns the controllers that the `--controllers` flag selects. */
export const selectControllers = memoizeByObject(
  (requested: readonly string[]): ControllerSelection => select(controllers, requested)
)

export const findController = (name: string): ControllerDefinition | undefined =>
  controllers.find(controller => controller.name === name)

export {
  type ControllerDefinition,
  type ControllerMetadata,
  ControllerScope,
  type ReconcileResult
} from './controller-framework.js'
export {
  type ConnectionFollowerProtocol,
  type ControllerManagerConfig,
  LeaderElectedControllers
} from './leader-elected-controllers.js'
export { type ControllerOptions, controllerDefaults, optionsFor } from './options.js'
export { createScopeState, type ScopeState, scopeHandlers } from './wake-controller-on-messages.js'

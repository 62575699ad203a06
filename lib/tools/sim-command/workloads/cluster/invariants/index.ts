// The cluster guarantees that are checked on the store's history. To add one, write a function in this folder and add
// one line here.

import { firstViolations } from '../../../../checkers/index.js'
import type { RunViolation } from '../../run-options-and-result.js'
import { checkQuotas } from '../crds-quotas-and-roles.js'
import { checkDisruptionBudgets } from './disruption-budgets.js'
import { checkGarbageCollection } from './garbage-collection.js'
import type { ControllerFacts, InvariantCheck, ObjectHistory } from './invariant-check.js'
import { checkJobCounts, checkJobTtl } from './jobs.js'
import { checkDaemonSetPodCounts, checkJobParallelism, checkReplicaSetPodCounts } from './pod-counts.js'
import { checkPodBindings, checkPodDeletions } from './pods.js'
import { checkServiceAddresses } from './services.js'
import { checkVolumeBindings } from './volume-binding.js'

/** The most violations that are reported per guarantee. The first few are enough for debugging. */
const violationsMax = 10

const invariantChecks: readonly InvariantCheck[] = [
  checkPodBindings,
  checkPodDeletions,
  checkReplicaSetPodCounts,
  checkDaemonSetPodCounts,
  checkJobParallelism,
  checkGarbageCollection,
  checkQuotas,
  checkJobCounts,
  checkJobTtl,
  checkDisruptionBudgets,
  checkVolumeBindings,
  checkServiceAddresses
]

export const checkClusterInvariants = (history: ObjectHistory, facts: ControllerFacts): readonly RunViolation[] =>
  invariantChecks.flatMap(check => firstViolations(check(history, facts), violationsMax))

export { checkGarbageCollection, liveOwnerGuarantee, mayOwnerExist } from './garbage-collection.js'
export { checkReplicaSetPodCounts, replicaCountGuarantee } from './pod-counts.js'

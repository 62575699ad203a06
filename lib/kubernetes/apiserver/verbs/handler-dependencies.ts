// The dependencies that verb handlers need to serve any stored resource (upstream's generic registry).

import type { ParallelFlows } from '../../../runtime/actor/index.js'
import type { AdmissionChain } from '../admission/chain.js'
import type { Scheme } from '../apply/cross-version-ownership.js'
import type { AuthorizationContext } from '../authorization/authorizer.js'
import type { NewerFeatureTracker } from '../resources/track-use-of-newer-features.js'
import type { Storage } from '../storage/storage-dependencies.js'

export interface Registry extends Storage, Scheme {
  readonly newerFeatures: NewerFeatureTracker
  readonly admission: AdmissionChain
  /** An update that creates its object is authorized a second time, as a create. */
  readonly authorization: AuthorizationContext
  readonly joins: ParallelFlows
  /** The name of the Lease that determines the scheduler's ComponentStatus. */
  readonly schedulerLease: string
}

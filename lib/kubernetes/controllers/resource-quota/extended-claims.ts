// ExtendedClaims: ResourceClaims count in a quota on an extended resource that their DeviceClass provides. Claims and classes are
// followed from the first such quota on.

import type { Flow } from '../../../runtime/actor/index.js'
import { forEachPage, type Lister, type Resource, resources } from '../../client/index.js'
import type { ResourceQuota } from '../../kinds/index.js'
import type { ApiObject } from '../../object/index.js'
import { countsFor, extendedUsageOf, isExtendedLimit, type Usage } from '../../usage/index.js'
import type { ControllerScope } from '../controller.js'

export class ExtendedClaims {
  readonly #scope: ControllerScope
  readonly #changed: (object: ApiObject) => void
  #isFollowing = false

  constructor(scope: ControllerScope, quotas: Lister<ResourceQuota>, recount: (quota: ResourceQuota) => void) {
    this.#scope = scope
    this.#changed = ({ metadata: { namespace } }) => {
      for (const quota of quotas.values())
        if ((!namespace || namespace === quota.metadata.namespace) && this.areLimitedBy(quota)) recount(quota)
    }
  }

  areLimitedBy({ spec }: ResourceQuota): boolean {
    return this.#scope.gates.has('DRAExtendedResource') && Object.keys(spec.hard ?? {}).some(isExtendedLimit)
  }

  /** What each claim takes, or why that is not known. `pods`: those of the namespace, by name. */
  *usages(quota: ResourceQuota, pods: ReadonlyMap<string | undefined, ApiObject>): Flow<Usage[] | string> {
    if (!this.#isFollowing) {
      this.#isFollowing = true
      const changed = this.#changed
      this.#scope.optionalInformer({ resource: resources.resourceClaims, metadataOnly: true }).addHandler({ delete: changed })
      this.#scope.optionalInformer({ resource: resources.deviceClasses }).addHandler({ add: changed, update: changed, delete: changed })
    }
    const classes = yield* this.#list(resources.deviceClasses)
    if (typeof classes === 'string') return classes
    const claims = yield* this.#list(resources.resourceClaims, quota.metadata.namespace)
    if (typeof claims === 'string') return claims
    const around = { classes, pod: (name: string) => pods.get(name), claims: () => claims }
    return claims.filter(claim => countsFor(quota, resources.resourceClaims, claim)).map(claim => extendedUsageOf(claim, around))
  }

  /** An informer may not show yet what admission has counted. */
  *#list(resource: Resource, namespace?: string): Flow<ApiObject[] | string> {
    const all: ApiObject[] = []
    const listed = yield* forEachPage(
      page => this.#scope.client.list(resource, { namespace, ...page }),
      objects => void all.push(...objects)
    )
    return listed.ok ? all : `${resource.plural}: ${listed.error.message}`
  }
}

// Counts ResourceClaims against quotas on the extended resources that their DeviceClasses provide. Claims and classes
// are watched only once such a quota exists.

import type { Flow } from '../../../runtime/actor/index.js'
import { forEachPage, type Lister, type Resource, resources } from '../../client/index.js'
import type { ResourceQuota } from '../../kinds/index.js'
import type { ApiObject } from '../../object/index.js'
import { extendedUsageOf, isExtendedLimit, matchesQuotaScopes, type Usage } from '../../usage/index.js'
import type { ControllerScope } from '../controller-framework.js'

export class ExtendedResourceClaims {
  readonly #scope: ControllerScope
  readonly #recountAffectedQuotas: (object: ApiObject) => void
  #isWatching = false

  constructor(scope: ControllerScope, quotas: Lister<ResourceQuota>, recount: (quota: ResourceQuota) => void) {
    this.#scope = scope
    this.#recountAffectedQuotas = ({ metadata: { namespace } }) => {
      for (const quota of quotas.values())
        if ((!namespace || namespace === quota.metadata.namespace) && this.areLimitedBy(quota)) recount(quota)
    }
  }

  areLimitedBy({ spec }: ResourceQuota): boolean {
    return this.#scope.gates.has('DRAExtendedResource') && Object.keys(spec.hard ?? {}).some(isExtendedLimit)
  }

  /**
   * Returns the usage of each claim, or an error message. `pods` holds the pods of the quota's namespace, keyed by
   * name.
   */
  *usages(quota: ResourceQuota, pods: ReadonlyMap<string | undefined, ApiObject>): Flow<Usage[] | string> {
    if (!this.#isWatching) {
      this.#isWatching = true
      const onChange = this.#recountAffectedQuotas
      this.#scope.optionalInformer({ resource: resources.resourceClaims }).addHandler({ delete: onChange })
      this.#scope
        .optionalInformer({ resource: resources.deviceClasses })
        .addHandler({ add: onChange, update: onChange, delete: onChange })
    }
    const classes = yield* this.#list(resources.deviceClasses)
    if (typeof classes === 'string') return classes
    const claims = yield* this.#list(resources.resourceClaims, quota.metadata.namespace)
    if (typeof claims === 'string') return claims
    const context = { classes, pod: (name: string) => pods.get(name), claims: () => claims }
    return claims
      .filter(claim => matchesQuotaScopes(quota, resources.resourceClaims, claim))
      .map(claim => extendedUsageOf(claim, context))
  }

  /** Lists from the API server, because an informer may not have all the objects that admission has already counted. */
  *#list(resource: Resource, namespace?: string): Flow<ApiObject[] | string> {
    const items: ApiObject[] = []
    const listed = yield* forEachPage(
      page => this.#scope.client.list(resource, { namespace, ...page }),
      objects => void items.push(...objects)
    )
    return listed.ok ? items : `${resource.plural}: ${listed.error.message}`
  }
}

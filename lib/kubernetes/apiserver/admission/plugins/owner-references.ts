// The OwnerReferencesPermissionEnforcement plugin requires permission to delete an object in order to change its owner
// references. Setting `blockOwnerDeletion` also requires permission to update the owner's finalizers.

import type { Flow } from '../../../../runtime/actor/index.js'
import { semanticEqual } from '../../../object/index.js'
import { type Attributes, decide } from '../../authorization/authorizer.js'
import type { Plugin } from '../plugin.js'
import { refusal } from '../refusal.js'

export const ownerReferences: Plugin = {
  name: 'OwnerReferencesPermissionEnforcement',
  isOptional: true,
  handles: [{ operations: ['CREATE', 'UPDATE'], resources: ['*'] }],
  *validate(context, { call, operation, object, old }) {
    const refs = object?.metadata.ownerReferences ?? []
    const before = old?.metadata.ownerReferences ?? []
    if (object === undefined || semanticEqual(refs, before)) return
    const { group, resource, namespace } = call.target
    const refuse = (why: string): Error => refusal({ call, object }, why)
    function* need(attributes: Attributes, what: string): Flow<void> {
      const { decision, reason = '' } = yield* decide(context.authorization, call.user, attributes)
      if (decision !== 'allow') throw refuse(`cannot set ${what}: ${reason}, <nil>`)
    }
    if (operation === 'UPDATE') {
      const attributes = { verb: 'delete', group, resource, subresource: '', namespace, name: call.target.name }
      yield* need(attributes, "an ownerRef on a resource you can't delete")
    }
    for (const ref of refs) {
      if (ref.blockOwnerDeletion !== true || before.some(one => one.uid === ref.uid && one.blockOwnerDeletion === true)) continue
      const owner = context.catalogue.ofKind(ref.apiVersion, ref.kind)?.kind
      if (owner === undefined) {
        const what = `APIVersion ${ref.apiVersion} Kind ${ref.kind}`
        throw refuse(
          `cannot set blockOwnerDeletion in this case because cannot find RESTMapping for ${what}: no matches for kind ${JSON.stringify(ref.kind)} in version ${JSON.stringify(ref.apiVersion)}`
        )
      }
      const place = { group: owner.group, resource: owner.plural, namespace: owner.namespaced ? namespace : '' }
      const attributes = { verb: 'update', ...place, subresource: 'finalizers', name: ref.name }
      yield* need(attributes, "blockOwnerDeletion if an ownerReference refers to a resource you can't set finalizers on")
    }
  }
}

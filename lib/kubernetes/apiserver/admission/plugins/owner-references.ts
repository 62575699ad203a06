// The OwnerReferencesPermissionEnforcement plugin requires permission to delete an object in order to change its owner
// references. Setting `blockOwnerDeletion` also requires permission to update the owner's finalizers.

import type { Flow } from '../../../../runtime/actor/index.js'
import { semanticEqual } from '../../../object/index.js'
import { type AuthorizationAttributes, decide } from '../../authorization/authorizer.js'
import { admissionForbidden } from '../forbidden-errors.js'
import type { AdmissionPlugin } from '../plugin.js'

export const ownerReferences: AdmissionPlugin = {
  name: 'OwnerReferencesPermissionEnforcement',
  isOptional: true,
  handles: [{ operations: ['CREATE', 'UPDATE'], resources: ['*'] }],
  *validate(context, { call, operation, object, old }) {
    const refs = object?.metadata.ownerReferences ?? []
    const oldRefs = old?.metadata.ownerReferences ?? []
    if (object === undefined || semanticEqual(refs, oldRefs)) return
    const { group, resource, namespace } = call.target
    const forbid = (message: string): Error => admissionForbidden({ call, object }, message)
    function* requirePermission(attributes: AuthorizationAttributes, description: string): Flow<void> {
      const { decision, reason = '' } = yield* decide(context.authorization, call.user, attributes)
      if (decision !== 'allow') throw forbid(`cannot set ${description}: ${reason}, <nil>`)
    }
    if (operation === 'UPDATE') {
      const attributes = { verb: 'delete', group, resource, subresource: '', namespace, name: call.target.name }
      yield* requirePermission(attributes, "an ownerRef on a resource you can't delete")
    }
    for (const ref of refs) {
      if (
        ref.blockOwnerDeletion !== true ||
        oldRefs.some(oldRef => oldRef.uid === ref.uid && oldRef.blockOwnerDeletion === true)
      )
        continue
      const owner = context.catalogue.ofKind(ref.apiVersion, ref.kind)?.kind
      if (owner === undefined) {
        const description = `APIVersion ${ref.apiVersion} Kind ${ref.kind}`
        throw forbid(
          `cannot set blockOwnerDeletion in this case because cannot find RESTMapping for ${description}: no matches for kind ${JSON.stringify(ref.kind)} in version ${JSON.stringify(ref.apiVersion)}`
        )
      }
      const ownerResource = { group: owner.group, resource: owner.plural, namespace: owner.namespaced ? namespace : '' }
      const attributes = { verb: 'update', ...ownerResource, subresource: 'finalizers', name: ref.name }
      yield* requirePermission(
        attributes,
        "blockOwnerDeletion if an ownerReference refers to a resource you can't set finalizers on"
      )
    }
  }
}

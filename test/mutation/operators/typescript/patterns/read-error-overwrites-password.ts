// This operator treats any error from reading its Secret as "not found", and then overwrites the password with a new
// one.

import { randomBytes } from 'node:crypto'
import { ignoreNotFound, pathOf, requestJson } from '../api.js'
import { assertCacheCurrent, isFixed, ownerReferencesTo, type Pattern, setStatus } from '../operator-framework.js'

export const pattern: Pattern = {
  owns: ['secrets'],
  async reconcile(database) {
    await assertCacheCurrent(database)
    const { name, namespace, generation } = database.metadata
    const path = pathOf('secrets', namespace, name)
    const secret = await requestJson('GET', path).catch(isFixed ? ignoreNotFound : () => undefined)
    const data = { password: secret?.data?.password ?? btoa(randomBytes(16).toString('hex')) }
    const desired = {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name, ownerReferences: ownerReferencesTo(database) },
      data
    }
    await requestJson('PATCH', `${path}?fieldManager=databases&force=true`, desired, 'application/apply-patch+yaml')
    await setStatus(database, { observedGeneration: generation })
  }
}

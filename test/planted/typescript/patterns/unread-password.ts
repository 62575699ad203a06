// This operator treats any error from reading its Secret as "not found", and then overwrites the password with a new one.

import { randomBytes } from 'node:crypto'
import { ask, pathOf, unlessMissing } from '../api.js'
import { confirm, isMended, ownedBy, type Pattern, setStatus } from '../operator.js'

export const pattern: Pattern = {
  owns: ['secrets'],
  async reconcile(database) {
    await confirm(database)
    const { name, namespace, generation } = database.metadata
    const path = pathOf('secrets', namespace, name)
    const secret = await ask('GET', path).catch(isMended ? unlessMissing : () => undefined)
    const data = { password: secret?.data?.password ?? btoa(randomBytes(16).toString('hex')) }
    const wanted = { apiVersion: 'v1', kind: 'Secret', metadata: { name, ownerReferences: ownedBy(database) }, data }
    await ask('PATCH', `${path}?fieldManager=databases&force=true`, wanted, 'application/apply-patch+yaml')
    await setStatus(database, { observedGeneration: generation })
  }
}

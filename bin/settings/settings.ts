// Reads and validates kube-apiserver's audit, encryption, authentication and authorization flags before anything starts.
// `kabuki up` and the kube-apiserver of `kabuki envtest` share it.

import * as path from 'node:path'
import type { ApiserverSettings } from '../../lib/kubernetes/apiserver/index.js'
import { Given } from './given.js'

/** `flags` maps each flag, without `--`, to all its values. The code for a group of flags is loaded only if one of them is set. */
export async function settingsOf(flags: Readonly<Record<string, readonly string[]>>): Promise<ApiserverSettings> {
  const given = new Given(flags)
  const isAudited = Object.keys(flags).some(name => name.startsWith('audit-'))
  const audit = isAudited ? await (await import('./audit.js')).auditOf(given) : undefined
  const encryption = await encryptionOf(given)
  const isAsked = Object.keys(flags).some(name => authentication.test(name))
  const identity = isAsked ? await (await import('./authentication.js')).identityOf(given) : {}
  const hasAuthorizers = Object.keys(flags).some(name => name.startsWith('authorization-'))
  const authorizers = hasAuthorizers ? await (await import('./authorization.js')).authorizersOf(given) : undefined
  const bootstrapTokens = given.isOn('enable-bootstrap-token-auth')
  const shown = Object.fromEntries(Object.entries(flags).map(([name, values]) => [name, values.join()]))
  return {
    flags: shown,
    ...(audit && { audit }),
    ...(encryption && { encryption }),
    ...identity,
    ...(authorizers && { authorizers }),
    bootstrapTokens
  }
}

const authentication = /^(?:authentication|anonymous|oidc|requestheader)-/

async function encryptionOf(given: Given): Promise<ApiserverSettings['encryption']> {
  const flag = 'encryption-provider-config'
  const file = given.text(flag)
  const reloads = given.isOn(`${flag}-automatic-reload`)
  if (file === undefined) {
    if (reloads) throw new Error(`--${flag}-automatic-reload must be set with --${flag}`)
    return undefined
  }
  const { encryptedResourcesOf } = await import('../../lib/kubernetes/apiserver/index.js')
  const { faulty, plainOf } = await import('./plain.js')
  const read = encryptedResourcesOf(plainOf(flag, file))
  if (!read.ok) throw faulty(flag, file, read.faults)
  return { sealings: read.sealings, ...(reloads && { file: path.resolve(file) }) }
}

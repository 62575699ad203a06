// Reads and validates kube-apiserver's audit, encryption, authentication and authorization flags before anything
// starts. `kabuki up` and the kube-apiserver of `kabuki envtest` share it.

import * as path from 'node:path'
import type { ApiserverSettings } from '../../lib/kubernetes/apiserver/index.js'
import { FlagValues } from './flag-values.js'

/**
 * `flags` maps each flag, without `--`, to all its values. The code for a group of flags is loaded only if one of them
 * is set.
 */
export async function readApiserverSettings(
  flags: Readonly<Record<string, readonly string[]>>
): Promise<ApiserverSettings> {
  const flagValues = new FlagValues(flags)
  const isAudited = Object.keys(flags).some(name => name.startsWith('audit-'))
  const audit = isAudited ? await (await import('./audit.js')).readAuditSettings(flagValues) : undefined
  const encryption = await readEncryptionSettings(flagValues)
  const hasAuthentication = Object.keys(flags).some(name => authenticationFlagPattern.test(name))
  const identity = hasAuthentication
    ? await (await import('./authentication.js')).readAuthenticationSettings(flagValues)
    : {}
  const hasAuthorizers = Object.keys(flags).some(name => name.startsWith('authorization-'))
  const authorizers = hasAuthorizers
    ? await (await import('./authorization.js')).readAuthorizers(flagValues)
    : undefined
  const bootstrapTokens = flagValues.isOn('enable-bootstrap-token-auth')
  const joinedFlags = Object.fromEntries(Object.entries(flags).map(([name, values]) => [name, values.join()]))
  return {
    flags: joinedFlags,
    ...(audit && { audit }),
    ...(encryption && { encryption }),
    ...identity,
    ...(authorizers && { authorizers }),
    bootstrapTokens
  }
}

const authenticationFlagPattern = /^(?:authentication|anonymous|oidc|requestheader)-/

async function readEncryptionSettings(flagValues: FlagValues): Promise<ApiserverSettings['encryption']> {
  const flag = 'encryption-provider-config'
  const file = flagValues.text(flag)
  const reloads = flagValues.isOn(`${flag}-automatic-reload`)
  if (file === undefined) {
    if (reloads) throw new Error(`--${flag}-automatic-reload must be set with --${flag}`)
    return undefined
  }
  const { parseEncryptionConfig } = await import('../../lib/kubernetes/apiserver/index.js')
  const { invalidConfigError, readConfigFile } = await import('./parse-config-file.js')
  const parsed = parseEncryptionConfig(readConfigFile(flag, file))
  if (!parsed.ok) throw invalidConfigError(flag, file, parsed.errors)
  return { sealings: parsed.encryptedResources, ...(reloads && { file: path.resolve(file) }) }
}

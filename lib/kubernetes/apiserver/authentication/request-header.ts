// Authenticates users by headers such as `X-Remote-User`, which a front proxy sets. The headers are trusted if the
// proxy's certificate is signed by the CA of `--requestheader-client-ca-file` (apiserver,
// pkg/authentication/request/headerrequest).

import type { HttpRequest } from '../../../io/http/index.js'
import { fieldValues, type HeaderFields } from '../../../io/sockets/index.js'
import { percentDecode, setOwn } from '../../../runtime/std/index.js'
import type { User } from './user.js'

export interface RequestHeaderSettings {
  readonly caPem: string
  /** The allowed common names. If empty, any name is allowed. */
  readonly allowedNames: readonly string[]
  readonly userHeaders: readonly string[]
  readonly uidHeaders: readonly string[]
  readonly groupHeaders: readonly string[]
  readonly extraPrefixes: readonly string[]
}

/** Returns undefined unless the request comes from a trusted proxy and names a user. */
export function proxiedUser(settings: RequestHeaderSettings, request: HttpRequest): User | undefined {
  const { proxy } = request
  if (proxy === undefined || (settings.allowedNames.length > 0 && !settings.allowedNames.includes(proxy)))
    return undefined
  const first = (names: readonly string[]): string =>
    names.flatMap(headerName => valuesOf(request, headerName))[0] ?? ''
  const name = first(settings.userHeaders)
  if (name === '') return undefined
  const groups = settings.groupHeaders.flatMap(headerName => valuesOf(request, headerName))
  const uid = first(settings.uidHeaders)
  const extra = extraOf(request, settings.extraPrefixes)
  return { name, groups, ...(uid !== '' && { uid }), ...(extra !== undefined && { extra }) }
}

export const valuesOf = (fields: HeaderFields, name: string): readonly string[] =>
  fieldValues(fields, name.toLowerCase()).filter(value => value !== '')

/**
 * Reads a user's extra fields from the headers with these prefixes. As upstream, a key with invalid percent-encoding is
 * used unchanged.
 */
export function extraOf(fields: HeaderFields, prefixes: readonly string[]): User['extra'] {
  let extra: Record<string, readonly string[]> | undefined
  for (const prefix of prefixes)
    for (const header of Object.keys(fields.headers).filter(headerName =>
      headerName.startsWith(prefix.toLowerCase())
    )) {
      const key = header.slice(prefix.length)
      extra ??= {}
      setOwn(extra, percentDecode(key) ?? key, valuesOf(fields, header))
    }
  return extra
}

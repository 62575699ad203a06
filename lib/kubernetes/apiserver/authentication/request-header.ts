// Request header: who asks by a proxy that says whom it speaks for: `X-Remote-User` and the like, believed if the proxy shows a certificate of the authority
// that `--requestheader-client-ca-file` names (apiserver, pkg/authentication/request/headerrequest).

import type { HttpRequest } from '../../../io/http/index.js'
import { fieldValues } from '../../../io/sockets/index.js'
import { percentDecoded } from '../../../runtime/std/index.js'
import type { User } from './user.js'

export interface ProxySettings {
  readonly caPem: string
  /** Common names; none: any. */
  readonly allowedNames: readonly string[]
  readonly userHeaders: readonly string[]
  readonly uidHeaders: readonly string[]
  readonly groupHeaders: readonly string[]
  readonly extraPrefixes: readonly string[]
}

/** Undefined: no proxy that counts speaks for anybody. */
export function proxiedUser(settings: ProxySettings, request: HttpRequest): User | undefined {
  const { proxy, headers } = request
  if (proxy === undefined || (settings.allowedNames.length > 0 && !settings.allowedNames.includes(proxy))) return undefined
  const valuesOf = (name: string): readonly string[] => fieldValues(request, name.toLowerCase()).filter(value => value !== '')
  const first = (names: readonly string[]): string => names.flatMap(valuesOf)[0] ?? ''
  const name = first(settings.userHeaders)
  if (name === '') return undefined
  const groups = settings.groupHeaders.flatMap(valuesOf)
  const uid = first(settings.uidHeaders)
  const extra: Record<string, readonly string[]> = {}
  for (const prefix of settings.extraPrefixes.map(one => one.toLowerCase()))
    for (const header of Object.keys(headers))
      if (header.startsWith(prefix)) extra[unescaped(header.slice(prefix.length))] = valuesOf(header)
  return { name, groups, ...(uid !== '' && { uid }), ...(Object.keys(extra).length > 0 && { extra }) }
}

/** As upstream, a name that is not well escaped is kept as it is. */
const unescaped = (key: string): string => percentDecoded(key) ?? key

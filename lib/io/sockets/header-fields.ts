// HeaderFields: the fields of an HTTP message as ports hand them over, and which of them a proxy passes on. Pure.

export interface HeaderFields {
  /** Names are in lower case. The values of a field that came several times are joined by `, `. */
  readonly headers: Readonly<Record<string, string>>
  /** Those values one by one, since not all can be split again: a cookie's date has a comma, and so may the name of a group. */
  readonly repeated?: Readonly<Record<string, readonly string[]>> | undefined
}

/** A field that is there several times has a list. */
export type SentHeaders = Readonly<Record<string, string | readonly string[]>>

/** One value for each time that the field came. */
export function fieldValues({ headers, repeated }: HeaderFields, name: string): readonly string[] {
  if (repeated !== undefined && Object.hasOwn(repeated, name)) return repeated[name] as readonly string[]
  return Object.hasOwn(headers, name) ? [headers[name] as string] : []
}

// RFC 9110, 7.6.1 and 11.7. The port that took the request has met its `Expect`.
const hopByHop: ReadonlySet<string> = new Set(
  'connection expect keep-alive proxy-authenticate proxy-authorization proxy-connection te trailer transfer-encoding upgrade'.split(' ')
)

/**
 * The fields as they came, without those that concern only one connection. A proxy adds its own afterwards, so that no client has them taken
 * out by naming them in `Connection`.
 */
export function endToEnd(
  { headers, repeated }: HeaderFields,
  isLeftOut: (name: string) => boolean = () => false
): Record<string, string | readonly string[]> {
  const named = new Set((headers.connection ?? '').split(',').map(name => name.trim().toLowerCase()))
  const isPassed = (name: string): boolean => !hopByHop.has(name) && !named.has(name) && !isLeftOut(name)
  return Object.fromEntries(Object.entries({ ...headers, ...repeated }).filter(([name]) => isPassed(name)))
}

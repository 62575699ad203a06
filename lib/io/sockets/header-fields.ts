// Defines how the I/O ports represent HTTP headers, and which headers a proxy forwards. The functions are pure.

export interface HeaderFields {
  /** Names are in lower case. The values of a repeated header are joined with `, `. */
  readonly headers: Readonly<Record<string, string>>
  /**
   * The separate values of each repeated header. Joined values cannot always be split again, because a cookie's date or
   * a group name may contain a comma.
   */
  readonly repeated?: Readonly<Record<string, readonly string[]>> | undefined
}

/** A repeated header has an array of values. */
export type OutgoingHeaders = Readonly<Record<string, string | readonly string[]>>

/** Returns one value for each occurrence of the header. */
export function fieldValues({ headers, repeated }: HeaderFields, name: string): readonly string[] {
  if (repeated !== undefined && Object.hasOwn(repeated, name)) return repeated[name] as readonly string[]
  return Object.hasOwn(headers, name) ? [headers[name] as string] : []
}

// See RFC 9110, 7.6.1 and 11.7. `Expect` is included because the port that received the request has already handled it.
const hopByHop: ReadonlySet<string> = new Set(
  'connection expect keep-alive proxy-authenticate proxy-authorization proxy-connection te trailer transfer-encoding upgrade'.split(
    ' '
  )
)

/**
 * Returns the headers without the hop-by-hop ones. A proxy must add its own headers afterwards, so that a client cannot
 * remove them by listing them in `Connection`.
 */
export function endToEndHeaders(
  { headers, repeated }: HeaderFields,
  isExcluded: (name: string) => boolean = () => false
): Record<string, string | readonly string[]> {
  const listedInConnection = new Set((headers.connection ?? '').split(',').map(name => name.trim().toLowerCase()))
  const isForwarded = (name: string): boolean =>
    !hopByHop.has(name) && !listedInConnection.has(name) && !isExcluded(name)
  return Object.fromEntries(Object.entries({ ...headers, ...repeated }).filter(([name]) => isForwarded(name)))
}

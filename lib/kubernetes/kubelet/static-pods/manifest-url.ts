// Fetches static pod manifests from a URL, like upstream's kubelet (pkg/kubelet/config/http.go).

import type { FetchResponse, OutgoingHeaders, SocketsProtocol } from '../../../io/sockets/index.js'
import type { TextFile } from '../../../io/text-files/index.js'
import { ask, type Flow, type Ref } from '../../../runtime/actor/index.js'
import { decodeTextFile } from '../../../runtime/std/index.js'
import { formatDialError, replyGraceMs } from '../probes/handler-outcome.js'
import { formatUrl, type ProbeUrl, redirectStatuses, redirectsMax, resolveRedirect } from '../probes/http.js'

export interface ManifestUrl {
  readonly url: string
  /** Request headers in the form `name:value`. */
  readonly headers: readonly string[]
}

const timeoutMs = 10_000
const bodyBytesMax = 10 << 20
/** Go's client does not send these headers when it is redirected to another host. */
const secretHeaders = ['authorization', 'cookie', 'www-authenticate']
const emptyBaseUrl: ProbeUrl = { scheme: 'http', host: '', port: 80, path: '/' }

/** Fetches the current manifest. If that fails, the result carries the error message. */
export function* fetchManifest(
  sockets: Ref<SocketsProtocol>,
  { url: file, headers: headerLines }: ManifestUrl
): Flow<TextFile> {
  const failed = (error: string): TextFile => ({ file, text: '', fault: error })
  const first = resolveRedirect(emptyBaseUrl, file)
  let url = first
  for (let followed = 0; followed < redirectsMax; followed++) {
    if (url?.scheme !== 'http' && url?.scheme !== 'https') return failed('it leads to no http or https URL')
    const { host, port, path, scheme } = url
    const response = yield* ask(sockets, timeoutMs + replyGraceMs, 'fetch', {
      address: host,
      allowsHost: true, // Access to the host machine is allowed, because the administrator configured this URL.
      port,
      scheme,
      method: 'GET',
      path,
      headers: headersOf(headerLines, host === first?.host ? [] : secretHeaders),
      timeoutMs,
      bodyBytesMax: bodyBytesMax + 1,
      ...(scheme === 'https' && { trust: { serverName: host, caPem: '' } })
    })
    if (!response.ok)
      return failed(
        `Get "${formatUrl(url)}": ${formatDialError(response.error.code, response.error.detail, host, port)}`
      )
    if (!redirectStatuses.has(response.value.status)) return manifestOf(file, response.value)
    url = resolveRedirect(url, response.value.headers.location)
  }
  return failed(`stopped after ${redirectsMax} redirects`)
}

function headersOf(lines: readonly string[], excluded: readonly string[]): OutgoingHeaders {
  const headers = new Map<string, string[]>()
  for (const line of lines) {
    const colon = line.indexOf(':')
    const name = line.slice(0, colon).trim().toLowerCase()
    if (!excluded.includes(name)) headers.getOrInsert(name, []).push(line.slice(colon + 1).trim())
  }
  return Object.fromEntries(
    [...headers].map(([name, values]) => [name, values.length === 1 ? (values[0] as string) : values])
  )
}

function manifestOf(file: string, { status, body }: FetchResponse): TextFile {
  if (status !== 200) return { file, text: '', fault: `it answers with the status ${status}` }
  if (body.length > bodyBytesMax) return { file, text: '', fault: `it has more than ${bodyBytesMax} bytes` }
  try {
    return { file, text: decodeTextFile(body) }
  } catch (error) {
    return { file, text: '', fault: (error as Error).message }
  }
}

// The HTTPS server that agnhost's webhooks share. It loads a certificate from files, and handles review requests in
// JSON.

import type { Flow } from '../../../runtime/actor/index.js'
import { GoFlags } from '../go-flags.js'
import type { ProgramContext, ProgramHandlers, ProgramResponse } from '../stand-in-program-interface.js'
import { exitOnTermination, textResponse } from '../web/http-server.js'

const portDefault = 443
const decoder = new TextDecoder()

interface Review {
  readonly apiVersion?: string
  readonly kind?: string
  readonly request?: ReviewRequest
}

/** The request in an AdmissionReview or a ConversionReview. */
export interface ReviewRequest {
  readonly uid: string
  readonly name?: string
  readonly operation?: string
  readonly object?: ReviewedObject | null
  readonly oldObject?: ReviewedObject | null
  readonly desiredAPIVersion?: string
  readonly objects?: readonly Readonly<Record<string, unknown>>[]
}

/** The fields of an object that the webhooks inspect. */
export interface ReviewedObject {
  readonly metadata?: { readonly name?: string; readonly labels?: Readonly<Record<string, string>> }
  readonly data?: Readonly<Record<string, string>>
  readonly spec?: {
    readonly containers?: readonly NamedContainer[]
    readonly initContainers?: readonly NamedContainer[]
  }
  readonly stdin?: boolean
  readonly container?: string
}

export interface NamedContainer {
  readonly name: string
}

/** Returns the review response without its `uid`, or undefined for an unknown path. */
export type ReviewHandler = (path: string, request: ReviewRequest, flags: GoFlags) => object | undefined | Flow<object>

export function* serveReviews(
  process: ProgramContext,
  args: readonly string[],
  handler: ReviewHandler
): Flow<ProgramHandlers> {
  const flags = new GoFlags(args, 'tls-cert-file tls-private-key-file port sidecar-image v')
  const [certPem, keyPem] = [
    yield* readTextFile(process, flags.text('tls-cert-file')),
    yield* readTextFile(process, flags.text('tls-private-key-file'))
  ]
  if (certPem === undefined || keyPem === undefined) {
    process.err(`open ${flags.text('tls-cert-file')}: no such file or directory`)
    process.exit(255)
    return {}
  }
  process.listenHttp(flags.number('port', portDefault), { certPem, keyPem })
  return {
    *http({ path, body }): Flow<ProgramResponse> {
      const [name = ''] = path.split('?', 1)
      if (name === '/readyz') return textResponse(200, 'ok')
      const review = parse(body)
      if (review?.request === undefined) return textResponse(400, 'Request could not be decoded\n')
      const result = handler(name, review.request, flags)
      const response = result !== undefined && 'next' in result ? yield* result : result
      if (response === undefined) return textResponse(404, '404 page not found\n')
      const { kind, apiVersion, request } = review
      return textResponse(
        200,
        JSON.stringify({ kind, apiVersion, response: { uid: request.uid, ...response } }),
        'application/json'
      )
    },
    signal: exitOnTermination(process)
  }
}

export function* readTextFile(process: ProgramContext, path: string): Flow<string | undefined> {
  const entry = path === '' ? null : yield* process.readEntry(path)
  return entry?.kind === 'file' ? decoder.decode(entry.bytes) : undefined
}

function parse(body: Uint8Array): Review | undefined {
  try {
    return JSON.parse(decoder.decode(body)) as Review
  } catch {
    return undefined
  }
}

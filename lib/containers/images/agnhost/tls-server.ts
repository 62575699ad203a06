// The HTTPS server that agnhost's webhooks share. It loads a certificate from files, and handles review requests in JSON.

import type { Flow } from '../../../runtime/actor/index.js'
import { Arguments } from '../arguments.js'
import type { Answer, Process, Running } from '../program.js'
import { ending, text } from '../web/answers.js'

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
  readonly object?: Reviewed | null
  readonly oldObject?: Reviewed | null
  readonly desiredAPIVersion?: string
  readonly objects?: readonly Readonly<Record<string, unknown>>[]
}

/** The fields of an object that the webhooks inspect. */
export interface Reviewed {
  readonly metadata?: { readonly name?: string; readonly labels?: Readonly<Record<string, string>> }
  readonly data?: Readonly<Record<string, string>>
  readonly spec?: { readonly containers?: readonly Named[]; readonly initContainers?: readonly Named[] }
  readonly stdin?: boolean
  readonly container?: string
}

export interface Named {
  readonly name: string
}

/** Returns the review response without its `uid`, or undefined for an unknown path. */
export type Judge = (path: string, request: ReviewRequest, flags: Arguments) => object | undefined | Flow<object>

export function* serveReviews(process: Process, args: readonly string[], judge: Judge): Flow<Running> {
  const flags = new Arguments(args, 'tls-cert-file tls-private-key-file port sidecar-image v')
  const [certPem, keyPem] = [yield* read(process, flags.text('tls-cert-file')), yield* read(process, flags.text('tls-private-key-file'))]
  if (certPem === undefined || keyPem === undefined) {
    process.err(`open ${flags.text('tls-cert-file')}: no such file or directory`)
    process.exit(255)
    return {}
  }
  process.listenHttp(flags.number('port', portDefault), { certPem, keyPem })
  return {
    *http({ path, body }): Flow<Answer> {
      const [name = ''] = path.split('?', 1)
      if (name === '/readyz') return text(200, 'ok')
      const review = parse(body)
      if (review?.request === undefined) return text(400, 'Request could not be decoded\n')
      const judged = judge(name, review.request, flags)
      const response = judged !== undefined && 'next' in judged ? yield* judged : judged
      if (response === undefined) return text(404, '404 page not found\n')
      const { kind, apiVersion, request } = review
      return text(200, JSON.stringify({ kind, apiVersion, response: { uid: request.uid, ...response } }), 'application/json')
    },
    signal: ending(process)
  }
}

export function* read(process: Process, path: string): Flow<string | undefined> {
  const entry = path === '' ? null : yield* process.look(path)
  return entry?.kind === 'file' ? decoder.decode(entry.bytes) : undefined
}

function parse(body: Uint8Array): Review | undefined {
  try {
    return JSON.parse(decoder.decode(body)) as Review
  } catch {
    return undefined
  }
}

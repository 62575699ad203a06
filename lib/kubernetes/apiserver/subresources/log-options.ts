// Parses and validates the options of a pods/log request (upstream's ValidatePodLogOptions, and LogLocation in
// core/pod).

import type { LogRequest } from '../../client/index.js'
import type { Pod } from '../../kinds/index.js'
import { errors, type FieldError, field, parseTime } from '../../object/index.js'
import { type Query, queryFlag } from '../request/request-info.js'
import type { ResourceCall } from '../request/resource-request-and-response.js'
import { queryInteger } from '../verbs/list-options.js'

export type LogOptions = Omit<LogRequest, 'namespace' | 'pod'>

export function parseLogOptions({ query, target }: ResourceCall): LogOptions {
  const fieldErrors: FieldError[] = []
  const tailLines = queryInteger(query, 'tailLines')
  const limitBytes = queryInteger(query, 'limitBytes')
  const sinceSeconds = queryInteger(query, 'sinceSeconds')
  const sinceTime = parseSinceTime(query)
  if (tailLines !== undefined && tailLines < 0)
    fieldErrors.push(field.invalid('tailLines', tailLines, 'must be greater than or equal to 0'))
  if (limitBytes !== undefined && limitBytes < 1)
    fieldErrors.push(field.invalid('limitBytes', limitBytes, 'must be greater than 0'))
  if (sinceSeconds !== undefined && sinceTime !== undefined) {
    fieldErrors.push(field.forbidden('', 'at most one of `sinceTime` or `sinceSeconds` may be specified'))
  } else if (sinceSeconds !== undefined && sinceSeconds < 1) {
    fieldErrors.push(field.invalid('sinceSeconds', sinceSeconds, 'must be greater than 0'))
  }
  // The PodLogsQuerySplitStreams feature gate is off by default.
  if (query.get('stream') !== undefined) fieldErrors.push(field.forbidden('stream', 'may not be specified'))
  if (fieldErrors.length > 0) throw errors.invalid({ group: '', kind: 'PodLogOptions' }, target.name, fieldErrors)
  return {
    container: query.get('container') ?? '',
    follow: queryFlag(query, 'follow'),
    previous: queryFlag(query, 'previous'),
    timestamps: queryFlag(query, 'timestamps'),
    ...(tailLines === undefined ? {} : { tailLines }),
    ...(limitBytes === undefined ? {} : { limitBytes }),
    ...(sinceSeconds === undefined ? {} : { sinceSeconds }),
    ...(sinceTime === undefined ? {} : { sinceTime })
  }
}

function parseSinceTime(query: Query): string | undefined {
  const text = query.get('sinceTime')
  if (text === undefined || text === '' || text === 'null') return undefined
  if (parseTime(text) === undefined) {
    throw errors.badRequest(
      `parsing time ${JSON.stringify(text)} as "2006-01-02T15:04:05Z07:00": it is not of that form`
    )
  }
  return text
}

/** Returns the name of the requested container. The request must specify one if the pod has several. */
export function resolveContainerName({ metadata, spec }: Pod, requested: string): string {
  const names = (containers: readonly { readonly name: string }[] | undefined): string[] =>
    (containers ?? []).map(({ name }) => name)
  const main = names(spec.containers)
  const init = names(spec.initContainers)
  const pod = metadata.name ?? ''
  if (requested !== '') {
    if (![...main, ...init, ...names(spec.ephemeralContainers)].includes(requested)) {
      throw errors.badRequest(`container ${requested} is not valid for pod ${pod}`)
    }
    return requested
  }
  if (main.length === 1) return main[0] as string
  const orInit = init.length > 0 ? ` or one of the init containers: [${init.join(' ')}]` : ''
  throw errors.badRequest(
    `a container name must be specified for pod ${pod}, choose one of: [${main.join(' ')}]${orInit}`
  )
}

// Content negotiation. It determines the format of the response from the Accept header, and the format of the request
// body from its Content-Type.

import type { HttpRequest } from '../../../io/http/index.js'
import { errors, type IncludeObject, type MetaVersion } from '../../object/index.js'
import { parseTarget, type Query } from './request-info.js'

export type ResponseShape = 'object' | 'table' | 'partial'
export type WireFormat = 'json' | 'yaml' | 'protobuf'

export interface NegotiatedFormat {
  readonly shape: ResponseShape
  readonly form: WireFormat
  readonly include: IncludeObject // How much of the object each table row includes.
  /** The API version for a table or a metadata-only response. */
  readonly metaVersion: MetaVersion
  /** True if the client asked for PartialObjectMetadata, which is not valid for a list. */
  readonly isSingleObject?: boolean
  /** True if list items include their kind and API version, which upstream's typed lists omit. */
  readonly includesItemTypeMeta?: boolean
  /** True if only the metadata of objects is returned. */
  readonly heads?: boolean
  /** True if objects may omit `managedFields` and watch events may contain only the changed fields. */
  readonly light?: boolean
}

export interface MediaType {
  readonly type: string
  readonly parameters: Readonly<Record<string, string>>
}

export const jsonType = 'application/json'
export const yamlType = 'application/yaml'
export const protobufType = 'application/vnd.kubernetes.protobuf'
const supportedTypes = [jsonType, yamlType, protobufType]
const watchTypes = [`${jsonType};stream=watch`, `${protobufType};stream=watch`]
const defaultFormat: NegotiatedFormat = {
  shape: 'object',
  form: 'json',
  include: 'Metadata',
  metaVersion: 'meta.k8s.io/v1'
}
const formatByMediaType = new Map<string, WireFormat>([
  [jsonType, 'json'],
  [yamlType, 'yaml'],
  [protobufType, 'protobuf'],
  ['application/*', 'json'],
  ['*/*', 'json']
])

/** The format for in-process components, which cache list items exactly as they receive them. */
export const internalClientFormat: NegotiatedFormat = { ...defaultFormat, includesItemTypeMeta: true }
/** The format for in-process components that cache only metadata. */
export const metadataOnlyFormat: NegotiatedFormat = { ...internalClientFormat, heads: true }

/**
 * Returns the supported format that the client prefers most, or throws 406 if there is none. Protobuf is not available
 * for tables or custom objects, but it is for the metadata of custom objects.
 */
export function negotiate(accept: string | undefined, query: Query, isCustom = false): NegotiatedFormat {
  if (accept === undefined || accept === '' || accept === jsonType || accept === '*/*') return defaultFormat
  for (const { type, parameters } of parseAccept(accept)) {
    const form = formatByMediaType.get(type)
    if (form === undefined) continue
    const { as, g, v, stream = '', sv = '' } = parameters
    if ((stream !== '' && (stream !== 'watch' || form === 'yaml')) || sv !== '') continue
    if (as === undefined && g === undefined && v === undefined) {
      if (form === 'protobuf' && isCustom) continue
      return form === 'json' ? defaultFormat : { ...defaultFormat, form }
    }
    if (g !== 'meta.k8s.io' || (v !== 'v1' && v !== 'v1beta1')) continue
    const metaVersion = `${g}/${v}` as const
    if (as === 'Table' && form !== 'protobuf')
      return { shape: 'table', form, include: parseIncludeObject(query), metaVersion }
    if (as === 'PartialObjectMetadata' || as === 'PartialObjectMetadataList')
      return { ...defaultFormat, shape: 'partial', form, metaVersion, isSingleObject: as === 'PartialObjectMetadata' }
  }
  throw errors.notAcceptable(supportedTypes)
}

/** Rejects a watch in YAML, which has no framing to separate events. */
export function checkWatchFormat({ form }: NegotiatedFormat): void {
  if (form === 'yaml') throw errors.notAcceptable(watchTypes)
}

export const mentionsProtobuf = ({ accept, 'content-type': contentType }: HttpRequest['headers']): boolean =>
  accept?.includes(protobufType) === true || contentType?.startsWith(protobufType) === true

/**
 * Returns whether protobuf is the first supported format that the client accepts. This is used for errors and other
 * responses that are not stored objects.
 */
export function prefersProtobuf(accept = ''): boolean {
  if (!accept.includes(protobufType)) return false
  const first = parseAccept(accept).find(
    ({ type, parameters }) => formatByMediaType.has(type) && parameters.as === undefined
  )
  return first?.type === protobufType
}

/** Returns whether the client accepts only a table or partial metadata. Both exist only for stored objects. */
export const acceptsOnlyTableOrMetadata = (accept = ''): boolean =>
  accept.includes('as=') && parseAccept(accept).every(({ parameters }) => parameters.as !== undefined)

/**
 * Returns whether to indent the response, because the client asks for it or is a browser, curl or wget (upstream's
 * isPrettyPrint).
 */
export function wantsPrettyPrint({ path, headers }: HttpRequest): boolean {
  if (path.includes('pretty=')) {
    const pretty = parseTarget('GET', path).query.get('pretty')
    if (pretty) return ['1', 't', 'T', 'true', 'True', 'TRUE'].includes(pretty)
  }
  return /^(curl|Wget|Mozilla\/5\.0)/.test(headers['user-agent'] ?? '') || /;\s*pretty=1\b/.test(headers.accept ?? '')
}

/** Exec, attach and WebSocket watches upgrade the connection. */
export const isUpgrade = ({ upgrade }: HttpRequest['headers']): boolean =>
  upgrade !== undefined && /websocket|spdy/i.test(upgrade)

/**
 * Returns the accepted media types, sorted by descending quality, then by specificity, and then by their order in the
 * header.
 */
export function parseAccept(accept: string): MediaType[] {
  const types = accept.split(',').map(parseMediaType)
  const quality = (type: MediaType): number => Number(type.parameters.q ?? 1) || 0
  return types
    .filter(type => quality(type) > 0)
    .sort((a, b) => quality(b) - quality(a) || wildcardRank(a) - wildcardRank(b))
}

const wildcardRank = ({ type }: MediaType): number => (type.startsWith('*') ? 2 : type.endsWith('/*') ? 1 : 0)

export function parseMediaType(text: string): MediaType {
  const [type = '', ...rest] = text.split(';')
  const parameters: Record<string, string> = {}
  for (const part of rest) {
    const equals = part.indexOf('=')
    if (equals > 0) parameters[part.slice(0, equals).trim().toLowerCase()] = part.slice(equals + 1).trim()
  }
  return { type: type.trim().toLowerCase(), parameters }
}

function parseIncludeObject(query: Query): IncludeObject {
  const include = query.get('includeObject')
  switch (include) {
    case undefined:
    case '':
    case 'Metadata':
      return 'Metadata'
    case 'None':
    case 'Object':
      return include
    default:
      throw errors.badRequest(`unrecognized includeObject value: ${JSON.stringify(include)}`)
  }
}

/**
 * Returns the media type of a request body, which defaults to the first of `accepted`. Throws if the type is not
 * accepted.
 */
export function bodyType(contentType: string | undefined, accepted: readonly string[] = supportedTypes): string {
  if (contentType === undefined || contentType === '') return accepted[0] as string
  const { type } = parseMediaType(contentType)
  // A protobuf body has already been converted to JSON at this point.
  if (!accepted.includes(type) || type === protobufType) throw errors.unsupportedMediaType(accepted)
  return type
}

export const applyType = 'application/apply-patch+yaml'

export const isApply = ({ contentType }: { readonly contentType: string | undefined }): boolean =>
  contentType !== undefined && parseMediaType(contentType).type === applyType

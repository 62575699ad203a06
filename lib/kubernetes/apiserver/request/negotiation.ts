// Negotiation: in which form a client wants its answer, and in which form its body comes.

import type { HttpRequest } from '../../../io/http/index.js'
import { errors, type IncludeObject, type MetaVersion } from '../../object/index.js'
import { parseTarget, type Query } from './request-info.js'

export type Shape = 'object' | 'table' | 'partial'
export type Form = 'json' | 'yaml' | 'protobuf'

export interface Accepted {
  readonly shape: Shape
  readonly form: Form
  readonly include: IncludeObject // What a table's rows include.
  /** The API version for a table or a metadata-only response. */
  readonly metaVersion: MetaVersion
  /** The metadata of one object was asked for, which a list has not. */
  readonly isOfOne?: boolean
  /** Items of lists say what they are, as upstream's typed lists do not. */
  readonly namesItems?: boolean
  /** Large objects are shown without anything but their metadata. */
  readonly heads?: boolean
  /** Only objects that are tied to something else. */
  readonly tied?: boolean
  /** Objects may lack managedFields, and events may tell only what has changed. */
  readonly light?: boolean
}

export interface MediaType {
  readonly type: string
  readonly parameters: Readonly<Record<string, string>>
}

export const jsonType = 'application/json'
export const yamlType = 'application/yaml'
export const protobufType = 'application/vnd.kubernetes.protobuf'
const served = [jsonType, yamlType, protobufType]
const streamed = [`${jsonType};stream=watch`, `${protobufType};stream=watch`]
const plain: Accepted = { shape: 'object', form: 'json', include: 'Metadata', metaVersion: 'meta.k8s.io/v1' }
const forms = new Map<string, Form>([
  [jsonType, 'json'],
  [yamlType, 'yaml'],
  [protobufType, 'protobuf'],
  ['application/*', 'json'],
  ['*/*', 'json']
])

/** For components, who ask by message and keep what they get as it is. */
export const insideForm: Accepted = { ...plain, namesItems: true }
/** For those of them that keep metadata only. */
export const headsForm: Accepted = { ...insideForm, heads: true }
/** For who looks for what has an owner or a finalizer. */
export const tiedForm: Accepted = { ...headsForm, tied: true }

/**
 * The first form in the client's order of preference that we have; refused with 406 if there is none. Objects of custom kinds have no form in
 * protobuf, their metadata has; tables have none, either.
 */
export function negotiate(accept: string | undefined, query: Query, isCustom = false): Accepted {
  if (accept === undefined || accept === '' || accept === jsonType || accept === '*/*') return plain
  for (const { type, parameters } of parseAccept(accept)) {
    const form = forms.get(type)
    if (form === undefined) continue
    const { as, g, v, stream = '', sv = '' } = parameters
    if ((stream !== '' && (stream !== 'watch' || form === 'yaml')) || sv !== '') continue
    if (as === undefined && g === undefined && v === undefined) {
      if (form === 'protobuf' && isCustom) continue
      return form === 'json' ? plain : { ...plain, form }
    }
    if (g !== 'meta.k8s.io' || (v !== 'v1' && v !== 'v1beta1')) continue
    const metaVersion = `${g}/${v}` as const
    if (as === 'Table' && form !== 'protobuf') return { shape: 'table', form, include: includeOf(query), metaVersion }
    if (as === 'PartialObjectMetadata' || as === 'PartialObjectMetadataList')
      return { ...plain, shape: 'partial', form, metaVersion, isOfOne: as === 'PartialObjectMetadata' }
  }
  throw errors.notAcceptable(served)
}

/** A watch in YAML has no beginnings and ends. */
export function checkStreamed({ form }: Accepted): void {
  if (form === 'yaml') throw errors.notAcceptable(streamed)
}

export const mentionsProtobuf = ({ accept, 'content-type': contentType }: HttpRequest['headers']): boolean =>
  accept?.includes(protobufType) === true || contentType?.startsWith(protobufType) === true

/** For errors and other responses that are not stored objects: whether protobuf is the first supported format that the client accepts. */
export function prefersProtobuf(accept = ''): boolean {
  if (!accept.includes(protobufType)) return false
  const first = parseAccept(accept).find(({ type, parameters }) => forms.has(type) && parameters.as === undefined)
  return first?.type === protobufType
}

/** Nothing but a table or metadata will do: of what is no stored object there is neither. */
export const isShapedOnly = (accept = ''): boolean =>
  accept.includes('as=') && parseAccept(accept).every(({ parameters }) => parameters.as !== undefined)

/** Whether a person reads the answer: it says so, or it is a browser or a tool of the command line (upstream's isPrettyPrint). */
export function isForPeople({ path, headers }: HttpRequest): boolean {
  if (path.includes('pretty=')) {
    const asked = parseTarget('GET', path).query.get('pretty')
    if (asked) return ['1', 't', 'T', 'true', 'True', 'TRUE'].includes(asked)
  }
  return /^(curl|Wget|Mozilla\/5\.0)/.test(headers['user-agent'] ?? '') || /;\s*pretty=1\b/.test(headers.accept ?? '')
}

/** Exec, attach and WebSocket watches upgrade the connection. */
export const isUpgrade = ({ upgrade }: HttpRequest['headers']): boolean => upgrade !== undefined && /websocket|spdy/i.test(upgrade)

/** By falling quality, the more specific first, then in their order. */
export function parseAccept(accept: string): MediaType[] {
  const types = accept.split(',').map(parseMediaType)
  const quality = (type: MediaType): number => Number(type.parameters.q ?? 1) || 0
  return types.filter(type => quality(type) > 0).sort((a, b) => quality(b) - quality(a) || wildness(a) - wildness(b))
}

const wildness = ({ type }: MediaType): number => (type.startsWith('*') ? 2 : type.endsWith('/*') ? 1 : 0)

export function parseMediaType(text: string): MediaType {
  const [type = '', ...rest] = text.split(';')
  const parameters: Record<string, string> = {}
  for (const part of rest) {
    const equals = part.indexOf('=')
    if (equals > 0) parameters[part.slice(0, equals).trim().toLowerCase()] = part.slice(equals + 1).trim()
  }
  return { type: type.trim().toLowerCase(), parameters }
}

function includeOf(query: Query): IncludeObject {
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

/** The form of a body: nothing said is JSON. */
export function bodyType(contentType: string | undefined, accepted: readonly string[] = served): string {
  if (contentType === undefined || contentType === '') return accepted[0] as string
  const { type } = parseMediaType(contentType)
  // A body in protobuf has become JSON before it gets here.
  if (!accepted.includes(type) || type === protobufType) throw errors.unsupportedMediaType(accepted)
  return type
}

export const applyType = 'application/apply-patch+yaml'

export const isApply = ({ contentType }: { readonly contentType: string | undefined }): boolean =>
  contentType !== undefined && parseMediaType(contentType).type === applyType

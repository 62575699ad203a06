// Invalid API requests, each with its expected error response.

import type { RawRequest } from './raw-requests.js'

export const json = { 'content-type': 'application/json' }
const yaml = { 'content-type': 'application/yaml' }
export const configMaps = '/api/v1/namespaces/default/configmaps'
export const deployments = '/apis/apps/v1/namespaces/default/deployments'
export const existingConfigMap = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'kept' }, data: { a: '1' } }
export const configMapJson = (name: string, more: object = {}): string =>
  JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, ...more })

const pod = (spec: object): string => JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'bad' }, spec })
const overLimit = 3 * 1024 * 1024

interface BadRequest extends RawRequest {
  readonly name: string
  readonly status: number
  readonly reason?: string
  readonly message: RegExp
}

export const badRequests: BadRequest[] = [
  {
    name: 'truncated JSON',
    method: 'POST',
    path: configMaps,
    headers: json,
    body: '{"apiVersion":"v1","kind":',
    status: 400,
    message: /JSON|unexpected end/
  },
  {
    name: 'a body that is not JSON',
    method: 'POST',
    path: configMaps,
    headers: json,
    body: '\0\x01garbage',
    status: 400,
    message: /invalid character|JSON/
  },
  { name: 'an empty body', method: 'POST', path: configMaps, headers: json, body: '', status: 400, message: /./ },
  {
    name: 'a list instead of an object',
    method: 'POST',
    path: configMaps,
    headers: json,
    body: '[]',
    status: 400,
    message: /./
  },
  {
    name: 'truncated YAML',
    method: 'POST',
    path: configMaps,
    headers: yaml,
    body: 'a: [1,\nb: {',
    status: 400,
    message: /must be of type ConfigMap/
  },
  {
    name: 'invalid UTF-8',
    method: 'POST',
    path: configMaps,
    headers: json,
    body: Buffer.from([0x7b, 0x22, 0xff, 0xfe, 0x22]),
    status: 400,
    message: /./
  },
  {
    name: '100,000 nested lists',
    method: 'POST',
    path: configMaps,
    headers: json,
    body: `{"data":${'['.repeat(100_000)}`,
    status: 400,
    message: /./
  },
  {
    name: 'a mismatched kind',
    method: 'POST',
    path: configMaps,
    headers: json,
    body: configMapJson('x').replace('ConfigMap', 'Secret'),
    status: 400,
    reason: 'BadRequest',
    message: /does not match|Secret/
  },
  {
    name: 'a mismatched namespace',
    method: 'POST',
    path: configMaps,
    headers: json,
    body: JSON.stringify({ ...existingConfigMap, metadata: { name: 'x', namespace: 'kube-system' } }),
    status: 400,
    reason: 'BadRequest',
    message: /namespace of the provided object does not match the namespace sent on the request/
  },
  {
    name: 'a number instead of a string',
    method: 'POST',
    path: configMaps,
    headers: json,
    body: configMapJson('x', { data: { a: 1 } }),
    status: 400,
    message: /cannot unmarshal number into Go struct field .*data of type string/
  },
  {
    name: 'a string instead of a number',
    method: 'POST',
    path: deployments,
    headers: json,
    body: JSON.stringify({
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'x' },
      spec: { replicas: 'three' }
    }),
    status: 400,
    message: /cannot unmarshal string into Go struct field .*replicas of type int32/
  },
  {
    name: 'a bad name',
    method: 'POST',
    path: configMaps,
    headers: json,
    body: configMapJson('Bad_Name'),
    status: 422,
    reason: 'Invalid',
    message: /RFC 1123 subdomain/
  },
  {
    name: 'a missing field',
    method: 'POST',
    path: '/api/v1/namespaces/default/pods',
    headers: json,
    body: pod({ containers: [{ name: 'a' }] }),
    status: 422,
    reason: 'Invalid',
    message: /spec\.containers\[0\]\.image: Required value/
  },
  {
    name: 'an unknown field, strict',
    method: 'POST',
    path: `${configMaps}?fieldValidation=Strict`,
    headers: json,
    body: configMapJson('x', { dta: { a: 'b' } }),
    status: 400,
    reason: 'BadRequest',
    message: /strict decoding error: unknown field \\?"dta\\?"/
  },
  {
    name: 'a duplicate field, strict',
    method: 'POST',
    path: `${configMaps}?fieldValidation=Strict`,
    headers: json,
    body: configMapJson('x').replace('{', '{"kind":"ConfigMap",'),
    status: 400,
    message: /strict decoding error: .*(duplicate|already set)/
  },
  {
    name: 'a bad fieldValidation',
    method: 'POST',
    path: `${configMaps}?fieldValidation=Maybe`,
    headers: json,
    body: configMapJson('x'),
    status: 422,
    message: /fieldValidation/
  },
  {
    name: 'over 3 MiB',
    method: 'POST',
    path: configMaps,
    headers: json,
    body: configMapJson('x', { data: { a: 'a'.repeat(overLimit) } }),
    status: 413,
    reason: 'RequestEntityTooLarge',
    message: /limit is 3145728/
  },
  {
    name: 'over 1 MiB of data',
    method: 'POST',
    path: configMaps,
    headers: json,
    body: configMapJson('x', { data: { a: 'a'.repeat(1_100_000) } }),
    status: 422,
    message: /may not be more than 1048576/
  },
  { name: 'an unknown path', path: '/nowhere', status: 404, message: /404|not found|could not find/ },
  {
    name: 'an unknown resource',
    path: '/api/v1/namespaces/default/gadgets',
    status: 404,
    reason: 'NotFound',
    message: /could not find the requested resource/
  },
  { name: 'an unknown group', path: '/apis/example.com/v1/gadgets', status: 404, message: /./ },
  { name: 'a path with ..', path: '/api/v1/namespaces/default/configmaps/%2e%2e', status: 404, message: /./ },
  { name: 'a broken escape', path: '/api/v1/namespaces/default/configmaps/%zz', status: 400, message: /./ },
  {
    name: 'a bad label selector',
    path: `${configMaps}?labelSelector=a%20in%20(`,
    status: 400,
    reason: 'BadRequest',
    message: /unable to parse requirement|found/
  },
  {
    name: 'a bad field selector',
    path: `${configMaps}?fieldSelector=spec.nothing%3Da`,
    status: 400,
    reason: 'BadRequest',
    message: /field label not supported|not a known field selector/
  },
  { name: 'a bad limit', path: `${configMaps}?limit=many`, status: 400, message: /./ },
  {
    name: 'a bad resourceVersion',
    path: `${configMaps}?resourceVersion=soon`,
    status: 400,
    message: /resource ?[vV]ersion/
  },
  {
    name: 'a bad continue token',
    path: `${configMaps}?limit=1&continue=nonsense`,
    status: 400,
    message: /continue key is not valid/
  },
  {
    name: 'a resourceVersion of the future',
    path: `${configMaps}?resourceVersion=999999999&timeout=1s`,
    status: 504,
    message: /Too large resource version/
  },
  {
    name: 'a stale update',
    method: 'PUT',
    path: `${configMaps}/kept`,
    headers: json,
    body: configMapJson('kept', { metadata: { name: 'kept', resourceVersion: '1' } }),
    status: 409,
    reason: 'Conflict',
    message: /the object has been modified; please apply your changes to the latest version/
  },
  {
    name: 'a second create',
    method: 'POST',
    path: configMaps,
    headers: json,
    body: configMapJson('kept'),
    status: 409,
    reason: 'AlreadyExists',
    message: /configmaps "kept" already exists/
  },
  {
    name: 'a stale delete',
    method: 'DELETE',
    path: `${configMaps}/kept`,
    headers: json,
    body: '{"kind":"DeleteOptions","apiVersion":"v1","preconditions":{"resourceVersion":"1"}}',
    status: 409,
    message: /the ResourceVersion in the precondition \(1\) does not match/
  },
  {
    name: 'an unsupported method',
    method: 'POST',
    path: `${configMaps}/kept`,
    headers: json,
    body: configMapJson('kept'),
    status: 405,
    reason: 'MethodNotAllowed',
    message: /not allow|not supported/
  },
  {
    name: 'an unsupported Accept type',
    path: configMaps,
    headers: { accept: 'image/png' },
    status: 406,
    reason: 'NotAcceptable',
    message: /media types/
  },
  {
    name: 'an unsupported Content-Type',
    method: 'POST',
    path: configMaps,
    headers: { 'content-type': 'image/png' },
    body: 'x',
    status: 415,
    reason: 'UnsupportedMediaType',
    message: /media types|media type/
  },
  {
    name: 'a patch without a patch type',
    method: 'PATCH',
    path: `${configMaps}/kept`,
    headers: json,
    body: '{}',
    status: 415,
    message: /media type/
  },
  {
    name: 'a malformed merge patch',
    method: 'PATCH',
    path: `${configMaps}/kept`,
    headers: { 'content-type': 'application/merge-patch+json' },
    body: '{',
    status: 400,
    message: /./
  },
  {
    name: 'a JSON patch whose test fails',
    method: 'PATCH',
    path: `${configMaps}/kept`,
    headers: { 'content-type': 'application/json-patch+json' },
    body: '[{"op":"test","path":"/data/a","value":"2"}]',
    status: 422,
    message: /rejected our request due to an error in our request/
  },
  {
    name: 'a patch that breaks the object',
    method: 'PATCH',
    path: `${configMaps}/kept`,
    headers: { 'content-type': 'application/merge-patch+json' },
    body: '{"data":{"a b":"x"}}',
    status: 422,
    reason: 'Invalid',
    message: /valid config key/
  }
]

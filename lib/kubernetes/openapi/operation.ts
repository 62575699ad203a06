// An operation is one HTTP method on one path, with its parameters, body and responses. Types are given as class names
// of the JavaScript client, or as model names.

export interface Operation {
  /** For example `/api/v1/namespaces/{namespace}/pods/{name}/status`. */
  readonly path: string
  readonly method: Method
  /** The method name in the JavaScript client, such as `readNamespacedPod`. */
  readonly name: string
  readonly description: string
  readonly pathParameters: readonly Parameter[]
  readonly queryParameters: readonly Parameter[]
  /** The class of the request body, such as `V1Pod`. It is `any` for patches. */
  readonly body?: string
  /** The patch types that a patch operation supports, if it does not support all of them. */
  readonly patchTypes?: readonly string[]
  /** The class of each response body, keyed by status code. */
  readonly answers: Readonly<Record<string, string>>
}

export type Method = 'get' | 'put' | 'post' | 'delete' | 'patch' | 'head' | 'options'

export interface Parameter {
  readonly name: string
  readonly description: string
  readonly type: string
}

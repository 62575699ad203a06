// Operation: one method of one path: what it takes and what it answers. Types are classes of the JavaScript client, or models.

export interface Operation {
  /** `/api/v1/namespaces/{namespace}/pods/{name}/status` */
  readonly path: string
  readonly method: Method
  /** The client's name of it: `readNamespacedPod`. */
  readonly name: string
  readonly description: string
  readonly pathParameters: readonly Parameter[]
  readonly queryParameters: readonly Parameter[]
  /** The class of the body: `V1Pod`; `any` for patches. */
  readonly body?: string
  /** For a patch: the supported patch types, if not all are supported. */
  readonly patchTypes?: readonly string[]
  /** Classes of the answers, by status code. */
  readonly answers: Readonly<Record<string, string>>
}

export type Method = 'get' | 'put' | 'post' | 'delete' | 'patch' | 'head' | 'options'

export interface Parameter {
  readonly name: string
  readonly description: string
  readonly type: string
}

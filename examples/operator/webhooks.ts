// The operator's webhooks. One converts Previews between versions, and the other records who requested a Preview.

import { createServer, type Server } from 'node:https'
import type { AddressInfo } from 'node:net'

export interface Certificate {
  readonly cert: string
  readonly key: string
  /** The CA certificate that the API server uses to verify the webhook. */
  readonly ca: string
}

interface Review {
  readonly apiVersion: string
  readonly kind: string
  readonly request: Conversion | Admission
}
interface Conversion {
  readonly uid: string
  readonly desiredAPIVersion: string
  readonly objects: readonly Versioned[]
}
interface Admission {
  readonly uid: string
  readonly userInfo: { readonly username: string }
  readonly object: { readonly metadata: { readonly annotations?: object } }
}
interface Versioned {
  readonly apiVersion: string
  readonly spec: { readonly image: string } | { readonly repository: string; readonly tag: string }
}

export const requesterAnnotation = 'example.com/requested-by'

export async function serveWebhooks({ cert, key }: Certificate): Promise<Server> {
  const server = createServer({ cert, key }, async (request, response) => {
    let text = ''
    for await (const piece of request.setEncoding('utf8')) text += piece
    const { apiVersion, kind, request: asked } = JSON.parse(text) as Review
    const answer = 'objects' in asked ? converted(asked) : marked(asked)
    response.setHeader('content-type', 'application/json')
    response.end(JSON.stringify({ apiVersion, kind, response: { uid: asked.uid, ...answer } }))
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  return server
}

const converted = ({ desiredAPIVersion, objects }: Conversion): object => ({
  result: { status: 'Success' },
  convertedObjects: objects.map(object => ({
    ...object,
    apiVersion: desiredAPIVersion,
    spec: specOf(object, desiredAPIVersion)
  }))
})

function specOf({ spec }: Versioned, apiVersion: string): Versioned['spec'] {
  if (apiVersion === 'example.com/v1alpha1') return 'image' in spec ? spec : { image: `${spec.repository}:${spec.tag}` }
  if (!('image' in spec)) return spec
  const [repository = '', tag = ''] = spec.image.split(':')
  return { repository, tag }
}

function marked({ userInfo: { username }, object }: Admission): object {
  const annotations = { ...object.metadata.annotations, [requesterAnnotation]: username }
  const patch = [{ op: 'add', path: '/metadata/annotations', value: annotations }]
  return { allowed: true, patchType: 'JSONPatch', patch: Buffer.from(JSON.stringify(patch)).toString('base64') }
}

/** Returns the objects that register the webhooks: a patch for the CRD, and a MutatingWebhookConfiguration. */
export function webhookObjects(server: Server, { ca }: Certificate) {
  const clientConfig = {
    url: `https://127.0.0.1:${(server.address() as AddressInfo).port}/`,
    caBundle: Buffer.from(ca).toString('base64')
  }
  const conversion = { strategy: 'Webhook', webhook: { clientConfig, conversionReviewVersions: ['v1'] } }
  const rules = [{ apiGroups: ['example.com'], apiVersions: ['v1'], resources: ['previews'], operations: ['CREATE'] }]
  const webhook = {
    name: 'requester.example.com',
    clientConfig,
    rules,
    sideEffects: 'None',
    admissionReviewVersions: ['v1']
  }
  const name = 'previews.example.com'
  return {
    definition: {
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { name },
      spec: { conversion }
    },
    admission: {
      apiVersion: 'admissionregistration.k8s.io/v1',
      kind: 'MutatingWebhookConfiguration',
      metadata: { name },
      webhooks: [webhook]
    }
  }
}

// Sends one HTTPS request to a test apiserver, as the administrator or with the given credentials.

import { request } from 'node:https'
import { text } from 'node:stream/consumers'
import type { TestCluster, TestResponse } from './fixture-cluster.js'

interface HttpsRequestOptions {
  readonly path: string
  readonly body?: object
  readonly headers?: Readonly<Record<string, string>>
  /** The client certificate, which defaults to the administrator's. Null presents no certificate. */
  readonly client?: { readonly certPem: string; readonly keyPem: string } | null
}

export async function requestOverHttps(
  { port, pki }: TestCluster,
  { path, body, headers = {}, client = pki?.admin }: HttpsRequestOptions
): Promise<TestResponse> {
  const method = body === undefined ? 'GET' : 'POST'
  const credentials = client === null ? {} : { cert: client?.certPem, key: client?.keyPem }
  const fields = { ...(body !== undefined && { 'content-type': 'application/json' }), ...headers }
  return new Promise((resolve, reject) => {
    const outgoing = request(
      { host: '127.0.0.1', port, path, method, ca: pki?.caPem, agent: false, headers: fields, ...credentials },
      async response => {
        const responseText = await text(response)
        resolve({
          status: response.statusCode ?? 0,
          body: responseText.startsWith('{') ? JSON.parse(responseText) : responseText
        })
      }
    )
    outgoing.on('error', reject)
    outgoing.end(body === undefined ? undefined : JSON.stringify(body))
  })
}

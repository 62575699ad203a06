// Sends one HTTPS request to a test apiserver, as the administrator or with the given credentials.

import { request } from 'node:https'
import { text } from 'node:stream/consumers'
import type { Answer, TestCluster } from './fixture-cluster.js'

interface Asked {
  readonly path: string
  readonly body?: object
  readonly headers?: Readonly<Record<string, string>>
  /** The client certificate, which defaults to the administrator's. Null presents no certificate. */
  readonly client?: { readonly certPem: string; readonly keyPem: string } | null
}

export async function overHttps({ port, pki }: TestCluster, { path, body, headers = {}, client = pki?.admin }: Asked): Promise<Answer> {
  const method = body === undefined ? 'GET' : 'POST'
  const shown = client === null ? {} : { cert: client?.certPem, key: client?.keyPem }
  const fields = { ...(body !== undefined && { 'content-type': 'application/json' }), ...headers }
  return new Promise((resolve, reject) => {
    const asking = request(
      { host: '127.0.0.1', port, path, method, ca: pki?.caPem, agent: false, headers: fields, ...shown },
      async response => {
        const said = await text(response)
        resolve({ status: response.statusCode ?? 0, body: said.startsWith('{') ? JSON.parse(said) : said })
      }
    )
    asking.on('error', reject)
    asking.end(body === undefined ? undefined : JSON.stringify(body))
  })
}

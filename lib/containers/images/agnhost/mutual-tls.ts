// Implements agnhost's `mtlsserver` and `mtlsclient`, which authenticate each other with pod certificates and a trust
// bundle.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { GoFlags } from '../go-flags.js'
import type { ProgramContext, ProgramHandlers } from '../stand-in-program-interface.js'
import { exitOnTermination, textResponse } from '../web/http-server.js'
import { readTextFile } from './webhook-https-server.js'

const pollIntervalMs = 10_000

function fail(process: ProgramContext, message: string): ProgramHandlers {
  process.err(`Error: ${message}`)
  process.exit(1)
  return {}
}

/** Returns the values of the flags in `names`, or an empty array if any of them is missing. */
function requiredFlags(args: readonly string[], names: string): readonly string[] {
  const flags = new GoFlags(args, names)
  const values = names.split(' ').map(name => flags.text(name))
  return values.includes('') ? [] : values
}

/**
 * Reads the trust bundle and the credential bundle, which holds both the key and the chain. Returns an error message if
 * a file is missing.
 */
function* readBundles(
  process: ProgramContext,
  credentialFile: string,
  trustFile: string
): Flow<Record<'certPem' | 'keyPem' | 'podCaPem', string> | string> {
  const [pem, podCaPem] = [yield* readTextFile(process, credentialFile), yield* readTextFile(process, trustFile)]
  if (pem === undefined || podCaPem === undefined)
    return `open ${pem === undefined ? credentialFile : trustFile}: no such file or directory`
  return { certPem: pem, keyPem: pem, podCaPem }
}

export function* mtlsServer(process: ProgramContext, args: readonly string[]): Flow<ProgramHandlers> {
  const [listen, credentialFile = '', trustFile = ''] = requiredFlags(args, 'listen server-creds spiffe-trust-bundle')
  if (listen === undefined) return fail(process, 'missing required flags')
  const tls = yield* readBundles(process, credentialFile, trustFile)
  if (typeof tls === 'string') return fail(process, `error while serving: ${tls}`)
  process.listenHttp(Number(listen.split(':').at(-1)), tls)
  return {
    http({ path, podUris }) {
      if (path.split('?')[0] !== '/spiffe-echo') return textResponse(404, '404 page not found\n')
      if (podUris === undefined) return textResponse(401, 'SPIFFE client certificate authentication required\n')
      return podUris.length === 1
        ? textResponse(200, `Client Identity: ${podUris[0]}`)
        : textResponse(401, 'Malformed SPIFFE certificate\n')
    },
    signal: exitOnTermination(process)
  }
}

export function mtlsClient(process: ProgramContext, args: readonly string[]): ProgramHandlers {
  const [url, credentialFile = '', trustFile = ''] = requiredFlags(
    args,
    'fetch-url client-cred-bundle server-trust-bundle'
  )
  if (url === undefined) return fail(process, 'missing required flags')
  const [, host = '', port = 443, path = '/'] = /^https:\/\/([\w.-]+)(?::(\d+))?(\/.*)?$/.exec(url) ?? []
  if (host === '') return fail(process, 'invalid --fetch-url: this stand-in takes https://HOST[:PORT][/PATH]')
  const request = {
    scheme: 'https',
    host,
    port: Number(port),
    method: 'GET',
    path,
    headers: {},
    timeoutMs: pollIntervalMs
  } as const
  function* poll(): Flow<string | undefined> {
    const client = yield* readBundles(process, credentialFile, trustFile)
    if (typeof client === 'string') return client
    const response = yield* process.fetch({
      ...request,
      trust: { serverName: host, client },
      podCaPem: client.podCaPem
    })
    if (response === undefined) return `while getting URL: no trusted server answers at ${url}`
    if (response.status >= 300) return `non-2xx status ${response.status}`
    return void process.err(`Got response body: ${new TextDecoder().decode(response.body)}`)
  }
  process.run(
    (function* (): Flow<void> {
      for (;;) {
        yield* sleep('cluster', pollIntervalMs)
        const error = yield* poll()
        if (error !== undefined) process.err(`while sending requests to the server: ${error}`)
      }
    })()
  )
  return { signal: exitOnTermination(process) }
}

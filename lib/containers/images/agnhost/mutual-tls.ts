// Implements agnhost's `mtlsserver` and `mtlsclient`, which authenticate each other with pod certificates and a trust bundle.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { Arguments } from '../arguments.js'
import type { Process, Running } from '../program.js'
import { ending, text } from '../web/answers.js'
import { read } from './tls-server.js'

const pollEveryMs = 10_000

function fail(process: Process, why: string): Running {
  process.err(`Error: ${why}`)
  process.exit(1)
  return {}
}

/** Returns the values of these flags, or none if one is missing. */
function required(args: readonly string[], names: string): readonly string[] {
  const flags = new Arguments(args, names)
  const values = names.split(' ').map(name => flags.text(name))
  return values.includes('') ? [] : values
}

/**
 * Reads the trust bundle and the credential bundle, which holds both the key and the chain. Returns an error message if
 * a file is missing.
 */
function* readBundles(process: Process, own: string, trusted: string): Flow<Record<'certPem' | 'keyPem' | 'podCaPem', string> | string> {
  const [pem, podCaPem] = [yield* read(process, own), yield* read(process, trusted)]
  if (pem === undefined || podCaPem === undefined) return `open ${pem === undefined ? own : trusted}: no such file or directory`
  return { certPem: pem, keyPem: pem, podCaPem }
}

export function* mtlsServer(process: Process, args: readonly string[]): Flow<Running> {
  const [listen, own = '', trusted = ''] = required(args, 'listen server-creds spiffe-trust-bundle')
  if (listen === undefined) return fail(process, 'missing required flags')
  const tls = yield* readBundles(process, own, trusted)
  if (typeof tls === 'string') return fail(process, `error while serving: ${tls}`)
  process.listenHttp(Number(listen.split(':').at(-1)), tls)
  return {
    http({ path, podUris }) {
      if (path.split('?')[0] !== '/spiffe-echo') return text(404, '404 page not found\n')
      if (podUris === undefined) return text(401, 'SPIFFE client certificate authentication required\n')
      return podUris.length === 1 ? text(200, `Client Identity: ${podUris[0]}`) : text(401, 'Malformed SPIFFE certificate\n')
    },
    signal: ending(process)
  }
}

export function mtlsClient(process: Process, args: readonly string[]): Running {
  const [url, own = '', trusted = ''] = required(args, 'fetch-url client-cred-bundle server-trust-bundle')
  if (url === undefined) return fail(process, 'missing required flags')
  const [, host = '', port = 443, path = '/'] = /^https:\/\/([\w.-]+)(?::(\d+))?(\/.*)?$/.exec(url) ?? []
  if (host === '') return fail(process, 'invalid --fetch-url: this stand-in takes https://HOST[:PORT][/PATH]')
  const request = { scheme: 'https', host, port: Number(port), method: 'GET', path, headers: {}, timeoutMs: pollEveryMs } as const
  function* poll(): Flow<string | undefined> {
    const client = yield* readBundles(process, own, trusted)
    if (typeof client === 'string') return client
    const answer = yield* process.fetch({ ...request, trust: { serverName: host, client }, podCaPem: client.podCaPem })
    if (answer === undefined) return `while getting URL: no trusted server answers at ${url}`
    if (answer.status >= 300) return `non-2xx status ${answer.status}`
    return void process.err(`Got response body: ${new TextDecoder().decode(answer.body)}`)
  }
  process.run(
    (function* (): Flow<void> {
      for (;;) {
        yield* sleep('cluster', pollEveryMs)
        const fault = yield* poll()
        if (fault !== undefined) process.err(`while sending requests to the server: ${fault}`)
      }
    })()
  )
  return { signal: ending(process) }
}

// A fake KMS plugin for tests, which serves kube-apiserver's protocol on a Unix socket. It "encrypts" data by XORing it
// with the key id.

import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Http2Server, type ServerHttp2Session } from 'node:http2'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { envelopes } from '../../../lib/kubernetes/apiserver/storage/encryption/kms-envelope.js'

const headerBytes = 5

export class KeyPlugin {
  readonly socket: string
  readonly calls: string[] = []
  keyId: string
  health = 'ok'
  #server: Http2Server | undefined
  readonly #sessions = new Set<ServerHttp2Session>()
  readonly #directory: string | undefined

  constructor(keyId: string, socket?: string) {
    this.keyId = keyId
    this.#directory = socket === undefined ? mkdtempSync(join(tmpdir(), 'kabuki-keys-')) : undefined
    this.socket = socket ?? join(this.#directory ?? '', 'kms.sock')
  }

  async start(): Promise<void> {
    const server = createServer()
    server.on('session', session => {
      this.#sessions.add(session)
      session.once('close', () => this.#sessions.delete(session))
    })
    server.on('stream', (stream, headers) => {
      const pieces: Buffer[] = []
      stream.on('error', () => undefined)
      stream.on('data', piece => pieces.push(piece))
      stream.on('end', () => {
        const method = String(headers[':path']).replace('/v2.KeyManagementService/', '')
        this.calls.push(method)
        const answer = this.#answer(method, Buffer.concat(pieces).subarray(headerBytes))
        const head = { ':status': 200, 'content-type': 'application/grpc' }
        if (answer === undefined)
          return stream.respond({ ...head, 'grpc-status': '2', 'grpc-message': 'no%20such key' }, { endStream: true })
        stream.respond(head, { waitForTrailers: true })
        stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
        const frame = Buffer.alloc(headerBytes)
        frame.writeUInt32BE(answer.length, 1)
        stream.end(Buffer.concat([frame, answer]))
      })
    })
    this.#server = server
    await new Promise<void>(resolve => server.listen(this.socket, resolve))
  }

  async stop(): Promise<void> {
    const server = this.#server
    for (const session of this.#sessions) session.destroy()
    if (server !== undefined) await new Promise(resolve => server.close(resolve))
    this.#server = undefined
  }

  async close(): Promise<void> {
    await this.stop()
    if (this.#directory !== undefined) rmSync(this.#directory, { recursive: true, force: true })
  }

  #answer(method: string, message: Uint8Array): Uint8Array | undefined {
    const { keyId, health: healthz } = this
    if (method === 'Status') return envelopes.encode('StatusResponse', { version: 'v2', healthz, keyId })
    if (method === 'Encrypt') {
      const { plaintext } = envelopes.decode<{ plaintext: Uint8Array }>('EncryptRequest', message)
      const annotations = [{ key: 'way.keys.example', value: Buffer.from('turned') }]
      return envelopes.encode('EncryptResponse', { ciphertext: turned(plaintext, keyId), keyId, annotations })
    }
    const asked = envelopes.decode<{ ciphertext: Uint8Array; keyId: string; annotations: readonly object[] }>('DecryptRequest', message)
    if (asked.annotations.length !== 1 || !asked.keyId.startsWith('key-')) return undefined
    return envelopes.encode('DecryptResponse', { plaintext: turned(asked.ciphertext, asked.keyId) })
  }
}

const turned = (bytes: Uint8Array, keyId: string): Uint8Array => bytes.map((byte, at) => byte ^ keyId.charCodeAt(at % keyId.length))

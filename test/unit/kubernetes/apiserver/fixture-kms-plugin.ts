// A fake KMS plugin for tests, which serves kube-apiserver's protocol on a Unix socket. It "encrypts" data by XORing it
// with the key id.

import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Http2Server, type ServerHttp2Session } from 'node:http2'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { kmsCodec } from '../../../../lib/kubernetes/apiserver/storage/encryption/kms-envelope.js'

const headerBytes = 5

export class FakeKmsPlugin {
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
      const chunks: Buffer[] = []
      stream.on('error', () => undefined)
      stream.on('data', chunk => chunks.push(chunk))
      stream.on('end', () => {
        const method = String(headers[':path']).replace('/v2.KeyManagementService/', '')
        this.calls.push(method)
        const response = this.#handleCall(method, Buffer.concat(chunks).subarray(headerBytes))
        const head = { ':status': 200, 'content-type': 'application/grpc' }
        if (response === undefined)
          return stream.respond({ ...head, 'grpc-status': '2', 'grpc-message': 'no%20such key' }, { endStream: true })
        stream.respond(head, { waitForTrailers: true })
        stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
        const frame = Buffer.alloc(headerBytes)
        frame.writeUInt32BE(response.length, 1)
        stream.end(Buffer.concat([frame, response]))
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

  #handleCall(method: string, message: Uint8Array): Uint8Array | undefined {
    const { keyId, health: healthz } = this
    if (method === 'Status') return kmsCodec.encode('StatusResponse', { version: 'v2', healthz, keyId })
    if (method === 'Encrypt') {
      const { plaintext } = kmsCodec.decode<{ plaintext: Uint8Array }>('EncryptRequest', message)
      const annotations = [{ key: 'way.keys.example', value: Buffer.from('turned') }]
      return kmsCodec.encode('EncryptResponse', { ciphertext: xorWithKeyId(plaintext, keyId), keyId, annotations })
    }
    const request = kmsCodec.decode<{ ciphertext: Uint8Array; keyId: string; annotations: readonly object[] }>(
      'DecryptRequest',
      message
    )
    if (request.annotations.length !== 1 || !request.keyId.startsWith('key-')) return undefined
    return kmsCodec.encode('DecryptResponse', { plaintext: xorWithKeyId(request.ciphertext, request.keyId) })
  }
}

const xorWithKeyId = (bytes: Uint8Array, keyId: string): Uint8Array =>
  bytes.map((byte, index) => byte ^ keyId.charCodeAt(index % keyId.length))

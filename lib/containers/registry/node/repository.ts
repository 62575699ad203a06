// Pulls the manifests and blobs of one repository from one endpoint, following the OCI distribution specification.
// Content that is requested by digest is always verified against it.

import { open } from 'node:fs/promises'
import { type Descriptor, isDigest, manifestBytesMax, manifestTypes } from '../index.js'
import { checkDigest, digestOf, hashFor } from './digest.js'
import { AccessDeniedError, type RegistrySession, readBody, triesMax, unexpectedStatusError } from './session.js'
import { NetworkError, type RegistryResponse } from './transport.js'

const accept = `${manifestTypes.join(', ')}, */*`
/** How often one blob download may resume, provided that each attempt makes progress. */
const resumesMax = 100

export class Repository {
  readonly #session: RegistrySession
  readonly #path: string
  readonly #query: string

  /** If the endpoint is a mirror, `mirrored` is the name of the original registry. */
  constructor(session: RegistrySession, path: string, mirrored?: string) {
    this.#session = session
    this.#path = path
    this.#query = mirrored === undefined ? '' : `?ns=${encodeURIComponent(mirrored)}`
  }

  /**
   * Resolves a tag or digest to a digest. It tries HEAD first, because Docker Hub's rate limit counts only GET
   * requests.
   */
  async resolve(reference: string, name: string): Promise<string> {
    const head = await this.#send('HEAD', `manifests/${reference}`, { accept })
    head.discard()
    const digest = isDigest(reference) ? reference : head.headers['docker-content-digest']
    if (head.status === 200 && isDigest(digest)) return digest
    const bytes = await this.manifest(reference, name)
    return isDigest(reference) ? reference : digestOf(bytes)
  }

  /** Fetches a manifest. `name` is used in error messages. */
  async manifest(reference: string, name = `content ${reference}`): Promise<Buffer> {
    for (let tries = 1; ; tries++) {
      const response = await this.#get(`manifests/${reference}`, { accept }, name)
      try {
        const bytes = await readBody(response, manifestBytesMax)
        if (isDigest(reference)) checkDigest(digestOf(bytes, reference), reference)
        return bytes
      } catch (error) {
        if (!(error instanceof NetworkError) || tries === triesMax) throw error
      }
      await this.#session.backOff(tries)
    }
  }

  /**
   * Downloads a blob to a new file, and resumes if the connection breaks. `onProgress` receives the number of bytes so
   * far.
   */
  async download({ digest, size }: Descriptor, file: string, onProgress: (bytes: number) => void): Promise<void> {
    await using handle = await open(file, 'wx', 0o600)
    let [hash, done, furthest] = [hashFor(digest), 0, 0]
    for (let tries = 1, resumes = 0; done < size; tries++, resumes++) {
      const response = await this.#get(
        `blobs/${digest}`,
        done > 0 ? { range: `bytes=${done}-` } : {},
        `content ${digest}`
      )
      if (response.status === 200) [hash, done] = [hashFor(digest), 0]
      let failure: unknown = new Error(`short read of ${digest}: expected ${size} bytes: unexpected EOF`)
      try {
        for await (const chunk of response.body) {
          if (done + chunk.length > size)
            throw new Error(`unexpected commit size of ${digest}: expected ${size}: failed precondition`)
          for (let at = 0; at < chunk.length;)
            at += (await handle.write(chunk, at, chunk.length - at, done + at)).bytesWritten
          hash.add(chunk)
          done += chunk.length
          onProgress(done)
        }
      } catch (error) {
        if (!(error instanceof NetworkError)) throw error
        failure = error
      }
      if (done === size) break
      if (done > furthest) [furthest, tries] = [done, 1]
      if (tries === triesMax || resumes === resumesMax) throw failure
      await this.#session.backOff(tries)
    }
    checkDigest(hash.digest(), digest)
  }

  async #get(path: string, headers: Record<string, string>, name: string): Promise<RegistryResponse> {
    const response = await this.#send('GET', path, headers)
    if (response.status === 200 || (response.status === 206 && 'range' in headers)) return response
    if (response.status !== 404) throw await unexpectedStatusError('GET', response)
    response.discard()
    // Some registries return 404 for content that the caller may not access.
    throw new AccessDeniedError(`${name}: not found`)
  }

  #send(method: 'HEAD' | 'GET', path: string, headers: Record<string, string>): Promise<RegistryResponse> {
    return this.#session.send(method, `${this.#path}/${path}${this.#query}`, headers)
  }
}

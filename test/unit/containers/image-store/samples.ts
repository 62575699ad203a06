// Builds sample archives and images in memory, including malformed ones, and a temporary image store.

import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import { Readable } from 'node:stream'
import { gzipSync } from 'node:zlib'
import type { Test } from 'tap'
import { ImageStore, type ImageStoreOptions } from '../../../../lib/containers/image-store/node/index.js'
import { platformOf } from '../../../../lib/containers/registry/index.js'
import { digestOf } from '../../../../lib/containers/registry/node/index.js'
import { dialHost } from '../../../../lib/io/network/index.js'
import { skipUnlessLinux } from '../../../support/prerequisites.js'

/**
 * A string such as `dir/`, `file`, `symlink -> target` or `link => target`, or an object with such a name and more
 * attributes.
 */
export type TarEntrySpec = string | { name: string; body?: string | Buffer; flag?: string; mode?: number; uid?: number }

export const skip = skipUnlessLinux
export const oci = 'application/vnd.oci.image'
export const json = (value: unknown): Buffer => Buffer.from(JSON.stringify(value))

export function tarOf(...entries: readonly TarEntrySpec[]): Buffer {
  const blocks = entries.flatMap(entry => {
    const {
      name: text,
      body = '',
      flag,
      mode = 0o755,
      uid = 0
    } = typeof entry === 'string' ? ({ name: entry } as Exclude<TarEntrySpec, string>) : entry
    const [name = '', arrow, target = ''] = text.split(/ ([-=]>) /)
    const [header, bytes] = [Buffer.alloc(512), Buffer.from(body)]
    const fields = {
      0: name,
      100: mode,
      108: uid,
      116: uid,
      124: bytes.length,
      136: 1e9,
      148: ' '.repeat(8),
      157: target,
      257: 'ustar\x0000'
    }
    for (const [at, value] of Object.entries(fields)) header.write(value.toString(8), Number(at), 'latin1')
    header.write(flag ?? (arrow === '->' ? '2' : arrow === '=>' ? '1' : name.endsWith('/') ? '5' : '0'), 156)
    header.write(`${header.reduce((sum, byte) => sum + byte).toString(8)}\0`, 148)
    return [header, bytes, Buffer.alloc(-bytes.length & 511)]
  })
  return Buffer.concat([...blocks, Buffer.alloc(1024)])
}

export interface SampleImage {
  readonly id: string
  /** The digest of the image index. */
  readonly digest: string
  readonly layers: readonly string[]
  readonly blobs: Map<string, Buffer>
}

/** Builds an index with one image and one attestation. `more` adds fields to the image's configuration. */
export function imageOf(
  layers: readonly Buffer[],
  more = {},
  compress: (tar: Buffer) => Buffer = gzipSync
): SampleImage {
  const blobs = new Map<string, Buffer>()
  const add = (kind: string, bytes: Buffer) => {
    blobs.set(digestOf(bytes), bytes)
    return { mediaType: `${oci}.${kind}`, digest: digestOf(bytes), size: bytes.length }
  }
  const platform = platformOf(process.arch)
  const rootfs = { type: 'layers', diff_ids: layers.map(layer => digestOf(layer)) }
  const image = {
    config: add('config.v1+json', json({ ...platform, rootfs, config: { Cmd: ['sh'] }, ...more })),
    layers: layers.map(layer => add('layer.v1.tar+gzip', compress(layer)))
  }
  const manifest = add('manifest.v1+json', json({ schemaVersion: 2, ...image }))
  const attestation = {
    ...manifest,
    digest: digestOf('absent'),
    annotations: { 'vnd.docker.reference.type': 'attestation-manifest' }
  }
  const { digest } = add('index.v1+json', json({ schemaVersion: 2, manifests: [attestation, manifest] }))
  return { id: image.config.digest, digest, layers: image.layers.map(layer => layer.digest), blobs }
}

/** Builds a tar archive of an OCI layout. */
export function layoutOf({ digest, blobs }: SampleImage, name: string): Buffer {
  const entry = {
    mediaType: `${oci}.index.v1+json`,
    digest,
    size: 0,
    annotations: { 'org.opencontainers.image.ref.name': name }
  }
  const files = [...blobs].map(([digest, body]) => ({ name: `blobs/${digest.replace(':', '/')}`, body }))
  return tarOf(...files, { name: 'index.json', body: json({ schemaVersion: 2, manifests: [entry] }) })
}

/** Streams bytes in chunks of an odd size, as a pipe might. */
export const chunksOf = (bytes: Buffer): Readable =>
  Readable.from(
    Array.from({ length: Math.ceil(bytes.length / 777) }, (_, at) => bytes.subarray(at * 777, (at + 1) * 777))
  )

/** Creates an image store with its own home directory and environment. It can only connect to 127.0.0.1. */
export function createTestStore(t: Test, { env: more, ...options }: ImageStoreOptions = {}) {
  const home = fs.mkdtempSync(path.join(tmpdir(), 'kabuki-images-'))
  t.teardown(() => void execFileSync('sh', ['-c', 'chmod -R u+rwX "$0"; rm -rf "$0"', home]))
  const env = { HOME: home, PATH: `${home}:/usr/bin:/bin`, ...more }
  const folder = `${home}/.cache/kabuki/images`
  const store = new ImageStore({ env, dial: loopbackOnly, ...options })
  return { store, home, env, folder, filesIn: (part: string) => fs.readdirSync(`${folder}/${part}`) }
}

export const loopbackOnly: typeof dialHost = (host, port, signal) =>
  host === '127.0.0.1'
    ? dialHost(host, port, signal)
    : Promise.reject(Object.assign(new Error(host), { code: 'ENOTFOUND' }))

/** Lists a directory's entries in the notation of `tarOf`. */
export const treeOf = (root: string): string[] =>
  execFileSync('find', [root, '-mindepth', '1', '-type', 'd', '-printf', '%P/\\n', '-o', '-printf', '%P -> %l\\n'], {
    encoding: 'latin1'
  })
    .split('\n')
    .flatMap(line => line.replace(/ -> $/, '') || [])
    .sort()

// Runs Debian's docker-registry on loopback. It serves the images of `build-test-images.ts` as `HOST/test/NAME:1`.

import { spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { gzipSync } from 'node:zlib'
import { ensureCacheFolder, unpackDebianPackage } from '../debian-packages.js'
import { buildImage, type ImageName, type TestImage } from './build-test-images.js'

export type { ImageName }

export interface Registry {
  /** The registry's address, as `127.0.0.1:PORT`. */
  readonly host: string
  image(name: ImageName): string
  stop(): Promise<void>
}

const startMsMax = 60_000
const pollMs = 50
const oci = 'application/vnd.oci.image'
const digestOf = (bytes: Buffer): string => `sha256:${createHash('sha256').update(bytes).digest('hex')}`
const json = (value: object): Buffer => Buffer.from(JSON.stringify(value))

export const imageAt = (host: string, name: ImageName): string => `${host}/test/${name}:1`

/**
 * Returns the program and the configuration for `PROGRAM serve FILE`. Never use the package's own configuration, which
 * listens on all addresses. The images are built once per version of their recipes. Throws if the Debian packages
 * cannot be downloaded.
 */
export function prepareRegistry(names: readonly ImageName[], host: string): { program: string; config: string } {
  const version = digestOf(fs.readFileSync(new URL('build-test-images.js', import.meta.url))).slice(-8)
  const populate = (folder: string): void => {
    const scratch = fs.mkdtempSync(path.join(folder, 'scratch-'))
    for (const name of names) storeImage(path.join(folder, 'docker/registry/v2'), name, buildImage(name, scratch))
    fs.rmSync(scratch, { recursive: true })
  }
  const rootdirectory = ensureCacheFolder(`images-${names.join('-')}-${version}`, populate)
  const log = { level: 'error', accesslog: { disabled: true } }
  return {
    program: path.join(unpackDebianPackage('docker-registry'), 'usr/bin/docker-registry'),
    config: JSON.stringify({
      version: 0.1,
      log,
      storage: { filesystem: { rootdirectory } },
      http: { addr: host, secret: 'test' }
    })
  }
}

/** Throws if the Debian packages cannot be downloaded. */
export async function startRegistry(names: readonly ImageName[]): Promise<Registry> {
  prepareRegistry(names, '') // Build the images before choosing a port, because building may take minutes.
  const probe = createServer().listen(0, '127.0.0.1')
  await once(probe, 'listening')
  const host = `127.0.0.1:${(probe.address() as AddressInfo).port}`
  await once(probe.close(), 'close')
  const { program, config } = prepareRegistry(names, host)
  const folder = fs.mkdtempSync(path.join(tmpdir(), 'kabuki-registry-'))
  fs.writeFileSync(`${folder}/config.yml`, config)
  const child = spawn('setpriv', ['--pdeathsig', 'KILL', program, 'serve', `${folder}/config.yml`], { stdio: 'ignore' })
  const ended = once(child, 'close')
  await waitUntilServing(host).finally(() => fs.rmSync(folder, { recursive: true }))
  return {
    host,
    image: name => imageAt(host, name),
    async stop() {
      child.kill('SIGKILL')
      await ended
    }
  }
}

async function waitUntilServing(host: string): Promise<void> {
  for (
    const endMs = performance.now() + startMsMax;
    !(await fetch(`http://${host}/v2/`).catch(() => false));
    await sleep(pollMs)
  ) {
    if (performance.now() > endMs) throw new Error(`the registry does not answer after ${startMsMax / 1000} s`)
  }
}

/** Writes an image directly in the registry's storage layout, as if it had been pushed. */
function storeImage(root: string, name: string, { layers, config, tags }: TestImage): void {
  const write = (file: string, content: string | Buffer): void => {
    fs.mkdirSync(path.dirname(path.join(root, file)), { recursive: true })
    fs.writeFileSync(path.join(root, file), content)
  }
  const add = (kind: '_layers' | '_manifests/revisions', mediaType: string, bytes: Buffer) => {
    const digest = digestOf(bytes)
    const hex = digest.slice('sha256:'.length)
    write(`blobs/sha256/${hex.slice(0, 2)}/${hex}/data`, bytes)
    write(`repositories/test/${name}/${kind}/sha256/${hex}/link`, digest)
    return { mediaType, digest, size: bytes.length }
  }
  const addManifest = (mediaType: string, fields: object) =>
    add('_manifests/revisions', mediaType, json({ schemaVersion: 2, mediaType, ...fields }))
  const platform = { os: 'linux', architecture: process.arch === 'x64' ? 'amd64' : process.arch }
  const rootfs = { type: 'layers', diff_ids: layers.map(digestOf) }
  const manifest = addManifest(`${oci}.manifest.v1+json`, {
    config: add('_layers', `${oci}.config.v1+json`, json({ ...platform, config, rootfs })),
    layers: layers.map(layer => add('_layers', `${oci}.layer.v1.tar+gzip`, gzipSync(layer, { level: 1 })))
  })
  const index = addManifest(`${oci}.index.v1+json`, { manifests: [{ ...manifest, platform }] })
  for (const tag of ['1', ...tags]) write(`repositories/test/${name}/_manifests/tags/${tag}/current/link`, index.digest)
}

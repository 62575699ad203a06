// The load, list and remove subcommands of `kabuki image` manage the user's image cache. If a cluster is running, they
// also cover the local programs that are registered in it as images.

import * as fs from 'node:fs'
import {
  cacheBytesMaxOf,
  cacheBytesOf,
  type ListedImage,
  type RemovedImage,
  type StoredImage
} from '../../../lib/containers/image-store/index.js'
import { ImageStore } from '../../../lib/containers/image-store/node/index.js'
import { parseImage } from '../../../lib/containers/registry/index.js'
import { formatTable } from '../../format/table.js'
import { printWarning, write, writeJson } from '../../output.js'
import { formatSize, runInUserNamespace } from './change-cache-in-user-namespace.js'
import { formatCommand, listPrograms, removeProgram } from './host-program-images.js'

interface ImageCommandOptions {
  readonly dataDir: string
  readonly output: 'text' | 'json'
}

const print = ({ output }: ImageCommandOptions, data: object, lines: readonly string[]): void =>
  output === 'json' ? writeJson(data) : write(`${lines.join('\n')}\n`)

const shortId = (id: string): string => id.replace(/.*:/, '').slice(0, 12)

export async function load(
  file: string,
  { tag, ...options }: ImageCommandOptions & { readonly tag?: string }
): Promise<void> {
  if (tag !== undefined && parseImage(tag)?.digest !== '')
    throw new Error(`--tag ${tag}: expected a lowercase name, such as myapp:1`)
  if (file === '-' && process.stdin.isTTY)
    throw new Error('pass an archive, or pipe one in: docker save myapp:1 | kabuki image load')
  if (file !== '-' && /:[\w.-]+$/.test(file) && !fs.existsSync(file))
    throw new Error(`${file} is not a file; to load a Docker image: docker save ${file} | kabuki image load`)
  const input = file === '-' ? 0 : fs.openSync(file, 'r')
  if (fs.fstatSync(input).isDirectory())
    throw new Error(`${file} is a directory; for an OCI layout: tar -cC ${file} . | kabuki image load`)
  const images = await runInUserNamespace<readonly StoredImage[]>(
    { load: file === '-' ? 'standard input' : file, tag },
    input
  )
  const lines = images.map(({ name, id, sizeBytes }) => `loaded ${name} (${shortId(id)}, ${formatSize(sizeBytes)})`)
  if (images.some(({ name }) => name.endsWith(':latest')))
    lines.push('pods pull the latest tag from its registry unless they set imagePullPolicy: IfNotPresent')
  print(options, { images: images.map(({ name, id, sizeBytes }) => ({ name, id, sizeBytes })) }, lines)
  warnIfOverLimit(new ImageStore().list())
}

function warnIfOverLimit(images: readonly ListedImage[]): void {
  const [bytes, bytesMax] = [cacheBytesOf(images), cacheBytesMaxOf(process.env)]
  if (bytes <= bytesMax) return
  printWarning(
    `the image cache holds ${formatSize(bytes)}, over its limit of ${formatSize(bytesMax)}. Loaded images and those in use are never ` +
      'evicted: run `kabuki image remove`, or raise KABUKI_IMAGE_CACHE_SIZE'
  )
}

export async function list(options: ImageCommandOptions): Promise<void> {
  const programs = await listPrograms(options)
  const images = new ImageStore().list()
  const rows = images.flatMap(({ id, names, digests, sizeBytes, unpackedBytes, isInUse }) =>
    (names.length > 0 ? names : [digests[0] ?? '<none>']).map(name => [
      name,
      shortId(id),
      formatSize(sizeBytes),
      formatSize(unpackedBytes),
      isInUse ? 'yes' : 'no'
    ])
  )
  const programRows = programs.map(({ name, command, cwd, trustPods }) => [
    name,
    formatCommand(command),
    cwd,
    trustPods ? 'yes' : 'no'
  ])
  const tables = [
    ...(rows.length === 0 ? [] : [formatTable(['NAME', 'ID', 'SIZE', 'UNPACKED', 'IN USE'], rows)]),
    ...(programs.length === 0 ? [] : [formatTable(['PROGRAM', 'COMMAND', 'DIRECTORY', 'TRUSTS PODS'], programRows)])
  ]
  print(options, { images, programs }, [tables.join('\n\n') || 'there are no images'])
  warnIfOverLimit(images)
}

export async function remove(
  imageNames: readonly string[],
  { all = false, ...options }: ImageCommandOptions & { readonly all?: boolean }
): Promise<void> {
  if (all === imageNames.length > 0) throw new Error('pass either the images to remove or --all')
  const removedPrograms = await Promise.all(imageNames.map(name => removeProgram(options, name)))
  const programs = removedPrograms.filter(name => name !== undefined)
  const images = all
    ? new ImageStore().list().map(({ id }) => id)
    : imageNames.filter((_, index) => removedPrograms[index] === undefined)
  const { removed, resisting: undeletable } =
    images.length === 0 && !all
      ? { removed: [], resisting: [] }
      : await runInUserNamespace<{ removed: readonly RemovedImage[]; resisting: readonly string[] }>({ remove: images })
  const retentionReasons = {
    names: 'the image has another name',
    containers: 'containers still use it, so a later pull, load or remove deletes its files'
  }
  const lines = removed.map(
    ({ id, names, keptFor }) => `removed ${names[0] ?? shortId(id)}${keptFor ? `; ${retentionReasons[keptFor]}` : ''}`
  )
  lines.push(...programs.map(name => `removed ${name}; running containers continue, but no new ones start`))
  print(options, { removed, programs }, lines.length > 0 ? lines : ['there are no images'])
  if (undeletable.length > 0)
    throw new Error(
      `some files are owned by ids that /etc/subuid no longer assigns to you: sudo rm -r ${undeletable.join(' ')}`
    )
}

// Checks the directories that `--mount` grants, and finds kabuki's own directories inside them.
//
// Guarantee: mounts come only from the options of this start. They are never stored, so no data directory or backup can
// grant one.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { controlSocketPath, isControlFolder } from '../../io/control/node/index.js'
import type { HostMount } from '../../kubernetes/kubelet/index.js'
import type { ClusterConfig } from '../../kubernetes/topology/index.js'
import { cacheFolder, makeCacheFolder } from '../../runtime/platform/index.js'
import { isWithin } from '../../runtime/std/index.js'
import { dataDirDefault } from './format-shell-command.js'

type MountOptions = Pick<ClusterConfig, 'mounts' | 'runtime'>

interface Mount extends Omit<HostMount, 'hidden'> {
  readonly text: string
  /** The host's path before its links are resolved. */
  readonly given: string
}

const mountsMax = 64
const claimsPath = '/var/local-path-provisioner'

/** Validates the mounts without changing anything. `dataDir` is undefined if it will be a temporary directory. */
export function checkMounts({ mounts: texts, runtime }: MountOptions, dataDir: string | undefined): readonly Mount[] {
  if (texts.length === 0) return []
  if (texts.length > mountsMax)
    throw new Error(`--mount can be given at most ${mountsMax} times: mount a common parent directory`)
  const mounts = texts.map(parseMount).sort((a, b) => a.node.length - b.node.length)
  const privateFolders = {
    ...(dataDir !== undefined && { 'the data directory': path.resolve(dataDir) }),
    "kabuki's cache": cacheFolder()
  }
  for (const [index, mount] of mounts.entries()) {
    for (const [label, folder] of Object.entries(privateFolders))
      if (fs.existsSync(folder) && isWithin(mount.host, fs.realpathSync(folder)))
        rejectMount(
          mount.text,
          `${mount.given} is inside ${label}, which pods must not see: choose a directory outside ${folder}`
        )
    checkNesting(mount, mounts.slice(0, index))
    if (!mount.isReadOnly)
      for (const other of [...Object.values(privateFolders), ...mounts.map(({ given }) => given)])
        checkLinks(mount, other)
  }
  if (runtime !== 'runc')
    throw new Error(`--mount needs --runtime runc: ${runtime} containers cannot use directories of the host`)
  return mounts
}

/**
 * Call this once the data directory exists. In the result, a nested mount comes after the mounts that contain it on the
 * node.
 */
export function grantMounts(options: MountOptions, dataDir: string): readonly HostMount[] {
  const mounts = checkMounts(options, dataDir)
  // The cache folder must exist before it can be hidden by a mount.
  makeCacheFolder()
  const socketFolder = path.dirname(controlSocketPath(dataDir))
  // Also hide the default data directories. A project often contains one from another cluster, while its tests use
  // temporary ones.
  const defaultDataDirs = ['.', ...mounts.map(({ host }) => host)].map(folder => path.resolve(folder, dataDirDefault))
  const privateFolders = [
    dataDir,
    cacheFolder(),
    ...(isControlFolder(socketFolder) ? [socketFolder] : []),
    ...defaultDataDirs
  ]
  const real = [
    ...new Set(privateFolders.filter(folder => fs.existsSync(`${folder}/`)).map(folder => fs.realpathSync(folder)))
  ]
  return mounts.map(({ host, node, isReadOnly }) => {
    const inside = real.filter(folder => folder !== host && isWithin(folder, host))
    return {
      host,
      node,
      isReadOnly,
      hidden: inside.filter(folder => !inside.some(other => other !== folder && isWithin(folder, other)))
    }
  })
}

function parseMount(text: string): Mount {
  const [, from, to, access] = /^(.+):(\/[^:]*)(?::(ro|rw))?$/.exec(text) ?? []
  if (from === undefined || to === undefined)
    return rejectMount(text, 'expected HOST:NODE[:ro] with an absolute NODE path, such as ./src:/src')
  const [given, node] = [path.resolve(from), path.resolve(to)]
  if (node === '/' || isWithin(node, claimsPath))
    rejectMount(text, `the node itself uses ${node}: choose another NODE path, such as /mnt/data`)
  try {
    fs.accessSync(`${given}/`, fs.constants.X_OK)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT') rejectMount(text, `${given} does not exist: create it first`)
    if (code === 'ENOTDIR') rejectMount(text, `${given} is not a directory: mount the directory that contains it`)
    rejectMount(text, `${given} cannot be opened (${code}): choose a directory that you can access`)
  }
  const host = fs.realpathSync(given)
  if (/^\/(proc|sys|dev(?!\/shm\/)|)(\/|$)/.test(host))
    rejectMount(
      text,
      '/, /proc, /sys and /dev would let pods leave their containers: choose a directory of ordinary files'
    )
  return { text, given, host, node, isReadOnly: access === 'ro' }
}

function checkNesting({ text, node }: Mount, earlier: readonly Mount[]): void {
  const outer = earlier.findLast(other => isWithin(node, other.node))
  if (outer === undefined) return
  if (outer.node === node) rejectMount(text, `${node} is mounted twice: choose another NODE path`)
  const point = path.join(outer.host, path.relative(outer.node, node))
  if (outer.isReadOnly && !fs.existsSync(point))
    rejectMount(text, `${node} is inside the read-only mount ${outer.node}: create ${point} first`)
}

/**
 * Rejects a path that goes through a symlink inside a writable mount. A pod could replace that link, and so redirect
 * `file`, immediately or at the next start.
 */
function checkLinks(mount: Mount, file: string): void {
  for (let at = file; at !== path.dirname(at); at = path.dirname(at)) {
    if (!fs.existsSync(at) || !fs.lstatSync(at).isSymbolicLink()) continue
    const parent = fs.realpathSync(path.dirname(at))
    if (isWithin(parent, mount.host))
      rejectMount(mount.text, `pods could redirect the link ${at}: use a path without that link, or add :ro`)
    checkLinks(mount, path.resolve(parent, fs.readlinkSync(at)))
  }
}

function rejectMount(text: string, reason: string): never {
  throw new Error(`--mount ${text}: ${reason}`)
}

// Gives one process the volumes of its Deployment, and updates their files when the Secrets and ConfigMaps change, as a
// kubelet does.
//
// The files are stored in the program's private folder. A volume that cannot be mounted is named, and never prevents
// the start.

import { existsSync, mkdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Client, KubernetesObject } from '../client.js'
import {
  type DeploymentVolume,
  initialObjectOf,
  isProvided,
  projectVolume,
  type VolumeFile,
  volumesOf
} from './deployment-volumes.js'
import { privateRootPrefix } from './linux-namespaces.js'
import type { OperatorDeployment } from './operator-deployment.js'
import { buildPrivateRoot, entriesOf, isWithin, type Mount, pathOnHost, realPathOf } from './private-root.js'
import { webhookFolder } from './webhook-relay.js'

export interface VolumeOrigin {
  readonly client: Client
  readonly deployment: OperatorDeployment
  /** The files of kabuki's serving certificate. */
  readonly certificate: Readonly<Record<string, string>>
}

interface ProcessLayout {
  /** The prefix from `podMountPrefix`, and the folder that it mounts as /var/run. */
  readonly prefix: readonly string[]
  readonly runFolder: string
  /** Whether that prefix mounts the webhook certificates of the program's home in /tmp. */
  readonly mountsWebhookFolder: boolean
  readonly cwd: string
  readonly program: string
}

interface StoredVolume extends DeploymentVolume {
  readonly folder: string
  files: ReadonlyMap<string, VolumeFile>
  missing: readonly string[]
  /** Why the volume is not mounted. */
  obstacle?: string | undefined
}

const relistMs = 200
export const noMountNamespace = 'mounting it needs Linux, `unshare` and permission to create a mount namespace'

const isInWebhookFolder = ({ path, subPath }: DeploymentVolume): boolean =>
  subPath === '' && isWithin(path, `/tmp/${webhookFolder}`)

/** A path from a manifest cannot leave the folder, whatever it contains. */
const inside = (folder: string, path: string): string => join(folder, join('/', path))

export class ProgramVolumes {
  readonly #origin: VolumeOrigin
  readonly #folder: string
  readonly #volumes: readonly StoredVolume[]
  readonly #objects = { Secret: new Map<unknown, KubernetesObject>(), ConfigMap: new Map<unknown, KubernetesObject>() }
  readonly #closed = new AbortController()

  /** controller-runtime looks for certificates below TMPDIR, which is `home`, so such a volume is stored there. */
  constructor(origin: VolumeOrigin, home: string) {
    this.#origin = origin
    this.#folder = join(dirname(home), 'volumes')
    this.#volumes = volumesOf(origin.deployment)
      .filter(isProvided)
      .map((volume, at) => {
        const folder = isInWebhookFolder(volume)
          ? join(home, relative('/tmp', volume.path))
          : join(this.#folder, String(at))
        return { ...volume, folder, files: new Map(), missing: [] }
      })
  }

  /** The paths at which the process finds all the files of Secrets and ConfigMaps that it has in a pod. */
  get completePaths(): string[] {
    const complete = this.#volumes.filter(
      ({ missing, unsupported, obstacle }) => missing.length + unsupported.length === 0 && !obstacle
    )
    return complete.filter(({ sources }) => sources.length > 0).map(({ path }) => path)
  }

  get problems(): string[] {
    return this.#volumes.flatMap(({ path, sources, missing, obstacle }) => {
      if (missing.length > 0) return `the volume at ${path} lacks ${missing.join(', ')}`
      return obstacle && sources.length > 0 ? `the volume at ${path} is missing, because ${obstacle}` : []
    })
  }

  /** Writes the files, and resolves to the command prefix under which a process sees them. */
  async mount(layout: ProcessLayout): Promise<readonly string[]> {
    const { prefix, runFolder, mountsWebhookFolder, cwd, program } = layout
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 })
    for (const folder of [this.#folder, ...this.#volumes.map(volume => volume.folder)])
      mkdirSync(folder, { recursive: true })
    for (const kind of new Set(this.#volumes.flatMap(({ sources }) => sources.map(source => source.kind))))
      void this.#follow(kind, await this.#list(kind))
    const keptPaths = [cwd, program, this.#folder].map(realPathOf)
    const pending = this.#volumes.filter(
      volume => prefix.length === 0 || !(mountsWebhookFolder && isInWebhookFolder(volume))
    )
    for (const volume of pending)
      volume.obstacle = prefix.length === 0 ? noMountNamespace : findObstacle(volume, keptPaths, runFolder)
    const mountable = pending.filter(({ obstacle }) => obstacle === undefined)
    if (mountable.length === 0) return prefix
    try {
      const root = join(this.#folder, 'root')
      return await privateRootPrefix(
        prefix,
        root,
        buildPrivateRoot(root, mountable.map(toMount), keptPaths, runFolder),
        cwd
      )
    } catch (error) {
      for (const volume of mountable) volume.obstacle = `it could not be mounted: ${(error as Error).message}`
      return prefix
    }
  }

  close(): void {
    this.#closed.abort()
  }

  get #namespace(): string {
    return this.#origin.deployment.workload.metadata.namespace ?? 'default'
  }

  /** Resolves to the version of the list. */
  async #list(kind: 'ConfigMap' | 'Secret'): Promise<string> {
    const { items, metadata } = await this.#origin.client.request(
      'GET',
      `/api/v1/namespaces/${this.#namespace}/${kind.toLowerCase()}s`
    )
    this.#objects[kind] = new Map(items.map((item: KubernetesObject) => [item.metadata.name, { ...item, kind }]))
    this.#writeFiles()
    return metadata.resourceVersion
  }

  async #follow(kind: 'ConfigMap' | 'Secret', firstVersion: string): Promise<void> {
    const { signal } = this.#closed
    for (let version: string | undefined = firstVersion; !signal.aborted; version = undefined)
      try {
        const options = { namespace: this.#namespace, resourceVersion: version ?? (await this.#list(kind)), signal }
        for await (const { type, object } of this.#origin.client.watch('v1', kind, options)) {
          if (type === 'DELETED') this.#objects[kind].delete(object.metadata.name)
          else this.#objects[kind].set(object.metadata.name, object)
          this.#writeFiles()
        }
        return
      } catch {
        await sleep(relistMs, undefined, { ref: false }) // The API is down, or the version has expired.
      }
  }

  /**
   * Each file is replaced in one step. A file that is mounted by `subPath` therefore keeps its content, as it does in a
   * pod.
   */
  #writeFiles(): void {
    if (this.#closed.signal.aborted) return
    const { deployment, certificate } = this.#origin
    for (const volume of this.#volumes) {
      const { files, missing } = projectVolume(volume, source => {
        const stored = this.#objects[source.kind].get(source.name)
        const awaitsIssuer = stored?.data === undefined && deployment.issuedSecrets.includes(source.name ?? '')
        return stored === undefined || awaitsIssuer ? initialObjectOf(deployment, volume, source, certificate) : stored
      })
      for (const path of volume.files.keys()) if (!files.has(path)) rmSync(inside(volume.folder, path), { force: true })
      for (const [path, { content, mode }] of files) {
        if (volume.files.get(path)?.content.equals(content)) continue
        const [draft, file] = [join(this.#folder, 'draft'), inside(volume.folder, path)]
        mkdirSync(dirname(file), { recursive: true })
        writeFileSync(draft, content, { mode: mode | 0o600 })
        renameSync(draft, file)
      }
      volume.files = files
      volume.missing = missing
    }
  }
}

/** Users may have put files at the path themselves, so an empty volume does not cover them. */
function findObstacle(
  { path, files }: StoredVolume,
  keptPaths: readonly string[],
  runFolder: string
): string | undefined {
  const target = realPathOf(path)
  if (keptPaths.some(kept => isWithin(kept, target))) return 'it would hide the program or its folders'
  const original = pathOnHost(target, runFolder)
  const hasContent = existsSync(original) && (statSync(original).isFile() || entriesOf(original).length > 0)
  return files.size === 0 && hasContent ? 'it is empty, and this machine has files there' : undefined
}

/** As in a pod, a `subPath` that does not exist becomes a directory. */
function toMount({ folder, subPath, path }: StoredVolume): Mount {
  const source = inside(folder, subPath)
  if (!existsSync(source)) mkdirSync(source, { recursive: true })
  return { source, target: realPathOf(path) }
}

// `kabuki store save` writes a cluster's state to a file, and `restore` creates a new cluster from such a file or puts
// it under a running one.

import * as path from 'node:path'
import { kabukiCommand, restoreBackup, saveBackup } from '../../../lib/hosts/threads/index.js'
import { checkBump, describeStaleCaches, type RestoreSummary } from '../../../lib/store/operations/index.js'
import { writeError } from '../../output.js'
import { type CommandOptions, callCluster, printResult } from '../control-client.js'
import { complete } from './operation-requests.js'

export interface RestoreOptions extends CommandOptions {
  readonly stores: number
  readonly live?: boolean
  readonly bumpRevision?: number
  readonly markCompacted?: boolean
}

const restoreTimeoutMs = 30 * 60_000
const listedVolumesMax = 10
const volumesWarning = 'A backup contains PersistentVolumeClaim objects, but not the files in volumes.'

export async function saveStore(
  file: string,
  options: CommandOptions & { readonly acceptLoss?: boolean }
): Promise<void> {
  const ask = <R>(method: string, params: unknown, timeoutMs?: number): Promise<R> =>
    callCluster(options, method, params, timeoutMs)
  const { loss, ...saved } = await saveBackup(file, { ...options, ask, onProgress: progressPrinter(options) })
  const warnings = [...(loss === undefined ? [] : [`Acknowledged writes may be missing: ${loss}.`]), volumesWarning]
  const message = `saved revision ${saved.revision} of cluster ${saved.clusterId}: ${saved.keys} keys, ${saved.bytes} bytes, ${file}`
  printResult(options, { ...saved, warnings }, [message, ...warnings].join('\n'))
}

export async function restoreStore(file: string, options: RestoreOptions): Promise<void> {
  const { dataDir, stores, bumpRevision: bump = 0, markCompacted = false } = options
  const problem = checkBump(bump, markCompacted, ['--bump-revision', '--mark-compacted'])
  if (problem !== undefined) throw new Error(problem)
  if (options.live === true) return restoreLive(file, bump, options)
  const restored = await restoreBackup(file, { dataDir, stores, bump, onProgress: progressPrinter(options) })
  const start = kabukiCommand(stores === 3 ? 'up' : `up --stores ${stores}`, dataDir)
  const message = `restored revision ${restored.revision} as cluster ${restored.clusterId}; \`${start}\` starts it`
  printResult(options, { ...restored, warnings: [volumesWarning] }, `${message}\n${volumesWarning}`)
}

async function restoreLive(file: string, bumpRevision: number, options: CommandOptions): Promise<void> {
  const operation = { action: 'restore', backup: path.resolve(file), isFile: true, bumpRevision } as const
  const restored = (await complete(operation, options, restoreTimeoutMs)).restored as RestoreSummary
  const { backupRevision, revision, previousRevision, previousFile, previousDisks, heldMembers = [] } = restored
  const staleCaches = describeStaleCaches(restored)
  const warnings = [
    ...(staleCaches === undefined ? [] : [staleCaches]),
    ...(heldMembers.length === 0 ? [] : [`A fault still keeps these members down: ${heldMembers.join(', ')}.`]),
    volumesWarning
  ]
  const lines = [
    `restored revision ${backupRevision}${revision === backupRevision ? '' : ` as ${revision}`} under the running cluster`,
    ...(previousFile === undefined
      ? []
      : [`saved revision ${previousRevision} from before it in`, `  ${previousFile}`]),
    ...(previousDisks === undefined ? [] : ["kept the members' damaged files in", `  ${previousDisks}`]),
    ...keptVolumeLines(restored.keptVolumes ?? [])
  ]
  printResult(options, { ...restored, warnings }, [...lines, ...warnings].join('\n'))
}

function keptVolumeLines(directories: readonly string[]): string[] {
  if (directories.length === 0) return []
  const folders = new Set(directories.map(directory => path.dirname(directory)))
  const listed = directories.length > listedVolumesMax ? [...folders] : directories
  const volumes = directories.length === 1 ? '1 volume' : `${directories.length} volumes`
  return [`kept the files of ${volumes} that the backup lacks in`, ...listed.map(place => `  ${place}`)]
}

function progressPrinter({ output }: CommandOptions): (text: string) => void {
  return text => void (output === 'json' || writeError(`  ${text}\n`))
}

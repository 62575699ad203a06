// `kabuki store save` writes a cluster's state to a file, and `restore` creates a new cluster from such a file.

import { kabukiCommand, restoreBackup, saveBackup } from '../../../lib/cluster/index.js'
import { writeError } from '../../output.js'
import { type CommandOptions, call, print } from '../call.js'

const withoutVolumes = 'A backup contains PersistentVolumeClaim objects, but not the files in volumes.'

export async function saveStore(file: string, options: CommandOptions & { readonly acceptLoss?: boolean }): Promise<void> {
  const ask = <R>(method: string, params: unknown, timeoutMs?: number): Promise<R> => call(options, method, params, timeoutMs)
  const { loss, ...saved } = await saveBackup(file, { ...options, ask, onProgress: progressOf(options) })
  const warnings = [...(loss === undefined ? [] : [`Acknowledged writes may be missing: ${loss}.`]), withoutVolumes]
  const done = `saved revision ${saved.revision} of cluster ${saved.clusterId}: ${saved.keys} keys, ${saved.bytes} bytes, ${file}`
  print(options, { ...saved, warnings }, [done, ...warnings].join('\n'))
}

export async function restoreStore(file: string, options: CommandOptions & { readonly stores: number }): Promise<void> {
  const { dataDir, stores } = options
  const restored = await restoreBackup(file, dataDir, stores, progressOf(options))
  const start = kabukiCommand(stores === 3 ? 'up' : `up --stores ${stores}`, dataDir)
  const done = `restored revision ${restored.revision} as cluster ${restored.clusterId}; \`${start}\` starts it`
  print(options, { ...restored, warnings: [withoutVolumes] }, `${done}\n${withoutVolumes}`)
}

function progressOf({ output }: CommandOptions): (text: string) => void {
  return text => void (output === 'json' || writeError(`  ${text}\n`))
}

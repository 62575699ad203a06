// `kabuki store save` writes a cluster's state to a file, and `restore` creates a new cluster from such a file.

import { kabukiCommand, restoreBackup, saveBackup } from '../../../lib/hosts/threads/index.js'
import { writeError } from '../../output.js'
import { type CommandOptions, callCluster, printResult } from '../control-client.js'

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

export async function restoreStore(file: string, options: CommandOptions & { readonly stores: number }): Promise<void> {
  const { dataDir, stores } = options
  const restored = await restoreBackup(file, dataDir, stores, progressPrinter(options))
  const start = kabukiCommand(stores === 3 ? 'up' : `up --stores ${stores}`, dataDir)
  const message = `restored revision ${restored.revision} as cluster ${restored.clusterId}; \`${start}\` starts it`
  printResult(options, { ...restored, warnings: [volumesWarning] }, `${message}\n${volumesWarning}`)
}

function progressPrinter({ output }: CommandOptions): (text: string) => void {
  return text => void (output === 'json' || writeError(`  ${text}\n`))
}

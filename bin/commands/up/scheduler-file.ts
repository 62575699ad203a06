// Reads and validates the KubeSchedulerConfiguration of `--scheduler-config` before anything starts.

import * as path from 'node:path'
import { type GateChoice, gatesOf } from '../../../lib/kubernetes/gates/index.js'
import { schedulerSettings, type UserPlugin } from '../../../lib/kubernetes/scheduler/index.js'
import { textOf } from '../../settings/file-text.js'
import { faulty, plainOf } from '../../settings/plain.js'

export function schedulerConfigurationOf(file: string, plugins: readonly UserPlugin[], choice?: GateChoice): unknown {
  const value = withFiles(plainOf('scheduler-config', file), path.dirname(file))
  const read = schedulerSettings(value, plugins, gatesOf(choice))
  if (!read.ok) throw faulty('scheduler-config', file, read.faults)
  return value
}

interface Tls {
  readonly caFile?: string
  readonly certFile?: string
  readonly keyFile?: string
}

/** Inlines the extenders' certificate files, because the scheduler cannot read files. */
function withFiles(value: unknown, directory: string): unknown {
  const { extenders } = (value ?? {}) as { readonly extenders?: readonly ({ readonly tlsConfig?: Tls } | null)[] }
  if (!Array.isArray(extenders)) return value
  const data = (name: string, file: unknown): object =>
    typeof file === 'string' && file !== '' ? { [name]: Buffer.from(textOf(path.resolve(directory, file))).toString('base64') } : {}
  return {
    ...(value as object),
    extenders: extenders.map(one => {
      if (typeof one?.tlsConfig !== 'object' || one.tlsConfig === null) return one
      const { caFile, certFile, keyFile, ...rest } = one.tlsConfig
      return { ...one, tlsConfig: { ...rest, ...data('caData', caFile), ...data('certData', certFile), ...data('keyData', keyFile) } }
    })
  }
}

// Reads and validates the KubeSchedulerConfiguration of `--scheduler-config` before anything starts.

import * as path from 'node:path'
import { type GateConfig, gatesOf } from '../../../lib/kubernetes/feature-gates/index.js'
import { parseSchedulerSettings, type UserPlugin } from '../../../lib/kubernetes/scheduler/index.js'
import { invalidConfigError, readConfigFile } from '../../settings/parse-config-file.js'
import { readOptionFile } from '../../settings/read-option-file.js'

export function readSchedulerConfiguration(file: string, plugins: readonly UserPlugin[], choice?: GateConfig): unknown {
  const value = inlineTlsFiles(readConfigFile('scheduler-config', file), path.dirname(file))
  const parsed = parseSchedulerSettings(value, plugins, gatesOf(choice))
  if (!parsed.ok) throw invalidConfigError('scheduler-config', file, parsed.errors)
  return value
}

interface Tls {
  readonly caFile?: string
  readonly certFile?: string
  readonly keyFile?: string
}

/** Inlines the extenders' certificate files, because the scheduler cannot read files. */
function inlineTlsFiles(value: unknown, directory: string): unknown {
  const { extenders } = (value ?? {}) as { readonly extenders?: readonly ({ readonly tlsConfig?: Tls } | null)[] }
  if (!Array.isArray(extenders)) return value
  const data = (name: string, file: unknown): object =>
    typeof file === 'string' && file !== ''
      ? { [name]: Buffer.from(readOptionFile(path.resolve(directory, file))).toString('base64') }
      : {}
  return {
    ...(value as object),
    extenders: extenders.map(extender => {
      if (typeof extender?.tlsConfig !== 'object' || extender.tlsConfig === null) return extender
      const { caFile, certFile, keyFile, ...rest } = extender.tlsConfig
      return {
        ...extender,
        tlsConfig: { ...rest, ...data('caData', caFile), ...data('certData', certFile), ...data('keyData', keyFile) }
      }
    })
  }
}

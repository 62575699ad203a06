// Reads environment variables from files in the pod's emptyDir volumes (`fileKeyRef`). The files are read again each
// time the container starts.

import type { Flow } from '../../../runtime/actor/index.js'
import { decodeUtf8 } from '../../../runtime/std/index.js'
import type { Container, EnvVar, Pod } from '../../kinds/index.js'
import type { PodHost } from '../pod-worker-dependencies.js'

const fileBytesMax = 1 << 20

/** Returns the values, or an error message. If `isLenient` is set, values that cannot be read are omitted instead. */
export function* fetchFileValues(
  { runtime }: PodHost,
  { metadata: { uid } }: Pod,
  { env = [] }: Container,
  isLenient: boolean
): Flow<ReadonlyMap<EnvVar, string> | string> {
  const values = new Map<EnvVar, string>()
  for (const variable of env) {
    if (variable.valueFrom?.fileKeyRef === undefined) continue
    const { volumeName, path, key, optional } = variable.valueFrom.fileKeyRef
    const bytes = yield* runtime.readVolumeFile({ volume: `${uid}/${volumeName}`, path, bytesMax: fileBytesMax })
    const value = bytes === null ? undefined : envFileValue(decodeUtf8(bytes), key)
    if (value) values.set(variable, value)
    if (value || isLenient) continue
    if (value === undefined) return "couldn't parse env file"
    const file = `/var/lib/kubelet/pods/${uid}/volumes/kubernetes.io~empty-dir/${volumeName}/${path.replace(/^\/+/, '')}`
    if (!optional) return `environment variable key ${JSON.stringify(key)} not found in file ${JSON.stringify(file)}`
  }
  return values
}

/**
 * Returns the first value of a key in a file of `KEY='value'` lines, or an empty string if the key is missing. Returns
 * undefined if the file is malformed before the key is found. A value may span lines, and a blank after `=` makes it
 * empty (pkg/kubelet/util/env).
 */
export function envFileValue(file: string, key: string): string | undefined {
  const text = `${file}\n`.replaceAll('\r\n', '\n')
  const entry = /[ \t]*(?:#[^\n]*|([^ \t#=\n][^=\n]*)(?<![ \t])=(?:[ \t][^\n]*|'([^']*)'[ \t]*(?:#[^\n]*)?))?\n/y
  while (entry.lastIndex < text.length) {
    const found = entry.exec(text)
    if (found === null) return undefined
    if (found[1] === key) return found[2] ?? ''
  }
  return ''
}

// Interprets the Container Device Interface (CDI) spec files that drivers write:
// https://github.com/cncf-tags/container-device-interface. The function is pure.
//
// Only environment variables are applied to a stand-in. Device nodes, mounts and hooks would require a real process on
// the host.

import { setOwn } from '../../../runtime/std/index.js'

interface Edits {
  readonly env?: readonly string[]
}

interface Specification {
  readonly kind?: string // For example `vendor.com/class`.
  readonly containerEdits?: Edits
  readonly devices?: readonly { readonly name?: string; readonly containerEdits?: Edits }[]
}

/**
 * Returns the variables of devices such as `k8s.gpu.example.com/gpu=common`, or an error message if no spec file
 * describes one of them.
 */
export function cdiEnvironment(ids: readonly string[], files: readonly unknown[]): Record<string, string> | string {
  const env: Record<string, string> = {}
  for (const id of ids) {
    const separator = id.indexOf('=')
    const matchingSpecs = (files as readonly Specification[]).filter(({ kind }) => kind === id.slice(0, separator))
    const found = matchingSpecs.flatMap(file =>
      (file.devices ?? []).filter(({ name }) => name === id.slice(separator + 1)).map(device => [file, device])
    )
    const last = found.at(-1) // As in upstream, a file that is read later takes precedence.
    if (last === undefined) return `unresolvable CDI devices ${id}`
    for (const { containerEdits } of last)
      for (const variable of containerEdits?.env ?? []) {
        const equals = variable.indexOf('=')
        if (equals > 0) setOwn(env, variable.slice(0, equals), variable.slice(equals + 1))
      }
  }
  return env
}

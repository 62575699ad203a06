// CDI: what the container device interface says of devices, in files that drivers write: https://github.com/cncf-tags/container-device-interface. Pure.
//
// A stand-in takes the variables. Device nodes, mounts and hooks would need a process of the host.

import { setOwn } from '../../../runtime/std/index.js'

interface Edits {
  readonly env?: readonly string[]
}

interface Specification {
  readonly kind?: string // vendor.com/class
  readonly containerEdits?: Edits
  readonly devices?: readonly { readonly name?: string; readonly containerEdits?: Edits }[]
}

/** The variables of devices such as `k8s.gpu.example.com/gpu=common`; a text: what nobody has described. */
export function cdiEnvironment(ids: readonly string[], files: readonly unknown[]): Record<string, string> | string {
  const env: Record<string, string> = {}
  for (const id of ids) {
    const at = id.indexOf('=')
    const own = (files as readonly Specification[]).filter(({ kind }) => kind === id.slice(0, at))
    const found = own.flatMap(file => (file.devices ?? []).filter(({ name }) => name === id.slice(at + 1)).map(device => [file, device]))
    const last = found.at(-1) // As upstream, a file that is read later counts more.
    if (last === undefined) return `unresolvable CDI devices ${id}`
    for (const { containerEdits } of last)
      for (const variable of containerEdits?.env ?? []) {
        const equals = variable.indexOf('=')
        if (equals > 0) setOwn(env, variable.slice(0, equals), variable.slice(equals + 1))
      }
  }
  return env
}

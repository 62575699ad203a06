// Looks up a file or directory among the static files of a stand-in image.

import type { ShellFileEntry, ShellFiles } from '../shell/index.js'

const rootOwned = { mode: 0o644, uid: 0, gid: 0 }

export function imageEntryAt(files: ShellFiles, path: string): ShellFileEntry | null {
  const file = files[path]
  if (file !== undefined)
    return { kind: 'file', bytes: typeof file === 'string' ? new TextEncoder().encode(file) : file, ...rootOwned }
  const prefix = path.endsWith('/') ? path : `${path}/`
  const names = Object.keys(files).flatMap(name =>
    name.startsWith(prefix) ? [name.slice(prefix.length).split('/', 1)[0] ?? ''] : []
  )
  return names.length === 0 ? null : { kind: 'directory', names: [...new Set(names)].sort(), ...rootOwned, mode: 0o755 }
}

// Looks up a file or directory among the static files of a stand-in image.

import type { ShellEntry, ShellFiles } from '../shell/index.js'

const owned = { mode: 0o644, uid: 0, gid: 0 }

export function entryOf(files: ShellFiles, path: string): ShellEntry | null {
  const file = files[path]
  if (file !== undefined) return { kind: 'file', bytes: typeof file === 'string' ? new TextEncoder().encode(file) : file, ...owned }
  const below = path.endsWith('/') ? path : `${path}/`
  const names = Object.keys(files).flatMap(name => (name.startsWith(below) ? [name.slice(below.length).split('/', 1)[0] ?? ''] : []))
  return names.length === 0 ? null : { kind: 'directory', names: [...new Set(names)].sort(), ...owned, mode: 0o755 }
}

// Defines the port for the host directory that a kubelet shares with its drivers. The directory holds their mount
// points, and the state that the kubelet needs after a restart.

import type { PortKind } from '../../runtime/actor/index.js'

export const foldersPort: PortKind<FoldersProtocol> = { name: 'folders' }

export interface FoldersProtocol {
  /** Creates the directory and its parents. Rejects with `io` on failure. */
  make(folder: { readonly path: string }): void
  /**
   * Removes an empty directory, a file or a link, but never a directory with content. Returns true if the path no
   * longer exists.
   */
  remove(folder: { readonly path: string }): boolean
  /** Writes the file atomically. Rejects with `io` on failure. */
  write(file: { readonly path: string; readonly text: string }): void
  /** Returns null if the file does not exist or cannot be read. */
  read(file: { readonly path: string }): string | null
}

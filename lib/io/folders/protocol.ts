// folders: a port for the directory of the host that a kubelet shares with its drivers: places for what they mount, and what the kubelet must still
// know of them when it starts anew.

import type { PortKind } from '../../runtime/actor/index.js'

export const foldersPort: PortKind<FoldersProtocol> = { name: 'folders' }

export interface FoldersProtocol {
  /** Makes it, and those above. Refused `io`. */
  make(folder: { readonly path: string }): void
  /** If it is empty, or a link; what holds anything stays. Answers whether it is gone. */
  remove(folder: { readonly path: string }): boolean
  /** The whole file, or nothing of it. Refused `io`. */
  write(file: { readonly path: string; readonly text: string }): void
  /** Null: there is none. */
  read(file: { readonly path: string }): string | null
}

// Defines the port for files that the user specifies in command-line options. These are configuration files, which are
// reloaded at run time, and log files. The port accesses no other files.

import type { PortKind } from '../../runtime/actor/index.js'

export const namedFilesPort: PortKind<NamedFilesProtocol> = { name: 'named-files' }

export interface NamedFilesProtocol {
  /** Reads the whole file. Rejects with `io` or `too large`. */
  read(file: { readonly path: string }): string
  /**
   * Appends whole lines, and creates the file and its directory if needed. The path `-` means standard output. A file
   * that would exceed its size limit is first rotated to a timestamped name, and the oldest backups are deleted.
   * Rejects with `io`, in which case part of the text may have been written.
   */
  append(request: { readonly path: string; readonly text: string; readonly rotation: LogRotation }): void
}

export interface LogRotation {
  readonly bytesMax: number
  /** How many rotated files to keep. 0 means no limit. */
  readonly backupsMax: number
  /** How long to keep rotated files. 0 means forever. */
  readonly ageMsMax: number
  /** Compresses rotated files with gzip shortly after rotation. */
  readonly isCompressed?: boolean
}

export const namedFileBytesMax = 4 << 20

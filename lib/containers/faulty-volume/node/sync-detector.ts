// Notices sync(2) and syncfs(2), which Linux does not pass on to an unprivileged FUSE server.
//
// Both calls do write back dirty mapped pages. So a helper process maps a hidden file of the volume, and its page is
// made dirty before any unsynced change is acknowledged. When the kernel writes that page, the whole volume counts as
// synced. The host's own writeback has the same effect, which only keeps more data.
//
// Node.js cannot map a file, so the helper is written in Perl, which Debian and Ubuntu always include.

import { type ChildProcess, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import {
  type Attributes,
  attributesReply,
  type ErrorCode,
  entryReply,
  type FuseReply,
  type FuseRequest,
  opcodes,
  openReply,
  rootId,
  writeReply
} from './fuse-messages.js'

export const hiddenFileId = Number.MAX_SAFE_INTEGER
const attributes: Attributes = {
  ...{ ino: BigInt(hiddenFileId), size: 1n, blocks: 0n, mode: 0o100600n, nlink: 1n, uid: 0n, gid: 0n },
  ...{ atimeNs: 0n, mtimeNs: 0n, ctimeNs: 0n }
}

/** The numbers of mmap(2) and read(2). */
const systemCalls: Partial<Record<NodeJS.Architecture, readonly string[]>> = { x64: ['9', '0'], arm64: ['222', '63'] }

/** Prints a dot when it is ready, and after each byte that it has read from stdin into the mapped page. */
const script = `my ($path, $mmap, $read) = @ARGV;
open(my $file, '+<', $path) or exit 1;
my $page = syscall($mmap, 0, 1, 3, 1, fileno($file), 0);
exit 1 if $page == -1;
do { syswrite(STDOUT, '.') } while syscall($read, 0, $page, 1) == 1;`

export class SyncDetector {
  readonly #name = randomUUID()
  readonly #onSync: () => void
  #helper: ChildProcess | undefined
  /** The page is `unknown` if it was written back while the helper was making it dirty. */
  #page: 'clean' | 'dirtying' | 'unknown' | 'dirty' = 'clean'
  readonly #waiting: (() => void)[] = []

  constructor(onSync: () => void) {
    this.#onSync = onSync
  }

  /** Resolves to false if the helper cannot run. `root` is a path to the mounted volume. */
  start(root: string): Promise<boolean> {
    const numbers = systemCalls[process.arch]
    if (numbers === undefined) return Promise.resolve(false)
    const helper = spawn('perl', ['-e', script, `${root}/${this.#name}`, ...numbers], {
      stdio: ['pipe', 'pipe', 'ignore']
    })
    return new Promise(resolve => {
      const onEnd = (): void => {
        this.stop()
        resolve(false)
      }
      helper.on('error', onEnd).on('exit', onEnd).stdin.on('error', onEnd)
      helper.stdout.once('data', () => {
        this.#helper = helper
        helper.stdout.on('data', () => (this.#page === 'unknown' ? this.#dirtyPage() : this.#release()))
        resolve(true)
      })
    })
  }

  /** Ends the helper, whose open file would keep the volume mounted. */
  stop(): void {
    this.#helper?.stdin?.end()
    this.#helper = undefined
    this.#release()
  }

  /** Calls back as soon as the next sync is sure to be noticed. */
  whenArmed(callback: () => void): void {
    if (this.#helper === undefined || this.#page === 'dirty') return callback()
    this.#waiting.push(callback)
    if (this.#page === 'clean') this.#dirtyPage()
  }

  /** Returns undefined unless the request concerns the hidden file. */
  handle(request: FuseRequest): FuseReply | ErrorCode | undefined {
    const { opcode, nodeId } = request
    if (opcode === opcodes.lookup && nodeId === rootId && request.text(0) === this.#name)
      return entryReply(hiddenFileId, attributes)
    if (nodeId !== hiddenFileId) return undefined
    switch (opcode) {
      case opcodes.write:
        this.#page = this.#page === 'dirtying' || this.#page === 'unknown' ? 'unknown' : 'clean'
        this.#onSync()
        return writeReply(request.int32(16))
      case opcodes.getattr:
      case opcodes.setattr:
        return attributesReply(attributes)
      case opcodes.open:
        return openReply()
      case opcodes.read:
        return [new Uint8Array(1)]
      default:
        return 'EOPNOTSUPP' // ENOSYS would turn the operation off for all files.
    }
  }

  #dirtyPage(): void {
    this.#page = 'dirtying'
    this.#helper?.stdin?.write('.')
  }

  #release(): void {
    this.#page = 'dirty'
    for (const callback of this.#waiting.splice(0)) callback()
  }
}

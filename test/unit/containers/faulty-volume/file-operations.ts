// Generates sequences of file operations as shell scripts, and checks that a power loss after one has kept what was
// synced.

import { integerBelow, pick, type Random, seededRandom } from '../../../../lib/runtime/std/index.js'

/**
 * Each step writes its own letter into whole blocks, so a file is a string with one letter for each block. A hole is
 * `0`.
 */
interface File {
  /** Every content since the last sync of the file. A directory has `/`, and a symlink `@`. */
  versions: string[]
}

type Names = Map<string, File>
export type Listing = Record<string, string>

const stepCount = 16
const write = `w() { perl -e 'sysopen F, $ARGV[0], 1 | $ARGV[4]; sysseek F, 4096 * $ARGV[1], 0; syswrite F, $ARGV[3] x (4096 * $ARGV[2])' "$@"; }`
const setup = `${write}; rm -rf ./*; mkdir d; : >a; : >b; w a 0 3 A; w b 0 2 B; sync a b .`

export const listingScript = `find . -mindepth 1 -printf '%P\\n' | perl -nle '$name = $_;
  if (-l) { $_ = "@" } elsif (-d) { $_ = "/" } else { open F, $_; read F, $_, 1e6; tr/\\0/0/; s/(.)\\1{4095}/$1/g } print "$name=$_"'`

export const parseListing = (text: string): Listing =>
  Object.fromEntries((text.match(/.+/g) ?? []).map(line => line.split('=')))

const contentOf = ({ versions }: File): string => versions.at(-1) as string

export class OperationSequence {
  readonly script: string
  readonly #random: Random
  readonly #names: Names = new Map(
    Object.entries({ a: { versions: ['AAA'] }, b: { versions: ['BB'] }, d: { versions: ['/'] } })
  )
  /** Every state of the names since the last sync of a directory. */
  #history: Names[] = [new Map(this.#names)]

  constructor(seed: number) {
    this.#random = seededRandom(seed)
    const lines: string[] = []
    while (lines.length < stepCount) {
      const line = this.#random() < 0.5 ? this.#changeNames() : this.#changeFile(String.fromCharCode(97 + lines.length))
      if (line === undefined) continue
      lines.push(line)
      this.#history.push(new Map(this.#names))
    }
    this.script = [setup, ...lines].join('\n')
  }

  /**
   * The names must be those of one moment since their last sync, and no block may be older than the last sync of its
   * file.
   */
  keepsSynced(listing: Listing): boolean {
    const isPossible = ({ versions }: File, content: string | undefined): boolean =>
      content !== undefined &&
      versions.some(({ length }) => length <= content.length) &&
      [...content].every((letter, at) => versions.some(version => (version[at] ?? '0') === letter))
    const count = Object.keys(listing).length
    return this.#history.some(
      names => names.size === count && [...names].every(([path, file]) => isPossible(file, listing[path]))
    )
  }

  #pickPath(): string {
    const directories = ['d', 'e'].filter(name => this.#names.has(name))
    return pick(this.#random, ['a', 'b', 'c', ...directories.map(name => `${name}/a`)])
  }

  #changeNames(): string | undefined {
    const [names, path, other] = [this.#names, this.#pickPath(), this.#pickPath()]
    const file = names.get(path)
    const operation = pick(this.#random, ['mv', 'mv', 'mv', 'ln', 'rm', 'directory', 'sync'])
    if (operation === 'directory') return this.#changeDirectory()
    if (operation === 'sync') {
      this.#history = []
      return 'sync .'
    }
    if (file === undefined) {
      names.set(path, { versions: [operation === 'ln' ? '@' : ''] })
      return operation === 'ln' ? `ln -s nowhere ${path}` : `: >${path}`
    }
    if (file === names.get(other) || (operation === 'ln' && names.has(other))) return undefined
    if (operation !== 'ln') names.delete(path)
    if (operation === 'rm') return `rm ${path}`
    names.set(other, file)
    return `${operation} ${path} ${other}`
  }

  #changeDirectory(): string | undefined {
    const names = this.#names
    const [path, other] = this.#random() < 0.5 ? ['d', 'e'] : ['e', 'd']
    if (!names.has(path)) {
      names.set(path, { versions: ['/'] })
      return `mkdir ${path}`
    }
    if (!names.has(`${path}/a`)) {
      names.delete(path)
      return `rmdir ${path}`
    }
    if (names.has(`${other}/a`)) return undefined
    for (const suffix of ['', '/a']) {
      names.set(other + suffix, names.get(path + suffix) as File)
      names.delete(path + suffix)
    }
    return `mv -T ${path} ${other}`
  }

  #changeFile(letter: string): string | undefined {
    const path = this.#pickPath()
    const file = this.#names.get(path)
    if (file === undefined || contentOf(file) === '@') return undefined
    const content = contentOf(file)
    const [at, count] = [integerBelow(this.#random, content.length + 2), 1 + integerBelow(this.#random, 3)]
    const operation = pick(this.#random, ['write', 'write', 'write', 'write', 'rewrite', 'truncate', 'sync', 'sync -d'])
    switch (operation) {
      case 'write':
        file.versions.push(content.padEnd(at, '0').slice(0, at) + letter.repeat(count) + content.slice(at + count))
        return `w ${path} ${at} ${count} ${letter}`
      case 'rewrite':
        file.versions.push('', letter.repeat(count))
        return `w ${path} 0 ${count} ${letter} 512` // This is O_TRUNC.
      case 'truncate':
        file.versions.push(content.padEnd(at, '0').slice(0, at))
        return `truncate -s ${4096 * at} ${path}`
      default:
        file.versions = [content]
        return `${operation} ${path}`
    }
  }
}

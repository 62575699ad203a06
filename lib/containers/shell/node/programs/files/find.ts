// Implements find(1), with the tests and actions that scripts commonly use. Directory entries are visited in sorted order.

import { getOwn } from '../../../../../runtime/std/index.js'
import { baseName, encoded, unescaped } from '../../system/bytes.js'
import { spawn } from '../../system/executables.js'
import { Failure, trying, unsupported } from '../../system/failures.js'
import { Pattern } from '../../system/patterns.js'
import { type Process, type Program, stringBytes } from '../../system/process.js'
import { Regex } from '../../system/regex.js'
import { dirName } from './files.js'
import { filled } from './listings.js'
import { applyMode, idOf, typeLetter } from './modes.js'
import { type Entry, walkAll } from './walk.js'

type Test = (entry: Entry) => boolean | Promise<boolean>

const sizeUnits: Readonly<Record<string, number>> = { '': 512, b: 512, c: 1, k: 1024, M: 2 ** 20, G: 2 ** 30 }
const accessBits: Readonly<Record<string, number>> = { '-readable': 4, '-writable': 2, '-executable': 1 }

export const find: Program = async (process, args) => {
  const words = [...args]
  let follows: 'all' | 'named' | 'none' = 'none'
  while (/^-[LHP]$/.test(words[0] ?? '')) follows = ({ '-L': 'all', '-H': 'named' } as const)[words.shift() as '-L' | '-H'] ?? 'none'
  const first = words.findIndex(word => /^(-.|[!(]$)/.test(word))
  const paths = words.splice(0, first < 0 ? words.length : first)
  const search = new Search(process, words)
  const test = await search.parse()
  const visit = async (entry: Entry): Promise<boolean> => {
    search.isPruned = false
    if (entry.depth === 0) search.start = entry.path
    if (!search.hasQuit && entry.depth >= search.depthMin && (await test(entry)) && !search.hasAction)
      await process.print(`${entry.path}\n`)
    return !search.isPruned
  }
  const code = await walkAll(process, paths.length > 0 ? paths : ['.'], {
    follows,
    before: async entry => (search.isDepthFirst || (await visit(entry))) && entry.depth < search.depthMax && !search.hasQuit,
    after: async entry => search.isDepthFirst && visit(entry)
  })
  return code | (await search.finish())
}

class Search {
  depthMin = 0
  depthMax = Number.POSITIVE_INFINITY
  isDepthFirst = false
  hasAction = false
  hasQuit = false
  isPruned = false
  start = ''
  readonly #process: Process
  readonly #words: string[]
  /** The commands of `-exec ... +`, each with the paths collected so far. */
  readonly #batches: { readonly argv: readonly string[]; readonly names: string[] }[] = []

  constructor(process: Process, words: string[]) {
    this.#process = process
    this.#words = words
  }

  async parse(): Promise<Test> {
    const test = this.#words.length === 0 ? () => true : await this.#either()
    if (this.#words.length > 0) throw new Failure(`unexpected '${this.#words[0]}'`)
    return test
  }

  async finish(): Promise<number> {
    let code = 0
    for (const { argv, names } of this.#batches) if (names.length > 0 && !(await this.#run([...argv, ...names]))) code = 1
    return code
  }

  #take(...names: readonly string[]): boolean {
    return names.includes(this.#words[0] ?? '') && this.#words.shift() !== undefined
  }

  async #either(): Promise<Test> {
    const left = await this.#both()
    const right = this.#take('-o', '-or') ? await this.#either() : undefined
    return right === undefined ? left : async entry => (await left(entry)) || right(entry)
  }

  async #both(): Promise<Test> {
    const left = await this.#primary()
    if (!this.#take('-a', '-and') && [undefined, '-o', '-or', ')'].includes(this.#words[0])) return left
    const right = await this.#both()
    return async entry => (await left(entry)) && right(entry)
  }

  async #primary(): Promise<Test> {
    if (this.#take('!', '-not')) {
      const inner = await this.#primary()
      return async entry => !(await inner(entry))
    }
    if (this.#take('(')) {
      const inner = await this.#either()
      if (!this.#take(')')) throw new Failure("missing ')'")
      return inner
    }
    const name = this.#words.shift() ?? ''
    if (!name.startsWith('-')) throw new Failure(`paths must precede expression: '${name}'`)
    const value = (): string => this.#words.shift() ?? fail(`missing argument to '${name}'`)
    const test = this.#setting(name, value) ?? this.#action(name, value) ?? this.#ofName(name, value) ?? (await this.#ofFile(name, value))
    if (test === undefined) throw unsupported(name)
    return test
  }

  #setting(name: string, value: () => string): Test | undefined {
    const count = (text: string): number => (/^\d+$/.test(text) ? Number(text) : fail(`invalid argument '${text}' to ${name}`))
    if (name === '-maxdepth') this.depthMax = count(value())
    else if (name === '-mindepth') this.depthMin = count(value())
    else if (name === '-depth') this.isDepthFirst = true
    else if (name !== '-true') return name === '-false' ? () => false : undefined
    return () => true
  }

  #action(name: string, value: () => string): Test | undefined {
    const process = this.#process
    const done = (work: (entry: Entry) => unknown): Test => {
      this.hasAction ||= name !== '-prune' && name !== '-quit'
      return async entry => (await work(entry)) !== false
    }
    switch (name) {
      case '-print':
      case '-print0':
        return done(({ path }) => process.print(path + (name === '-print' ? '\n' : '\0')))
      case '-printf': {
        const format = unescaped(value(), 'format')
        return done(async entry => process.print(filled(format, await this.#facts(entry))))
      }
      case '-prune':
        return done(() => Object.assign(this, { isPruned: true }))
      case '-quit':
        return done(() => Object.assign(this, { hasQuit: true }))
      case '-delete':
        this.isDepthFirst = true
        return done(({ path }) => path === '.' || process.fs.rm(process.path(path)))
      case '-exec': {
        const argv: string[] = []
        let word = value()
        for (; word !== ';' && !(word === '+' && argv.at(-1) === '{}'); word = value()) argv.push(word)
        if (word === ';') return done(({ path }) => this.#run(argv.map(arg => arg.split('{}').join(path))))
        const names: string[] = []
        this.#batches.push({ argv: argv.slice(0, -1), names })
        return done(({ path }) => process.charge(names.push(path) && path.length + stringBytes))
      }
      default:
        return undefined
    }
  }

  async #facts({ path, stat, depth }: Entry): Promise<Readonly<Record<string, string | number>>> {
    const link = stat.isSymbolicLink ? encoded(await this.#process.fs.readlink(this.#process.path(path))) : ''
    return {
      ...{ p: path, f: baseName(path), h: dirName(path), P: path.slice(this.start.length).replace(/^\//, ''), d: depth, l: link, '%': '%' },
      ...{ s: stat.size, m: (stat.mode & 0o7777).toString(8), U: stat.uid, G: stat.gid, y: typeLetter(stat) },
      'T@': (stat.mtime.getTime() / 1000).toFixed(3).concat('0000000')
    }
  }

  async #run(argv: readonly string[]): Promise<boolean> {
    return (await this.#process.wait(spawn(this.#process, argv).exited)) === 0
  }

  #ofName(name: string, value: () => string): Test | undefined {
    const [, ignoresCase, what] = /^-(i?)(name|path|wholename|regex)$/.exec(name) ?? []
    if (what === undefined) return undefined
    if (what === 'regex') {
      // GNU find uses Emacs regular expressions, in which `+` and `?` need no backslash.
      const source = this.#process.isBusyBox
        ? value()
        : value().replace(/\[[^\]]*\]|\\.|[+?]/g, one => (one.length === 1 ? `\\${one}` : one))
      const regex = new Regex(source, 'basic', ignoresCase === 'i', inner => `^(?:${inner})$`)
      return ({ path }) => regex.test(path)
    }
    const pattern = new Pattern(value(), ignoresCase === 'i')
    return ({ path }) => pattern.matches(what === 'name' ? baseName(path) : path)
  }

  async #ofFile(name: string, value: () => string): Promise<Test | undefined> {
    const process = this.#process
    const bits = getOwn(accessBits, name)
    if (bits !== undefined) return ({ path }) => process.fs.allows(process.path(path), bits)
    if (name === '-empty')
      return async ({ path, stat }) => (stat.isDirectory ? (await process.list(path)).length === 0 : stat.isFile && stat.size === 0)
    if (!/^-(type|user|uid|group|gid|newer|perm|size|mmin|mtime)$/.test(name)) return undefined
    const text = value()
    if (name === '-type')
      return /^[fdlbcps](,[fdlbcps])*$/.test(text) ? ({ stat }) => text.includes(typeLetter(stat)) : fail(`unknown type '${text}'`)
    if (/^-(user|uid|group|gid)$/.test(name)) {
      const isUser = name.startsWith('-u')
      const id = await idOf(process, isUser ? 'user' : 'group', text)
      return ({ stat }) => (isUser ? stat.uid : stat.gid) === id
    }
    if (name === '-newer') {
      const { mtime } = await trying(text, process.fs.stat(process.path(text)))
      return ({ stat }) => stat.mtime > mtime
    }
    if (name === '-perm') {
      const mode = applyMode(text.replace(/^[-/]/, ''), 0, false, 0)
      if (text.startsWith('/')) return ({ stat }) => mode === 0 || (stat.mode & mode) !== 0
      return ({ stat }) => (stat.mode & (text.startsWith('-') ? mode : 0o7777)) === mode
    }
    return measured(name, text, process.host.clusterMs())
  }
}

/** Builds the test for `-size`, `-mmin` or `-mtime`. `+N` means more than N units, `-N` fewer, and `N` exactly N. */
function measured(name: string, text: string, nowMs: number): Test {
  const [, sign, digits, unit = ''] =
    (name === '-size' ? /^([-+]?)(\d+)([bckMG]?)$/ : /^([-+]?)(\d+)$/).exec(text) ?? fail(`invalid argument '${text}' to ${name}`)
  return ({ stat }) => {
    const minutes = (nowMs - stat.mtime.getTime()) / 60_000
    const size = Math.ceil(stat.size / (sizeUnits[unit] ?? 1))
    const amount = name === '-size' ? size : name === '-mtime' ? Math.floor(minutes / 1440) : sign === '' ? Math.ceil(minutes) : minutes
    return sign === '+' ? amount > Number(digits) : sign === '-' ? amount < Number(digits) : amount === Number(digits)
  }
}

function fail(message: string): never {
  throw new Failure(message)
}

// NodeNamespaces: the pid, mount and IPC namespaces of one node, and the way to run a command in them. The network is the cluster's.
//
// Their first process is a shell that reads commands from a pipe of this thread. It forks far faster than Node, whose every `spawn`
// copies the page tables of the whole cluster.
// Guarantee: when this thread or process ends, however it does, the pipe closes, and the kernel removes every process and mount.
// The commands are trusted and see the host's files: no container may see them.

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import * as fs from 'node:fs'
import * as net from 'node:net'
import * as path from 'node:path'
import { createInterface } from 'node:readline'

/** A command that runs in the node. Whoever starts it reads both outputs to their end. */
export interface NodeProcess {
  readonly pid: number // In the node's pid namespace.
  readonly stdin: net.Socket
  readonly stdout: net.Socket
  readonly stderr: net.Socket
  /** Its exit code, or 128 and the signal. */
  readonly exited: Promise<number>
}

type Pipes = Pick<NodeProcess, 'stdin' | 'stdout' | 'stderr'>

const complaintCharsMax = 2_000
const systemPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
const { O_RDONLY, O_RDWR, O_NONBLOCK } = fs.constants

/** These words as a line of sh. */
export const shellWords = (words: readonly string[]): string =>
  words.map(word => `'${word.replaceAll('\0', '').replaceAll("'", "'\\''")}'`).join(' ')

export class NodeNamespaces {
  /** A tmpfs that only the node has: a path for its commands. This thread reaches it by `fromOutside`. */
  readonly runFolder: string
  /** On disk, at the same path for the node and this thread. It is removed when the node ends. */
  readonly scratchFolder: string
  /** Resolves, with the reason, when all processes of the node are gone. */
  readonly ended: Promise<string>
  /** The PATH of its commands. */
  readonly path = [...(process.env.PATH ?? '').split(':').filter(path.isAbsolute), systemPath].join(':')
  readonly #holder: ChildProcessWithoutNullStreams
  readonly #listeners = new Map<string, (word: string, value: number) => void>()
  readonly #lastScripts: string[] = []
  #whyEnded: string | undefined
  #jobLast = 0
  #pid = 0

  /** `folder` is this node's alone: what earlier lives left in it is removed. */
  static async open(folder: string): Promise<NodeNamespaces> {
    fs.mkdirSync(folder, { recursive: true, mode: 0o700 })
    const earlier = fs.readdirSync(folder).map(name => path.join(folder, name))
    const node = new NodeNamespaces(fs.mkdtempSync(path.join(fs.realpathSync(folder), 'life-')))
    const mounts = [
      ['-t', 'proc', '-o', 'nosuid,nodev,noexec', 'proc', '/proc'],
      ['--bind', node.scratchFolder, node.scratchFolder], // One `umount` then takes all that is mounted in it.
      ['-t', 'tmpfs', '-o', 'mode=700', 'run', node.runFolder],
      // runc binds devices of /dev into containers, whose root may be their owner: on a read-only mount it cannot change their modes.
      ['-o', 'remount,bind,ro', '/dev']
    ]
    const prepare = mounts.map(words => shellWords(['mount', '-n', ...words])).join(' && ')
    if ((await node.#job(() => prepare)) !== 0) {
      node.close()
      throw new Error(await node.ended)
    }
    if (earlier.length > 0) void node.run(['rm', '-rf', '--', ...earlier]).catch(() => undefined)
    return node
  }

  private constructor(folder: string) {
    this.scratchFolder = folder
    this.runFolder = path.join(folder, 'run')
    fs.mkdirSync(this.runFolder)
    const env = { PATH: this.path, LC_ALL: 'C' }
    const flags = ['--mount', '--propagation', 'slave', '--pid', '--ipc', '--fork']
    this.#holder = spawn('unshare', [...flags, 'sh'], { env, cwd: '/', detached: true })
    let complaint = ''
    this.#holder.stderr.on('data', (bytes: Buffer) => (complaint = `${complaint}${bytes}`.slice(-complaintCharsMax)))
    this.#holder.stdin.on('error', () => undefined) // `ended` tells.
    createInterface({ input: this.#holder.stdout }).on('line', line => {
      const [job = '', word = '', value] = line.split(' ')
      this.#listeners.get(job)?.(word, Number(value))
    })
    this.ended = new Promise<string>(resolve => {
      this.#holder.on('error', error => resolve(error.message)).on('close', () => resolve(complaint.trim()))
    }).then(why => {
      this.#whyEnded = `the node's namespaces have ended${why === '' ? '' : `: ${why}`}`
      for (const listener of [...this.#listeners.values()]) listener('exit', 137)
      return this.#whyEnded
    })
    this.#listeners.set('first', (_word, pid) => {
      this.#listeners.delete('first')
      this.#pid = pid
    })
    this.#holder.stdin.write('read pid _ </proc/self/stat; echo first is $pid\n') // /proc is still the host's.
    this.atEnd(':')
  }

  /** The first process, as the host knows it. */
  get pid(): number {
    return this.#pid
  }

  /** Where this thread finds what the node has at that absolute path. It must lead through no absolute link. */
  fromOutside(inside: string): string {
    if (this.#whyEnded !== undefined) throw new Error(this.#whyEnded)
    return `/proc/${this.#pid}/root${inside}`
  }

  /** Runs a command to its end and gives its output. Rejects with what it wrote to stderr, unless it exits with 0. */
  run(argv: readonly string[], input?: string): Promise<string> {
    return this.script(shellWords(argv), input)
  }

  /** As `run`, for lines of sh. The first that fails ends them. */
  async script(lines: string, input = ''): Promise<string> {
    let files: readonly string[] = []
    const code = await this.#job(job => {
      files = this.#filesOf(job)
      const [from, out, err] = files.map(file => shellWords([file]))
      fs.writeFileSync(this.fromOutside(files[0] as string), input)
      return `(set -e\n${lines}\n) <${from} >${out} 2>${err}`
    })
    const [, out = '', err = ''] = files.map(file => {
      const text = fs.readFileSync(this.fromOutside(file), 'utf8')
      fs.unlinkSync(this.fromOutside(file))
      return text
    })
    if (code !== 0) throw new Error(err.trim().slice(-complaintCharsMax) || `exit code ${code}`)
    return out
  }

  /** Starts a command whose three streams are pipes to this thread. */
  start(argv: readonly string[], cwd = '/'): Promise<NodeProcess> {
    return new Promise((resolve, reject) => {
      let files: readonly string[] = []
      let pipes: Promise<Pipes> | undefined
      let hasStarted = false
      const lineOf = (job: string): string => {
        files = this.#filesOf(job)
        const [from, out, err] = files.map(file => shellWords([file]))
        // Opening a FIFO waits for its other end.
        const opened = `${shellWords(['cd', cwd])} || exit; exec 4<${from} 5>${out} 6>${err}; read pid _ </proc/self/stat; echo ${job} started $pid`
        return `mkfifo ${from} ${out} ${err} && echo ${job} made && (${opened}; exec ${shellWords(argv)} <&4 >&5 2>&6 4<&- 5>&- 6>&-)`
      }
      const exited: Promise<number> = this.#job(lineOf, (word, pid) => {
        const outside = files.map(file => this.fromOutside(file))
        hasStarted = word === 'started'
        pipes ??= openPipes(outside)
        pipes
          .then(streams => {
            if (word !== 'started') return
            for (const file of outside) fs.unlinkSync(file)
            resolve({ pid, ...streams, exited })
          })
          .catch(reject)
      })
      exited
        .then(async () => {
          if (!hasStarted) reject(new Error(this.#whyEnded ?? `could not start ${argv[0]}`))
          const streams = await pipes
          streams?.stdin.destroy()
        })
        .catch(reject)
    })
  }

  /** Sends a signal, by its number, to processes of the node. Those that are gone are skipped. */
  kill(signal: number, ...pids: readonly number[]): void {
    if (pids.length > 0) this.#holder.stdin.write(`kill -s ${signal} -- ${pids.join(' ')} 2>/dev/null\n`)
  }

  /** Lines of sh for the node's first process to run last, also after SIGKILL of this one. All its other processes have been sent SIGKILL. */
  atEnd(lines: string): void {
    this.#lastScripts.push(lines)
    // Parts of claims are mounted in there: `rm` must not run while they are.
    const remove = `${shellWords(['umount', '-ncl', this.scratchFolder])} && ${shellWords(['rm', '-rf', '--', this.scratchFolder])}`
    const all = ['kill -9 -1 2>/dev/null', ...this.#lastScripts.map(one => `(${one}\n)`), remove].join('\n')
    this.#holder.stdin.write(`${shellWords(['trap', `trap '' PIPE\n${all}`, 'EXIT'])}\n`)
  }

  close(): void {
    this.#holder.stdin.end()
  }

  #filesOf(job: string): readonly string[] {
    return ['in', 'out', 'err'].map(name => `${this.runFolder}/${job}.${name}`)
  }

  /** Not by `&`: commands in the background would inherit that SIGINT and SIGQUIT are ignored. */
  #job(lineOf: (job: string) => string, heard?: (word: string, value: number) => void): Promise<number> {
    return new Promise(resolve => {
      if (this.#whyEnded !== undefined) throw new Error(this.#whyEnded)
      const job = String(++this.#jobLast)
      const line = `trap 'echo ${job} exit $?' EXIT\n${lineOf(job)}`
      this.#listeners.set(job, (word, value) => {
        if (word !== 'exit') return heard?.(word, value)
        this.#listeners.delete(job)
        resolve(value)
      })
      this.#holder.stdin.write(`${shellWords(['setsid', '-f', 'sh', '-c', line])} </dev/null || echo ${job} exit 126\n`)
    })
  }
}

async function openPipes(files: readonly string[]): Promise<Pipes> {
  const opening = files.map(async (file, index) => {
    const writable = index === 0
    const fd = await openForSocket(file, (writable ? O_RDWR : O_RDONLY) | O_NONBLOCK)
    return new net.Socket({ fd, writable, readable: !writable }).on('error', () => undefined)
  })
  const [stdin, stdout, stderr] = (await Promise.all(opening)) as [net.Socket, net.Socket, net.Socket]
  return { stdin, stdout, stderr }
}

/**
 * A descriptor that nobody else will close. A worker remembers those of `fs.open`, does not notice that a socket closes one, and at its
 * end closes whatever has that number by then. A FileHandle can let go of its own, though only by a method that Node keeps to itself.
 */
async function openForSocket(file: string, flags: number): Promise<number> {
  const handle = await fs.promises.open(file, flags)
  const { fd } = handle
  const parts: readonly { releaseFD?(): void }[] = Reflect.ownKeys(handle).map(key => Reflect.get(handle, key))
  const native = parts.find(part => typeof part?.releaseFD === 'function')
  if (native?.releaseFD === undefined) throw new Error(`real containers do not work with Node ${process.version}: use Node 20 to 26`)
  native.releaseFD()
  return fd
}

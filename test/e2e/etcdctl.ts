// Runs the real etcdctl against a test cluster.

import { type ChildProcess, spawn } from 'node:child_process'
import * as path from 'node:path'
import { findProgram } from '../unit/store/storage/find-etcd-binaries.js'
import { type Output, run, type TestCluster } from './cli-cluster-harness.js'

let program = 'etcdctl'
/** A busy machine can exceed the defaults of 2 and 5 seconds. */
const timeoutFlags = ['--dial-timeout=60s', '--command-timeout=60s']

/** Returns the reason to skip a test if etcdctl is not available. Returns undefined if it is. */
export function etcdctlSkipReason(): string | undefined {
  const found = findProgram('etcdctl')
  if ('missing' in found) return found.missing
  program = found.path
  return undefined
}

export interface EtcdctlProcess {
  readonly process: ChildProcess
  readonly output: () => string
  readonly lines: () => readonly string[]
  readonly exited: Promise<number>
}

export class Etcdctl {
  readonly endpoints: readonly string[]
  readonly #flags: readonly string[]

  /** Pass undefined as `cluster` if the endpoints do not require client certificates. */
  constructor(cluster: TestCluster | undefined, endpoints: readonly string[]) {
    const pki = (file: string): string => path.join(cluster?.dataDir ?? '', 'pki', file)
    this.endpoints = endpoints
    const tlsFlags =
      cluster === undefined ? [] : ['--cacert', pki('ca.crt'), '--cert', pki('admin.crt'), '--key', pki('admin.key')]
    this.#flags = [...timeoutFlags, ...tlsFlags]
  }

  /** Runs etcdctl and returns its output and exit code. The promise does not reject if the command fails. */
  run(args: readonly string[], endpoints = this.endpoints): Promise<Output> {
    return run(program, ['--endpoints', endpoints.join(','), ...this.#flags, ...args], { ETCDCTL_API: '3' })
  }

  /** Runs a command that must succeed, and returns its stdout without the trailing newline. */
  async ok(...args: string[]): Promise<string> {
    return this.okAt(this.endpoints, ...args)
  }

  async okAt(endpoints: readonly string[], ...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.run(args, endpoints)
    if (code !== 0) throw new Error(`etcdctl ${args.join(' ')} ended with ${code}: ${stderr}${stdout}`)
    return stdout.trimEnd()
  }

  async json(...args: string[]): Promise<any> {
    return JSON.parse(await this.ok(...args, '-w', 'json'))
  }

  /** Like `ok`, but writes `text` to the command's stdin. */
  async okWithInput(text: string, ...args: string[]): Promise<string> {
    const { process: child, output, exited } = this.start(...args)
    child.stdin?.end(text)
    if ((await exited) !== 0) throw new Error(`etcdctl ${args.join(' ')} failed: ${output()}`)
    return output().trimEnd()
  }

  /** Runs a command that must fail, and returns its stderr. */
  async expectError(...args: string[]): Promise<string> {
    const { code, stderr, stdout } = await this.run(args)
    if (code === 0) throw new Error(`etcdctl ${args.join(' ')} succeeded: ${stdout}`)
    return stderr
  }

  /** Starts a long-running command. `lines` returns the output so far. */
  start(...args: string[]): EtcdctlProcess {
    const child = spawn(program, ['--endpoints', this.endpoints.join(','), ...this.#flags, ...args], {
      env: { ...process.env, ETCDCTL_API: '3' },
      stdio: ['pipe', 'pipe', 'pipe']
    })
    let text = ''
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (chunk: string) => (text += chunk))
    const exited = new Promise<number>(resolve => child.on('close', code => resolve(code ?? -1)))
    return { process: child, output: () => text, lines: () => text.split('\n').slice(0, -1), exited }
  }
}

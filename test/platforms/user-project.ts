// Runs bash scripts as a user of another operating system would, in an empty project next to the packed tarball.

import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import { kubectlPath } from '../../build/kubectl-helm-binaries.js'
import { packInto } from '../support/packed-tarball.js'

export interface EmulatedSystem {
  /**
   * The command that runs its further arguments on the system. It must have its own network and PID namespaces, so
   * that the default ports are free and no process outlives a script.
   */
  readonly launcher: readonly [file: string, ...args: string[]]
  /** Bash commands that run before each script, for example to put the system's `node`, `npm` and `npx` on the PATH. */
  readonly setup?: string
}

export const installCommand = 'npm install --offline --no-audit --no-fund ../kabuki.tgz'

const scriptMsMax = 1_100_000
let workspace: string | undefined

/** Returns the reason to skip a test that needs Linux, root and these programs, or false. */
export function missingPrerequisite(programs: readonly string[]): string | false {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'emulating another system needs Linux and root'
  const missing = programs.filter(name => spawnSync('sh', ['-c', 'command -v "$0"', name]).status !== 0)
  if (missing.length > 0) return `there is no ${missing.join(', ')} on PATH`
  return (
    spawnSync('unshare', ['--net', '--pid', '--fork', '--mount-proc', 'true']).status !== 0 &&
    'root may not create namespaces here'
  )
}

/**
 * Returns a folder with `kabuki.tgz` and `bin/kubectl` that every user can read. It is removed when the process exits.
 */
export function ensureWorkspace(): string {
  if (workspace !== undefined) return workspace
  const folder = fs.mkdtempSync(path.join(tmpdir(), 'kabuki-platform-'))
  process.once('exit', () => fs.rmSync(folder, { recursive: true, force: true }))
  fs.chmodSync(folder, 0o755)
  packInto(folder)
  fs.cpSync(kubectlPath(), path.join(folder, 'bin/kubectl'))
  workspace = folder
  return folder
}

/** Runs the script in a new project that contains `files`, and returns all its output. VERBOSE=1 also prints it. */
export async function runInProject(
  system: EmulatedSystem,
  script: string,
  files: Readonly<Record<string, string>> = {}
): Promise<string> {
  const project = fs.mkdtempSync(path.join(ensureWorkspace(), 'project-'))
  fs.chmodSync(project, 0o777)
  for (const [name, text] of Object.entries({ 'package.json': '{}', ...files })) {
    fs.writeFileSync(path.join(project, name), text)
    fs.chmodSync(path.join(project, name), 0o666)
  }
  // `npm run` passes its settings on, including a cache folder that another user cannot write to.
  const inherited = Object.entries(process.env).filter(
    ([name]) => !/^(npm_|XDG_|NODE_OPTIONS$|KUBECONFIG$)/i.test(name)
  )
  const env = {
    ...Object.fromEntries(inherited),
    PATH: [path.join(ensureWorkspace(), 'bin'), process.env.PATH].join(path.delimiter),
    KUBECACHEDIR: path.join(project, '.kube'),
    npm_config_update_notifier: 'false'
  }
  const [file, ...args] = system.launcher
  const child = spawn(file, [...args, 'bash', '-c', `${system.setup ?? ''}\n${script}`], {
    cwd: project,
    env,
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true
  })
  const kill = (): void => void process.kill(-child.pid, 'SIGKILL')
  const timer = setTimeout(kill, scriptMsMax)
  process.once('exit', kill)
  let output = ''
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => {
      output += text
      if (process.env.VERBOSE === '1') process.stderr.write(text)
    })
  await once(child, 'close').finally(() => {
    clearTimeout(timer)
    process.off('exit', kill)
  })
  return output.replaceAll('\r\n', '\n')
}

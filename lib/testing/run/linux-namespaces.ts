// Uses Linux namespaces, where `unshare` is allowed, to give a plain process a pod's files at their fixed paths and its
// own network.
//
// Neither is a security boundary. Other processes are not affected.

import { execFile, spawnSync } from 'node:child_process'
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  symlinkSync,
  writeFileSync
} from 'node:fs'
import { join } from 'node:path'
import { findExecutable, hasLinuxKernel } from '../../runtime/platform/index.js'
import type { Mount } from './private-root.js'
import { webhookFolder } from './webhook-relay.js'

const toolPath = `${process.env.PATH ?? ''}:/usr/sbin:/usr/bin:/sbin:/bin`
export const findTool = (name: string): string => findExecutable(name, toolPath, '/') ?? name
const probeTimeoutMs = 30_000
/** We first try without a user namespace. Root does not need one, and would lose file permissions inside it. */
const userFlags: readonly (readonly string[])[] = [[], ['--map-root-user']]

/** Returns the first of these command prefixes under which `true` runs on this machine. */
async function firstWorkingPrefix(choices: readonly (readonly string[])[]): Promise<readonly string[] | undefined> {
  if (!hasLinuxKernel) return undefined
  for (const [program = '', ...args] of choices) {
    const error = await new Promise(resolve =>
      execFile(program, [...args, findTool('true')], { timeout: probeTimeoutMs }, resolve)
    )
    if (error === null) return [program, ...args]
  }
  return undefined
}

// The files --------------------------------------------------------------------------------------------

/** This machine cannot give a program the files of a service account. */
export class InClusterLoginUnavailable extends Error {
  constructor() {
    super('in-cluster login requires Linux, `unshare` and permission to create a mount namespace')
  }
}

/** The script's arguments are the path of `mount`, pairs of source and mount point, `--`, and a command. */
const mountScript =
  'mount=$1; shift; while [ "$1" != -- ]; do "$mount" -n --rbind "$1" "$2" || exit; shift 2; done; shift; exec "$@"'

/**
 * Returns a command prefix that mounts a service account's files where a pod has them, or an empty prefix if the
 * operating system forbids that. Leader election in controller-runtime needs the `namespace` file. The command sees
 * `folder` as /var/run, with links to the real contents except `secrets`, since kabuki itself may run in a pod. It also
 * sees the webhook certificates from `home` in /tmp, because many operators hard-code that path.
 */
export async function podMountPrefix(
  folder: string,
  files: Readonly<Record<string, string>>,
  home: string | undefined,
  resolvConf?: string
): Promise<readonly string[]> {
  if (!hasLinuxKernel) return []
  try {
    const run = realpathSync('/var/run')
    const account = join(folder, 'secrets/kubernetes.io/serviceaccount')
    for (const directory of [account, join(folder, '.host')]) mkdirSync(directory, { recursive: true })
    for (const [name, text] of Object.entries(files)) writeFileSync(join(account, name), text, { mode: 0o600 })
    // nscd would look up names in the host's network.
    const hidden = ['secrets', '.host', ...(resolvConf === undefined ? [] : ['nscd'])]
    for (const name of readdirSync(run)) if (!hidden.includes(name)) symlinkSync(`.host/${name}`, join(folder, name))
    const mounts = [
      ...(resolvConf === undefined ? [] : resolverMounts(folder, resolvConf)),
      run,
      join(folder, '.host'),
      folder,
      run
    ]
    if (home !== undefined && makeMountPoint(`/tmp/${webhookFolder}`))
      mounts.unshift(join(home, webhookFolder), `/tmp/${webhookFolder}`)
    const mountArgs = ['--mount', '/bin/sh', '-c', mountScript, 'kabuki', findTool('mount'), ...mounts, '--']
    return (await firstWorkingPrefix(userFlags.map(flags => [findTool('unshare'), ...flags, ...mountArgs]))) ?? []
  } catch {
    return [] // There is no /var/run, or it may not be read.
  }
}

/**
 * Returns pairs of source and mount point. The host's nsswitch.conf may send `.local` names to mDNS, or all names to
 * systemd.
 */
function resolverMounts(folder: string, resolvConf: string): readonly string[] {
  const edits = {
    'resolv.conf': () => resolvConf,
    'nsswitch.conf': (text: string) =>
      text.replace(/^hosts:.*/m, line => `hosts: files dns${/ myhostname/.exec(line) ?? ''}`)
  }
  return Object.entries(edits).flatMap(([name, edit]) => {
    const [copy, original] = [join(folder, `.${name}`), `/etc/${name}`]
    if (!existsSync(original)) return []
    writeFileSync(copy, edit(readFileSync(original, 'utf8')))
    return [copy, original]
  })
}

type Variables = Readonly<Record<string, string>>

/**
 * Extends a prefix from `podMountPrefix` so that it restores variables with names such as `tls.key`, which its shell
 * drops. Every user can read a process's arguments, so the values pass the shell under aliases. Only an `env` without
 * `-S`, such as BusyBox's, needs arguments.
 */
export async function preserveVariables(
  prefix: readonly string[],
  env: Variables,
  envTool?: string
): Promise<{ readonly prefix: readonly string[]; readonly env: Variables }> {
  const assignments = Object.entries(env).flatMap(([name, value]) =>
    /^[A-Za-z_]\w*$/.test(name) ? [] : `${name}=${value}`
  )
  if (prefix.length === 0 || assignments.length === 0) return { prefix, env }
  const tool = envTool ?? findTool('env')
  if ((await firstWorkingPrefix([[tool, '-S', '--']])) === undefined)
    return { prefix: [...prefix, tool, '--', ...assignments], env }
  const aliases = Object.fromEntries(assignments.map((assignment, at) => [`_KABUKI_ALIAS_${at}`, assignment]))
  const names = Object.keys(aliases)
  // `env` expands each alias to one argument before it unsets any.
  const script = [...names.map(name => `-u ${name}`), '--', ...names.map(name => `\${${name}}`)].join(' ')
  return { prefix: [...prefix, tool, '-S', script], env: { ...env, ...aliases } }
}

/**
 * The script's arguments are the paths of `hostname`, `cat` and `mount`, a host name, the path for a hosts file, and a
 * command.
 */
const hostNameScript =
  '"$1" "$4" && { echo "127.0.0.1 localhost $4"; "$2" /etc/hosts; } > "$5" && "$3" -n --bind "$5" /etc/hosts && shift 5 && exec "$@"'

/**
 * Extends a prefix from `podMountPrefix`, where possible, so that the command has its own host name and can resolve it.
 */
export async function hostNamePrefix(
  prefix: readonly string[],
  name: string | undefined,
  folder: string
): Promise<readonly string[]> {
  if (prefix.length === 0 || name === undefined) return prefix
  const args = [...['hostname', 'cat', 'mount'].map(findTool), name, join(folder, 'pod-hosts')]
  return (
    (await firstWorkingPrefix([
      [...prefix, findTool('unshare'), '--uts', '--mount', '/bin/sh', '-c', hostNameScript, 'kabuki', ...args]
    ])) ?? prefix
  )
}

/**
 * Extends a prefix from `podMountPrefix` so that the command runs in a root from `buildPrivateRoot`. Rejects if that
 * does not work.
 */
export async function privateRootPrefix(
  prefix: readonly string[],
  root: string,
  mounts: readonly Mount[],
  cwd: string
): Promise<readonly string[]> {
  const pairs = mounts.flatMap(({ source, target }) => [source, target])
  const enter = [
    findTool('chroot'),
    root,
    '/bin/sh',
    '-c',
    'cd "$1" && shift && unset OLDPWD && exec "$@"',
    'kabuki',
    cwd
  ]
  const extended = [
    ...prefix,
    findTool('unshare'),
    '--mount',
    '/bin/sh',
    '-c',
    mountScript,
    'kabuki',
    findTool('mount'),
    ...pairs,
    '--',
    ...enter
  ]
  const key = JSON.stringify(extended)
  if (verifiedRoots.get(prefix) !== key && (await firstWorkingPrefix([extended])) === undefined)
    throw new Error('`mount` or `chroot` failed')
  verifiedRoots.set(prefix, key)
  return extended
}

/** The last extension of each prefix that worked, so that a restart need not try it first. */
const verifiedRoots = new WeakMap<readonly string[], string>()

export const canMount = (): boolean =>
  hasLinuxKernel &&
  userFlags.some(
    flags =>
      spawnSync(findTool('unshare'), [...flags, '--mount', findTool('true')], { timeout: probeTimeoutMs }).status === 0
  )

/**
 * Returns whether the folder exists now. It is never removed, because other programs may have something mounted on it.
 */
function makeMountPoint(folder: string): boolean {
  try {
    mkdirSync(folder, { recursive: true })
    return lstatSync(folder).isDirectory()
  } catch {
    return false
  }
}

// The network ------------------------------------------------------------------------------------------

let cachedIsolationPrefix: Promise<readonly string[] | undefined> | undefined

/** Resolves to the prefix that runs a command in a new network, if this machine allows that. */
export function isolationPrefix(): Promise<readonly string[] | undefined> {
  const script = '"$1" link set lo up && shift 2 && exec "$@"'
  const inside = ['--net', '/bin/sh', '-c', `[ -x "$2" ] && ${script}`, 'kabuki', findTool('ip'), findTool('nsenter')]
  cachedIsolationPrefix ??= firstWorkingPrefix(userFlags.map(flags => [findTool('unshare'), ...flags, ...inside]))
  return cachedIsolationPrefix
}

export const canIsolate = async (): Promise<boolean> => (await isolationPrefix()) !== undefined

// Etcd programs: etcd and etcdctl for tests. Those on the PATH are taken; otherwise Debian's packages are unpacked into dist/cache.
//
// Guarantee: nothing is installed, and nothing outside that cache is written, not even as root.

import { spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'

type Found = { readonly path: string } | { readonly missing: string }

const cache = fileURLToPath(new URL('../../../cache', import.meta.url))
const packages = { etcd: 'etcd-server', etcdctl: 'etcd-client' } as const
const stepTimeoutMs = 300_000

/** Where the program is, or why there is none, which a test is skipped with. */
export function findProgram(name: keyof typeof packages): Found {
  const runs = (file: string): boolean => spawnSync(file, ['--help']).error === undefined
  if (runs(name)) return { path: name }
  const folder = path.join(cache, packages[name])
  const unpacked = path.join(folder, 'usr', 'bin', name)
  const failure = fs.existsSync(unpacked) ? undefined : unpack(packages[name], folder)
  if (runs(unpacked)) return { path: unpacked }
  return {
    missing: `NO ${name.toUpperCase()} ON THE PATH, and Debian's ${packages[name]} cannot be unpacked: ${failure ?? 'it does not run'}`
  }
}

/** Gives why it failed. Several test processes may do this at once: the folder appears whole, by the first rename. */
function unpack(name: string, folder: string): string | undefined {
  fs.mkdirSync(cache, { recursive: true })
  const work = fs.mkdtempSync(path.join(cache, 'unpacking-'))
  const run = (program: string, ...args: string[]): string | undefined => {
    const { status, stderr, error } = spawnSync(program, args, { cwd: work, encoding: 'utf8', timeout: stepTimeoutMs })
    return status === 0 ? undefined : (error?.message ?? stderr.trim().split('\n').at(-1) ?? '')
  }
  try {
    fs.mkdirSync(path.join(work, 'lists', 'partial'), { recursive: true })
    // The system's hooks would clean the system's caches.
    const hooks = ['Pre-Invoke', 'Post-Invoke', 'Post-Invoke-Success'].map(hook => `#clear APT::Update::${hook};`)
    fs.writeFileSync(path.join(work, 'apt.conf'), [...hooks, `Dir::Cache "${work}";`, ''].join('\n'))
    const apt = (...args: string[]): string | undefined => run('apt-get', '-c', 'apt.conf', ...args)
    // The system's lists may be empty, as in most containers, or too old.
    const lists = ['-o', `Dir::State::Lists=${path.join(work, 'lists')}`]
    const failure = apt('download', name) === undefined ? undefined : (apt(...lists, 'update') ?? apt(...lists, 'download', name))
    const archive = fs.readdirSync(work).find(file => file.endsWith('.deb')) ?? ''
    const broken = failure ?? run('dpkg-deb', '--extract', archive, 'root')
    if (broken === undefined) fs.renameSync(path.join(work, 'root'), folder)
    return broken
  } catch (error) {
    return String(error)
  } finally {
    fs.rmSync(work, { recursive: true, force: true })
  }
}

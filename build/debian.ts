// Downloads Debian packages for tests and benchmarks, and unpacks them into dist/cache.
//
// Guarantee: nothing is installed, and nothing outside that cache is written, even when running as root.

import { spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'

const cache = fileURLToPath(new URL('../cache', import.meta.url))
const stepTimeoutMs = 300_000

/**
 * Returns a folder in the cache, and creates it if needed. Several test processes may create it at once. The first
 * rename wins, so the folder appears atomically.
 */
export function cached(name: string, make: (folder: string) => void): string {
  const folder = path.join(cache, name)
  if (fs.existsSync(folder)) return folder
  fs.mkdirSync(cache, { recursive: true })
  const work = fs.mkdtempSync(path.join(cache, 'making-'))
  try {
    fs.chmodSync(work, 0o755)
    make(work)
    fs.renameSync(work, folder)
  } catch (error) {
    if (!fs.existsSync(folder)) throw error
  } finally {
    fs.rmSync(work, { recursive: true, force: true })
  }
  return folder
}

/** Returns a folder with the files of a package and of the dependencies that `follows` accepts. Throws if they cannot be downloaded. */
export const unpacked = (name: string, follows: (dependency: string) => boolean = () => false): string =>
  cached(name, folder => {
    const work = path.join(folder, 'apt')
    const download = downloader(work)
    const known = new Set<string>()
    for (let names = [name]; names.length > 0; ) {
      for (const one of names) known.add(one)
      const needs = download(names).flatMap(archive => {
        run(work, 'dpkg-deb', '--extract', archive, folder)
        return ['Pre-Depends', 'Depends'].flatMap(field => run(work, 'dpkg-deb', '--field', archive, field).split(','))
      })
      names = [...new Set(needs.map(text => /[^\s:]*/.exec(text.trim())?.[0] ?? ''))].filter(one => follows(one) && !known.has(one))
    }
    fs.rmSync(work, { recursive: true })
  })

function downloader(work: string): (names: readonly string[]) => string[] {
  fs.mkdirSync(path.join(work, 'lists', 'partial'), { recursive: true })
  // Disable the system's apt hooks, which would clean the system's caches.
  const hooks = ['Pre-Invoke', 'Post-Invoke', 'Post-Invoke-Success'].map(hook => `#clear APT::Update::${hook};`)
  const caches = [`Dir::Cache "${work}";`, 'Dir::Cache::pkgcache "pkgcache.bin";']
  fs.writeFileSync(path.join(work, 'apt.conf'), [...hooks, ...caches, ''].join('\n'))
  let lists: string[] = []
  const apt = (...args: string[]): string => run(work, 'apt-get', '-c', 'apt.conf', ...lists, ...args)
  return names => {
    try {
      apt('download', ...names)
    } catch {
      // The system's package lists may be outdated, or empty as in most containers, so we fetch a private copy.
      lists = ['-o', `Dir::State::Lists=${path.join(work, 'lists')}`]
      apt('update')
      apt('download', ...names)
    }
    return fs.readdirSync(work).filter(file => names.some(name => file.startsWith(`${name}_`)))
  }
}

function run(cwd: string, program: string, ...args: string[]): string {
  const { status, stdout, stderr, error } = spawnSync(program, args, { cwd, encoding: 'utf8', timeout: stepTimeoutMs })
  if (status !== 0) throw new Error(error?.message ?? stderr.trim().split('\n').at(-1))
  return stdout
}

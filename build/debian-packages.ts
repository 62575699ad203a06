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
export function ensureCacheFolder(name: string, populate: (folder: string) => void): string {
  const folder = path.join(cache, name)
  if (fs.existsSync(folder)) return folder
  fs.mkdirSync(cache, { recursive: true })
  using workDir = fs.mkdtempDisposableSync(path.join(cache, 'making-'))
  try {
    fs.chmodSync(workDir.path, 0o755)
    populate(workDir.path)
    fs.renameSync(workDir.path, folder)
  } catch (error) {
    if (!fs.existsSync(folder)) throw error
  }
  return folder
}

/**
 * Returns a folder with the files of a package and of the dependencies that `shouldInclude` accepts. Throws if they
 * cannot be downloaded.
 */
export const unpackDebianPackage = (
  name: string,
  shouldInclude: (dependency: string) => boolean = () => false
): string =>
  ensureCacheFolder(name, folder => {
    const workDir = path.join(folder, 'apt')
    const download = createDownloader(workDir)
    const seen = new Set<string>()
    for (let names = [name]; names.length > 0;) {
      for (const packageName of names) seen.add(packageName)
      const dependencies = download(names).flatMap(archive => {
        run(workDir, 'dpkg-deb', '--extract', archive, folder)
        return ['Pre-Depends', 'Depends'].flatMap(field =>
          run(workDir, 'dpkg-deb', '--field', archive, field).split(',')
        )
      })
      names = [...new Set(dependencies.map(text => /[^\s:]*/.exec(text.trim())?.[0] ?? ''))].filter(
        packageName => shouldInclude(packageName) && !seen.has(packageName)
      )
    }
    fs.rmSync(workDir, { recursive: true })
  })

function createDownloader(workDir: string): (names: readonly string[]) => string[] {
  fs.mkdirSync(path.join(workDir, 'lists', 'partial'), { recursive: true })
  // Disable the system's apt hooks, which would clean the system's caches.
  const hooks = ['Pre-Invoke', 'Post-Invoke', 'Post-Invoke-Success'].map(hook => `#clear APT::Update::${hook};`)
  // apt takes seconds to index the package lists, so all downloads share the index, which apt replaces atomically.
  const caches = [`Dir::Cache "${workDir}";`, `Dir::Cache::pkgcache "${path.join(cache, 'apt-index.bin')}";`]
  fs.writeFileSync(path.join(workDir, 'apt.conf'), [...hooks, ...caches, ''].join('\n'))
  let lists: string[] = []
  const apt = (...args: string[]): string => run(workDir, 'apt-get', '-c', 'apt.conf', ...lists, ...args)
  return names => {
    try {
      apt('download', ...names)
    } catch {
      // The system's package lists may be outdated, or empty as in most containers, so we fetch a private copy.
      lists = ['-o', `Dir::State::Lists=${path.join(workDir, 'lists')}`]
      apt('update')
      apt('download', ...names)
    }
    return fs.readdirSync(workDir).filter(file => names.some(name => file.startsWith(`${name}_`)))
  }
}

function run(cwd: string, program: string, ...args: string[]): string {
  const { status, stdout, stderr, error } = spawnSync(program, args, { cwd, encoding: 'utf8', timeout: stepTimeoutMs })
  if (status !== 0) throw new Error(error?.message ?? stderr.trim().split('\n').at(-1))
  return stdout
}

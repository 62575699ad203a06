// Later: of the scripts in which a cluster plays, the modules that its opening does without. They come in a part of their own, and whoever calls one
// of them first has it loaded.
//
// Guarantee: it makes no difference to a run when that is, since the call waits for it. Nobody keeps a list: the build plays the opening and looks.

import { execFile } from 'node:child_process'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import type { Plugin } from 'esbuild'
import { behindDoors } from './doors.js'
import { type Divided, divide } from './idle-functions.js'
import type { Opening } from './opening.js'
import { asking, isFunction, type Module, Stubs } from './stubs.js'

/** The module that has all of them, each as `m` and its number. */
const all = 'later'

const player = fileURLToPath(new URL('opening.js', import.meta.url))
const outputMax = 1 << 20

export async function laterModules(): Promise<Plugin> {
  const { stdout } = await promisify(execFile)(process.execPath, [player], { maxBuffer: outputMax })
  const { loaded, called, idle } = JSON.parse(stdout) as Opening
  const modules = new Map<string, Module>()
  for (const path of loaded) modules.set(path, (await import(path)) as Module)
  const needed = new Set(called)
  const stubs = new Stubs(modules)
  const later = loaded.filter(path => !needed.has(path) && stubs.textOf(path, all) !== undefined)
  const divided = new Map<string, Divided>()
  for (const path of called) {
    const parts = divide(path, idle[path] ?? [], all, stubs.nameOf(path))
    if (parts !== undefined) divided.set(path, parts)
  }
  return {
    name: 'later',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /^later$/ }, () => ({ path: all, namespace: all }))
      onResolve({ filter: /^asking$/ }, ({ path }) => ({ path, namespace: 'asking' }))
      onLoad({ filter: /.*/, namespace: 'asking' }, () => ({ contents: asking }))
      onResolve({ filter: /^later:/ }, ({ path }) => ({ path: path.slice('later:'.length), namespace: 'itself' }))
      // They call each other at once. What is more than functions there is once only: in the stub.
      onResolve({ filter: /^\./, namespace: 'itself' }, ({ path, importer }) => {
        const target = join(dirname(importer), path)
        const isDirect = later.includes(target) && Object.values(modules.get(target) ?? {}).every(isFunction)
        return isDirect ? { path: target, namespace: 'itself' } : undefined
      })
      onLoad({ filter: /.*/, namespace: all }, () => ({
        contents: [...later, ...divided.keys()].map(path => `export * as ${stubs.nameOf(path)} from 'later:${path}'`).join('\n'),
        resolveDir: '/'
      }))
      onLoad({ filter: /.*/, namespace: 'itself' }, ({ path }) => ({
        contents: asNodeImports(behindDoors(path, divided.get(path)?.moved)),
        resolveDir: dirname(path)
      }))
      onLoad({ filter: /\/dist\/(lib|actors)\/.*\.js$/, namespace: 'file' }, ({ path }) => {
        const rest = divided.get(path)?.rest
        const contents = later.includes(path) ? stubs.textOf(path, all) : rest && behindDoors(path, rest)
        return contents === undefined ? undefined : { contents, resolveDir: dirname(path) }
      })
    }
  }
}

/** Outside of files esbuild does not know that a module is one of Node's, where the default of a CommonJS package is all that it exports. */
const asNodeImports = (text: string): string => text.replace(/^import (\w+) from '(?=[^.])/gm, "import * as $1 from '")

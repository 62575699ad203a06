// World: the scripts of the threads in which a cluster plays in a browser: `world.js`, and `sim.js`, which does that with the workloads and checkers of
// `kabuki sim`. What they share, and what they load later, are parts.
//
// They are scripts and no modules, since a script can load another one in the middle of a turn: a simulated cluster never waits for its own code.

import { writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { type BuildOptions, build, type Metafile, type Plugin } from 'esbuild'
import { doors } from './doors.js'
import { laterModules } from './later.js'

const root = fileURLToPath(new URL('../../', import.meta.url))

/** Of a cluster that is simulated; others are for real containers, real sockets and real etcds. */
const played = ['apiserver', 'controller', 'controller-manager', 'kubelet', 'scheduler', 'store']

/** What a simulated cluster never calls: programs of containers, how real ones are run, and forms in which only clients over HTTP write and read. */
const unplayed = new RegExp(
  [
    'images/(nginx|agnhost|web)/',
    'images/(agnhost|greetings|httpd|http-echo|nginx|perl|shells|whoami)\\.js',
    'kubelet/(actor-runtime|grpc-probe|http-probe|own-files)\\.js',
    'server/(request/protobuf|documents/openapi|verbs/(logs|proxy))\\.js'
  ]
    .map(path => `/lib/kubernetes/${path}`)
    .join('|')
)

export async function buildWorlds(outdir: string, common: BuildOptions): Promise<Metafile> {
  const { outputFiles, metafile } = await build({
    ...common,
    entryPoints: [
      { in: `${root}lib/simulation/web/world-worker.js`, out: 'world' },
      { in: `${root}lib/simulation/web/sim-worker.js`, out: 'sim' }
    ],
    outdir,
    splitting: true,
    metafile: true,
    write: false,
    chunkNames: 'part-[hash]',
    define: { 'import.meta.url': 'location.href' },
    plugins: [roster, stage, await laterModules(), doors]
  })
  const outputs = Object.entries(metafile.outputs).map(([path, { imports }]) => [basename(path), imports] as const)
  const partsOf = (kind: string, name?: string): string[] =>
    outputs
      .filter(([one]) => name === undefined || one === name)
      .flatMap(([, imports]) => imports.filter(one => one.kind === kind).map(({ path }) => basename(path)))
  for (const { path, text } of outputFiles ?? []) {
    const name = basename(path)
    const script = scriptOf(name, text)
    const first = partsOf('import-statement', name).map(part => `"${part}"`)
    const whole = name.startsWith('part-') ? script : `${loader}importScripts(${first})\n${script}\nneed("${name}")\n`
    writeFileSync(path, name === 'world.js' ? `${whole}${[...new Set(partsOf('dynamic-import'))].map(loadedSoon).join('\n')}` : whole)
  }
  return metafile
}

/** Before a part makes what it has, it is there as a function. A part that cannot be loaded ends the cluster: its actors would take it for a fault. */
const loader = `"use strict"
const parts = {}, made = {}
function load(name) {
  try { importScripts(name) } catch (error) {
    postMessage({ type: "failed", reason: "a part of it could not be loaded. Reload the page." })
    throw error
  }
}
function need(name) {
  if (!(name in parts)) load(name)
  return made[name] ??= parts[name]()
}
`

/** It is on its way at once, and made when the first picture is there: nobody is to wait for it, and later the server may be gone. */
const soonMs = 1000
const loadedSoon = (part: string): string =>
  `fetch("${part}").then(answer => answer.ok && answer.blob()).then(got => got && setTimeout(need, ${soonMs}, "${part}")).catch(() => {})`

/** Of a module as esbuild writes it: imports first, exports last. */
function scriptOf(name: string, text: string): string {
  const imports: string[] = []
  let rest = text.trim()
  for (let found = leading.exec(rest); found !== null; found = leading.exec(rest)) {
    const [whole, names, part] = found
    imports.push(names === undefined ? `need("${part}");` : `const{${names.replace(/ as /g, ':')}}=need("${part}");`)
    rest = rest.slice(whole.length)
  }
  const exported = /export\{([^{}]*)\};?$/.exec(rest)
  if (exported !== null) rest = rest.slice(0, exported.index)
  const given = (exported?.[1] ?? '').split(',').map(one => one.split(' as ').reverse().join(':'))
  const body = rest.replace(/\bimport\("\.\//g, 'need("')
  // A function in brackets is called soon: browsers then read it once instead of twice.
  return `parts["${name}"]=(()=>{"use strict";${imports.join('')}${body}\nreturn{${given.join(',')}}});`
}

const leading = /^import(?:\{([^}]*)\}from)?"\.\/(part-\w+\.js)";/

/** The roster loads actors by need, each from a file of its own; in a tab all of them come in one. */
const roster: Plugin = {
  name: 'roster',
  setup({ onLoad }) {
    onLoad({ filter: /\/actors\/roster\.js$/ }, () => ({ contents: rosterText(), resolveDir: join(root, 'actors') }))
  }
}

function rosterText(): string {
  const variable = (name: string): string => name.replace(/-(\w)/g, (_, letter: string) => letter.toUpperCase())
  return `
    import { supervisorOf } from './supervisor.js'
    ${played.map(name => `import { ${variable(name)} } from './${name}.js'`).join('\n')}
    const actors = { ${played.map(name => `'${name}': ${variable(name)}`).join(', ')} }
    export const find = name => actors[name] ?? { name, init: () => undefined, on: {} }
    export const loadAll = async () => {}
    actors.supervisor = supervisorOf(find)`
}

/** Of what is left out the data stays, such as the names of images. Whoever calls the rest hears so. */
const stage: Plugin = {
  name: 'stage',
  setup({ onLoad }) {
    onLoad({ filter: unplayed }, async ({ path }) => {
      const exports = Object.entries((await import(path)) as Record<string, unknown>)
      const text = (name: string, value: unknown): string =>
        typeof value === 'function'
          ? `export function ${name}() { throw new Error('${name} is left out of the page') }`
          : `export const ${name} = ${JSON.stringify(value)}`
      return { contents: exports.map(([name, value]) => text(name, value)).join('\n') }
    })
  }
}

// Writes one file that lists every third-party work in some bundles, with its license.

import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Metafile } from 'esbuild'
import { checkout } from '../paths.js'
import { clientPackage } from '../schemas/client-models.js'

const licenseFile = /^(licen[cs]e|copying|notice)/i
/** These packages have bundled their dependencies themselves, so esbuild does not see those. */
const prebundled = ['just-bash']
/** This package (build/stubs) takes the place of the dependencies that kabuki neither runs nor ships. */
const placeholder = 'kabuki-empty-stub'
/** The build extracts API descriptions and protocol definitions from these packages (build/schemas). */
const schemaSources = [`node_modules/${clientPackage}`, 'node_modules/etcd3']
const upstreamNotices = [
  'Kubernetes (Apache-2.0)\n\nCopyright The Kubernetes Authors.\nThe API schemas and their descriptions are derived from Kubernetes.',
  'etcd (Apache-2.0)\n\nCopyright The etcd Authors. Copyright 2014 CoreOS, Inc.\nThe definitions of the v3 protocol are derived from etcd.'
].map(notice => `${notice}\nThe Apache License 2.0 is at the start of this file.`)

/** Returns the folder of the package that contains a file, such as `node_modules/@grpc/grpc-js`. */
const packageOf = (input: string): string | undefined => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(input)?.[0]
const manifestOf = (folder: string) => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))

function findDependency(from: string, name: string): string {
  const folder = join(from, 'node_modules', name)
  if (existsSync(folder)) return folder
  if (dirname(from) === from) throw new Error(`build: ${name} is not installed`)
  return findDependency(dirname(from), name)
}

function withDependencies(folder: string): string[] {
  const reached = new Set([folder])
  for (const from of reached)
    for (const name of Object.keys(manifestOf(from).dependencies ?? {})) reached.add(findDependency(from, name))
  return [...reached].filter(found => manifestOf(found).name !== placeholder)
}

interface Notice {
  readonly work: string
  readonly text: string
}

function noticeOf(folder: string): Notice {
  const { name, version, license, author } = manifestOf(folder)
  const files = readdirSync(folder).filter(entry => licenseFile.test(entry))
  if (license === undefined && files.length === 0) throw new Error(`build: ${folder} names no license`)
  const text = files.map(entry => readFileSync(join(folder, entry), 'utf8').trim()).join('\n\n')
  return {
    work: `${name} ${version} (${license})`,
    text: text || `Copyright ${author?.name ?? author ?? 'its authors'}. The package has no license file.`
  }
}

/** Works whose licenses differ only in white space share one copy. */
function formatNotices(folders: readonly string[]): string[] {
  const groups = Map.groupBy(folders.map(noticeOf), ({ text }) => text.replace(/\s+/g, ' '))
  const worksOf = (notices: readonly Notice[]): string =>
    [...new Set(notices.map(({ work }) => work))].sort().join('\n')
  return [...groups.values()].map(notices => `${worksOf(notices)}\n\n${notices[0]?.text}`).sort()
}

/** Throws if a package declares no license, because it must not be redistributed then. */
export function writeLicenses(metafiles: readonly Metafile[], file: string): void {
  const bundled = metafiles.flatMap(({ inputs }) => Object.keys(inputs)).flatMap(input => packageOf(input) ?? [])
  const folders = [...new Set([...bundled, ...schemaSources])]
    .map(folder => join(checkout, folder))
    .flatMap(folder => (prebundled.includes(manifestOf(folder).name) ? withDependencies(folder) : folder))
  const notices = [...formatNotices([checkout]), ...upstreamNotices, ...formatNotices(folders)]
  writeFileSync(file, `${notices.join(`\n\n${'-'.repeat(80)}\n\n`)}\n`)
}

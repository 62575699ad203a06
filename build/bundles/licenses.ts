// Writes one file that lists every third-party package in the bundles, with its license.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Metafile } from 'esbuild'

const licenseFile = /^(licen[cs]e|copying|notice)/i

/** Returns the folder of the package that contains a file, such as `node_modules/@grpc/grpc-js`. */
const packageOf = (input: string): string | undefined => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(input)?.[0]

/** Throws if a package declares no license, because it must not be redistributed then. */
export function writeLicenses(metafiles: readonly Metafile[], root: string, file: string): void {
  const inputs = metafiles.flatMap(({ inputs }) => Object.keys(inputs))
  const folders = [...new Set(inputs.map(packageOf))].filter(folder => folder !== undefined).sort()
  const texts = folders.map(folder => {
    const { name, version, license } = JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'))
    const files = readdirSync(join(root, folder)).filter(entry => licenseFile.test(entry))
    if (license === undefined && files.length === 0) throw new Error(`build: ${folder} names no license`)
    const text = files.map(entry => readFileSync(join(root, folder, entry), 'utf8').trim()).join('\n\n')
    return `${name} ${version} (${license})\n\n${text}`.trim()
  })
  writeFileSync(file, `${texts.join(`\n\n${'-'.repeat(80)}\n\n`)}\n`)
}

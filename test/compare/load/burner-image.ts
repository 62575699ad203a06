// Compiles `burner.c`, and packs it as the only file of an image that `ctr images import` reads. Nothing is downloaded.

import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { burnerImage } from './manifests.js'

const source = fileURLToPath(new URL('../../../../test/compare/load/burner.c', import.meta.url))

/** Builds the image in a folder, and returns the path of its archive. */
export function buildBurnerImage(folder: string): string {
  const run = (program: string, ...args: string[]) => execFileSync(program, args, { cwd: folder })
  run('gcc', '-std=c23', '-O2', '-Wall', '-Wextra', '-static', '-s', '-o', 'burner', source)
  run('tar', '-cf', 'layer.tar', 'burner')
  const config = {
    os: 'linux',
    architecture: process.arch === 'x64' ? 'amd64' : process.arch,
    config: { Entrypoint: ['/burner'] },
    rootfs: { type: 'layers', diff_ids: [`sha256:${hash('sha256', readFileSync(join(folder, 'layer.tar')))}`] }
  }
  const manifest = [{ Config: 'config.json', RepoTags: [burnerImage], Layers: ['layer.tar'] }]
  writeFileSync(join(folder, 'config.json'), JSON.stringify(config))
  writeFileSync(join(folder, 'manifest.json'), JSON.stringify(manifest))
  run('tar', '-cf', 'image.tar', 'manifest.json', 'config.json', 'layer.tar')
  return join(folder, 'image.tar')
}

// Generates an image's /etc/os-release file. The version is derived from the image tag.

import { getOwn } from '../../runtime/std/index.js'
import type { ShellFiles } from '../shell/index.js'

type Distribution = 'alpine' | 'debian' | 'ubuntu'

const codeNames: Readonly<Record<string, string>> = {
  bullseye: '11',
  bookworm: '12',
  trixie: '13',
  focal: '20.04',
  jammy: '22.04',
  noble: '24.04'
}
const newest: Readonly<Record<Distribution, string>> = { alpine: '3.22.0', debian: '13', ubuntu: '24.04' }
const names: Readonly<Record<Distribution, string>> = {
  alpine: 'Alpine Linux',
  debian: 'Debian GNU/Linux',
  ubuntu: 'Ubuntu'
}

export function osRelease(id: Distribution, image: string): ShellFiles {
  const tag = /:([^/@]+)(@|$)/.exec(image)?.[1] ?? ''
  const [code = ''] = tag.split('-')
  const version = getOwn(codeNames, code) ?? (/^\d[\d.]*/.exec(tag)?.[0] || newest[id])
  const lines = { PRETTY_NAME: `${names[id]} ${version}`, NAME: names[id], VERSION_ID: version, ID: id }
  const text = Object.entries(lines).map(
    ([name, value]) => `${name}=${/\s/.test(value) || name !== 'ID' ? JSON.stringify(value) : value}\n`
  )
  return { '/etc/os-release': text.join('') }
}

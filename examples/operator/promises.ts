// The operator's invariants. Each is a function of the cluster's state at one moment, and returns an error message or
// nothing.

import type { Moment, Promised } from 'kabuki'
import { previewLabel } from './operator.ts'

const previewsOf = (now: Moment) =>
  now.list('example.com/v1', 'Preview').filter(({ metadata }) => metadata.deletionTimestamp === undefined)
const podsOf = (now: Moment) => now.list('v1', 'Pod').filter(({ metadata }) => metadata.deletionTimestamp === undefined)
const directoryOf = (now: Moment): Record<string, string> =>
  now.find({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'directory' } })?.data ?? {}

const twice: Promised = now => {
  const names = podsOf(now).map(({ metadata }) => metadata.labels?.[previewLabel])
  const name = names.find((name, at) => name !== undefined && names.indexOf(name) !== at)
  return name && `${name} has ${names.filter(other => other === name).length} pods`
}

/** This check keeps state. That works because it is called for every moment, in order. */
const forgotten = (): Promised => {
  const listed = new Set<string>()
  return now => {
    const directory = directoryOf(now)
    const lost = previewsOf(now).find(
      ({ metadata: { name = '' } }) => listed.has(name) && directory[name] === undefined
    )
    for (const name of Object.keys(directory)) listed.add(name)
    return lost && `${lost.metadata.name} is no longer in the directory: ${Object.keys(directory)}`
  }
}

const unlike: Promised = now => {
  const wanted = previewsOf(now).map(({ metadata, spec }) => `${metadata.name}=${spec.repository}:${spec.tag}`)
  const listed = Object.entries(directoryOf(now)).map(([name, image]) => `${name}=${image}`)
  return sameText(wanted, listed, 'in the directory')
}

const running: Promised = now => {
  const wanted = previewsOf(now).map(({ metadata }) => `${metadata.name}`)
  return sameText(
    wanted,
    podsOf(now).map(({ metadata }) => `${metadata.labels?.[previewLabel]}`),
    'running'
  )
}

function sameText(wanted: string[], found: string[], where: string): string | undefined {
  const [asked, there] = [wanted, found].map(names => names.sort().join(' ') || 'nothing')
  return asked === there ? undefined : `asked for: ${asked}\n${where}: ${there}`
}

export const promises = () => ({
  always: { 'a preview never runs twice': twice, 'who is in the directory stays there': forgotten() },
  eventually: {
    'what runs is what was asked for': running,
    'the directory tells of every preview, and of no other': unlike
  }
})

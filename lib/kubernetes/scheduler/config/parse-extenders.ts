// Parses the `extenders` of a KubeSchedulerConfiguration.

import type { TlsTrust } from '../../../io/sockets/index.js'
import { tryAtob } from '../../../runtime/std/index.js'
import type { ConfigReader } from '../../object/index.js'
import { qualifiedNameErrors } from '../../object/index.js'

export interface ExtenderSettings {
  readonly url: string
  /** The URL suffix of each call. An empty suffix means that the extender does not support the call. */
  readonly verbs: Readonly<Record<'filter' | 'prioritize' | 'preempt' | 'bind', string>>
  readonly weight: number
  readonly timeoutMs: number
  /** Whether the extender caches nodes, so that it only needs their names. */
  readonly isNodeCacheCapable: boolean
  readonly isIgnorable: boolean
  /** The extender is called only for pods that request one of these resources. If empty, it is called for all pods. */
  readonly managed: ReadonlySet<string>
  readonly trust: Partial<TlsTrust>
}

const timeoutDefaultMs = 5_000
export const extenderUrlPattern = /^(https?):\/\/(\[[^\]]+\]|[^:/?#]+)(?::(\d{1,5}))?([^?#]*)$/i

/**
 * Returns the extenders, with the ignorable ones last. `ignored` lists the resources that extenders account for instead
 * of the scheduler.
 */
export function extendersOf(fields: ConfigReader): {
  readonly extenders: readonly ExtenderSettings[]
  readonly ignored: readonly string[]
} {
  const names = new Set<string>()
  const ignored: string[] = []
  const extenders = fields.maps('extenders').map(extender => extenderOf(extender, names, ignored))
  if (extenders.filter(({ verbs }) => verbs.bind !== '').length > 1)
    fields.fault('extenders', 'only one extender can implement bind')
  return {
    extenders: [
      ...extenders.filter(extender => !extender.isIgnorable),
      ...extenders.filter(extender => extender.isIgnorable)
    ],
    ignored
  }
}

function extenderOf(fields: ConfigReader, names: Set<string>, ignored: string[]): ExtenderSettings {
  const url = fields.text('urlPrefix')
  if (!extenderUrlPattern.test(url)) fields.fault('urlPrefix', 'must be a URL, such as http://127.0.0.1:8888/scheduler')
  const verbs = {
    filter: fields.text('filterVerb'),
    prioritize: fields.text('prioritizeVerb'),
    preempt: fields.text('preemptVerb'),
    bind: fields.text('bindVerb')
  }
  const weight = fields.whole('weight', 0, { min: 0 })
  if (verbs.prioritize !== '' && weight === 0) fields.fault('weight', 'must have a positive weight applied to it')
  const managed = fields.maps('managedResources').map(resource => {
    const name = resource.text('name')
    if (!name.includes('/') || qualifiedNameErrors(name).length > 0 || /(^|\.)kubernetes\.io\//.test(name)) {
      resource.fault('name', 'is an invalid extended resource name')
    } else if (names.has(name)) resource.fault('name', 'duplicate extender managed resource name')
    names.add(name)
    if (resource.flag('ignoredByScheduler', false)) ignored.push(name)
    resource.end()
    return name
  })
  const settings = {
    url,
    verbs,
    weight,
    timeoutMs: fields.duration('httpTimeout') || timeoutDefaultMs,
    isNodeCacheCapable: fields.flag('nodeCacheCapable', false),
    isIgnorable: fields.flag('ignorable', false),
    managed: new Set(managed),
    trust: trustOf(fields.map('tlsConfig'), fields.flag('enableHTTPS', false))
  }
  fields.end()
  return settings
}

function trustOf(fields: ConfigReader, isHttps: boolean): ExtenderSettings['trust'] {
  const isInsecure = fields.flag('insecure', false)
  const serverName = fields.text('serverName')
  const [caPem, certPem, keyPem] = ['caData', 'certData', 'keyData'].map(name => pemOf(fields, name)) as [
    string,
    string,
    string
  ]
  for (const name of ['caFile', 'certFile', 'keyFile']) {
    if (fields.text(name) !== '')
      fields.fault(name, `is read only by the kabuki command: put it into ${name.replace('File', 'Data')}`)
  }
  if (isInsecure && caPem !== '') fields.fault('insecure', 'cannot be combined with a CA')
  fields.end()
  const skipsVerification = isInsecure || (isHttps && caPem === '')
  return {
    ...(!skipsVerification && { caPem }),
    ...(serverName !== '' && { serverName }),
    ...(certPem !== '' && { client: { certPem, keyPem } })
  }
}

function pemOf(fields: ConfigReader, name: string): string {
  const pem = tryAtob(fields.text(name))
  if (pem === undefined) fields.fault(name, 'must be PEM in base64')
  return pem ?? ''
}

// Rules: what a kind fills in, refuses and warns of, in which words. Each text of test/kubernetes/kinds/rules has an object that is right
// and changes of it, with what upstream says of them. `KABUKI_RECORD=1` writes what is said now: read the difference.
//
//     base {…}             the object; null takes a field away
//     spec {…}             a new object, this changed of the base
//     update spec {…}      an update of the base by it
//     defaults spec {…}    what is filled in of the change, beyond what is filled in of the base
//     row status {…}       the cells of `kubectl get -o wide`, a minute after the base was made
//     gates [A, B]         these are open too, for the rest of the text
//     version 1.36         the rest of the text is of this version, with its default gates
//
// `{label}` and others stand for upstream's long rules of names.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { parse } from 'yaml'
import {
  defaultGates,
  defaultVersion,
  type GateName,
  gatesOf,
  type KubernetesVersion,
  parseVersion,
  versionOf
} from '../../../lib/kubernetes/gates/index.js'
import {
  beforeCreate,
  beforeStatusUpdate,
  beforeUpdate,
  dropGatedFields,
  type Kind,
  kindsWith,
  warningsOf
} from '../../../lib/kubernetes/kinds/index.js'
import {
  type ApiObject,
  cloneJson,
  configKeyFaults,
  dns1035LabelFaults,
  dns1123LabelFaults,
  dns1123SubdomainFaults,
  field,
  labelValueFaults,
  qualifiedNameFaults,
  searchDomainFaults
} from '../../../lib/kubernetes/object/index.js'
import { seededRandom } from '../../../lib/runtime/std/index.js'
import { modelsOf } from './drawn.js'

const directory = 'test/kubernetes/kinds/rules'
const records = process.env.KABUKI_RECORD === '1'

const rules = {
  label: dns1123LabelFaults('A'),
  service: dns1035LabelFaults('A'),
  subdomain: dns1123SubdomainFaults('A'),
  domain: searchDomainFaults('A'),
  value: labelValueFaults('a b'),
  key: configKeyFaults('a b'),
  name: qualifiedNameFaults('a b').map(fault => fault.replace('name part ', ''))
}

let gates = defaultGates
let models = modelsOf(defaultVersion)
let served = kindsWith(gates)
let schemas = { get: (name: string) => models[name] }

function use(kubernetesVersion: KubernetesVersion, opened: readonly GateName[] = []): void {
  if (kubernetesVersion !== versionOf(gates)) {
    models = modelsOf(kubernetesVersion)
    schemas = { ...schemas } // What is derived from schemas is cached by their identity.
  }
  gates = new Set([...gatesOf({ kubernetesVersion }), ...opened])
  served = kindsWith(gates)
}

const kindOf = (apiVersion: string, name: string): Kind | undefined =>
  served.find(({ group, version, kind }) => kind === name && (group === '' ? version : `${group}/${version}`) === apiVersion)

const creation = { namespace: 'ns', nowMs: 0, uid: 'u', random: seededRandom(1) }

function created(object: ApiObject): string[] {
  const kind = kindOf(object.apiVersion, object.kind)
  if (kind === undefined) throw new Error(`no kind ${object.apiVersion} ${object.kind}`)
  kind.defaults(object)
  dropGatedFields(schemas, gates, kind, object)
  const sent = kind.sentWarnings?.(object) ?? []
  const faults = beforeCreate(kind, object, creation).map(field.fieldErrorText)
  return faults.length > 0 ? faults : [...sent, ...warningsOf(kind, object, undefined)].map(text => `warning: ${text}`)
}

function updated(object: ApiObject, old: ApiObject, ofStatus: boolean): string[] {
  const kind = kindOf(object.apiVersion, object.kind)
  if (kind === undefined) throw new Error(`no kind ${object.apiVersion} ${object.kind}`)
  kind.defaults(object)
  dropGatedFields(schemas, gates, kind, object, old)
  const faults = (ofStatus ? beforeStatusUpdate(kind, object, old, 0) : beforeUpdate(kind, object, old)).map(field.fieldErrorText)
  const warnings = (): readonly string[] => (ofStatus ? (kind.statusWarnings?.(object) ?? []) : warningsOf(kind, object, old))
  return faults.length > 0 ? faults : warnings().map(text => `warning: ${text}`)
}

/** Sets what `change` says at that place: `spec.containers[0] {image: x}`. */
function changed(base: ApiObject, place: string, change: object): ApiObject {
  const object = cloneJson(base)
  let part = object as unknown as Record<string, unknown>
  for (const step of place.split(/[.[\]]+/).filter(text => text !== '' && text !== 'object')) {
    part[step] ??= {}
    part = part[step] as Record<string, unknown>
  }
  for (const [name, value] of Object.entries(change)) {
    if (value === null) delete part[name]
    else part[name] = value
  }
  return object
}

/** Every value of an object with its place: `spec.ports[0].protocol: "TCP"`. */
function valuesOf(value: unknown, place = ''): string[] {
  if (typeof value !== 'object' || value === null || Object.keys(value).length === 0) return [`${place}: ${JSON.stringify(value)}`]
  if (Array.isArray(value)) return value.flatMap((one, index) => valuesOf(one, `${place}[${index}]`))
  return Object.entries(value).flatMap(([name, one]) => valuesOf(one, place === '' ? name : `${place}.${name}`))
}

function filledIn(object: ApiObject): string[] {
  const given = valuesOf(object)
  kindOf(object.apiVersion, object.kind)?.defaults(object)
  return valuesOf(object).filter(one => !given.includes(one))
}

const rowOf = (object: ApiObject): string => kindOf(object.apiVersion, object.kind)?.cells(object, 60_000).join(' | ') ?? ''

/** What is said of each change, in the form of the text. */
function run(text: string): string {
  let base = {} as ApiObject
  let stored = base
  return text.replace(/^(?!#)(.+)\n----\n((?:.+\n)*)/gm, (_all, line: string) => {
    const [, verb = '', place = '', yaml = ''] = /^(?:(update|status|defaults|row) )?(\S+) (.+)$/.exec(line) ?? []
    const change = parse(yaml) as object
    let said: string[]
    if (place === 'gates' || place === 'version') {
      if (place === 'version') use(parseVersion(yaml))
      else use(versionOf(gates), change as readonly GateName[])
      said = []
    } else if (place === 'base') {
      base = change as ApiObject
      stored = cloneJson(base)
      said = created(stored)
      stored.metadata.resourceVersion = '1'
    } else if (verb === 'defaults') {
      const usual = filledIn(cloneJson(base))
      said = filledIn(changed(base, place, change)).filter(one => place === 'object' || !usual.includes(one))
    } else if (verb === 'row') said = [rowOf(changed(stored, place, change))]
    else if (verb === '') said = created(changed(base, place, change))
    else said = updated(changed(stored, place, change), cloneJson(stored), verb === 'status')
    const lines = said.map(one => {
      let short = one
      for (const [name, [rule = '']] of Object.entries(rules)) short = short.replaceAll(rule, `{${name}}`)
      return `${short.replaceAll('\n', '\\n')}\n`
    })
    return `${line}\n----\n${lines.join('')}`
  })
}

for (const name of readdirSync(directory)) {
  t.test(name, async t => {
    const path = join(directory, name)
    const text = readFileSync(path, 'utf8')
    use(defaultVersion)
    const result = run(text)
    if (records) writeFileSync(path, result)
    const expected = text.split(/\n\n+/)
    for (const [index, found] of result.split(/\n\n+/).entries()) t.equal(found, expected[index])
  })
}

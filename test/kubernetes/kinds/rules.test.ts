// Golden tests for the defaults, validation errors and warnings of each kind. Each file in test/kubernetes/kinds/rules
// has a valid base object and variations of it, with upstream's messages for each. `KABUKI_RECORD=1` rewrites the files
// with the current results, so review the diff afterwards.
//
// The files use these commands:
// - `base {…}` sets the base object. In later changes, null removes a field.
// - `spec {…}` creates the base object with this change.
// - `update spec {…}` updates the base object with this change.
// - `defaults spec {…}` lists the defaults that the change gets beyond those of the base object.
// - `row status {…}` prints the cells of `kubectl get -o wide`, one minute after creation.
// - `gates [A, B]` also enables these gates for the rest of the file.
// - `version 1.36` uses this version and its default gates for the rest of the file.
//
// Placeholders such as `{label}` abbreviate upstream's long messages about names.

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
    schemas = { ...schemas } // A new object is needed, because data derived from the schemas is cached by object identity.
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

/** Returns a copy of the object with `change` applied at a path, as in `spec.containers[0] {image: x}`. */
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

/** Lists every leaf value of an object with its path, such as `spec.ports[0].protocol: "TCP"`. */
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

/** Runs each command of a rules file, and returns the file's text with the actual results. */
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

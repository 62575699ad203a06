// Golden tests for the defaults, validation errors and warnings of each kind. Each file in
// test/unit/kubernetes/kinds/rules has a valid base object and variations of it, with upstream's messages for each.
// `KABUKI_RECORD=1` rewrites the files with the current results, so review the diff afterwards.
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
} from '../../../../lib/kubernetes/feature-gates/index.js'
import {
  beforeCreate,
  beforeStatusUpdate,
  beforeUpdate,
  dropGatedFields,
  type Kind,
  kindsForGates,
  warningsOf
} from '../../../../lib/kubernetes/kinds/index.js'
import {
  type ApiObject,
  cloneJson,
  configKeyErrors,
  dns1035LabelErrors,
  dns1123LabelErrors,
  dns1123SubdomainErrors,
  field,
  labelValueErrors,
  qualifiedNameErrors,
  searchDomainErrors
} from '../../../../lib/kubernetes/object/index.js'
import { seededRandom } from '../../../../lib/runtime/std/index.js'
import { modelsOf } from './random-objects.js'

const directory = 'test/unit/kubernetes/kinds/rules'
const isRecording = process.env.KABUKI_RECORD === '1'

const rules = {
  label: dns1123LabelErrors('A'),
  service: dns1035LabelErrors('A'),
  subdomain: dns1123SubdomainErrors('A'),
  domain: searchDomainErrors('A'),
  value: labelValueErrors('a b'),
  key: configKeyErrors('a b'),
  name: qualifiedNameErrors('a b').map(error => error.replace('name part ', ''))
}

let gates = defaultGates
let models = modelsOf(defaultVersion)
let served = kindsForGates(gates)
let schemas = { get: (name: string) => models[name] }

function useVersion(kubernetesVersion: KubernetesVersion, enabled: readonly GateName[] = []): void {
  if (kubernetesVersion !== versionOf(gates)) {
    models = modelsOf(kubernetesVersion)
    // A new object is needed, because data derived from the schemas is cached by object identity.
    schemas = { ...schemas }
  }
  gates = new Set([...gatesOf({ kubernetesVersion }), ...enabled])
  served = kindsForGates(gates)
}

const kindOf = (apiVersion: string, name: string): Kind | undefined =>
  served.find(
    ({ group, version, kind }) => kind === name && (group === '' ? version : `${group}/${version}`) === apiVersion
  )

const creation = { namespace: 'ns', nowMs: 0, uid: 'u', random: seededRandom(1) }

function tryCreate(object: ApiObject): string[] {
  const kind = kindOf(object.apiVersion, object.kind)
  if (kind === undefined) throw new Error(`no kind ${object.apiVersion} ${object.kind}`)
  kind.defaults(object)
  dropGatedFields(schemas, gates, kind, object)
  const sent = kind.warningsBeforeCreate?.(object) ?? []
  const errors = beforeCreate(kind, object, creation).map(field.fieldErrorText)
  return errors.length > 0 ? errors : [...sent, ...warningsOf(kind, object, undefined)].map(text => `warning: ${text}`)
}

function tryUpdate(object: ApiObject, old: ApiObject, isStatusUpdate: boolean): string[] {
  const kind = kindOf(object.apiVersion, object.kind)
  if (kind === undefined) throw new Error(`no kind ${object.apiVersion} ${object.kind}`)
  kind.defaults(object)
  dropGatedFields(schemas, gates, kind, object, old)
  const errors = (isStatusUpdate ? beforeStatusUpdate(kind, object, old, 0) : beforeUpdate(kind, object, old)).map(
    field.fieldErrorText
  )
  const warnings = (): readonly string[] =>
    isStatusUpdate ? (kind.statusWarnings?.(object) ?? []) : warningsOf(kind, object, old)
  return errors.length > 0 ? errors : warnings().map(text => `warning: ${text}`)
}

/** Returns a copy of the object with `change` applied at a path, as in `spec.containers[0] {image: x}`. */
function withChange(base: ApiObject, fieldPath: string, change: object): ApiObject {
  const object = cloneJson(base)
  let target = object as unknown as Record<string, unknown>
  for (const step of fieldPath.split(/[.[\]]+/).filter(text => text !== '' && text !== 'object')) {
    target[step] ??= {}
    target = target[step] as Record<string, unknown>
  }
  for (const [name, value] of Object.entries(change)) {
    if (value === null) delete target[name]
    else target[name] = value
  }
  return object
}

/** Lists every leaf value of an object with its path, such as `spec.ports[0].protocol: "TCP"`. */
function valuesOf(value: unknown, fieldPath = ''): string[] {
  if (typeof value !== 'object' || value === null || Object.keys(value).length === 0)
    return [`${fieldPath}: ${JSON.stringify(value)}`]
  if (Array.isArray(value)) return value.flatMap((item, index) => valuesOf(item, `${fieldPath}[${index}]`))
  return Object.entries(value).flatMap(([name, item]) =>
    valuesOf(item, fieldPath === '' ? name : `${fieldPath}.${name}`)
  )
}

function defaultedValues(object: ApiObject): string[] {
  const original = valuesOf(object)
  kindOf(object.apiVersion, object.kind)?.defaults(object)
  return valuesOf(object).filter(item => !original.includes(item))
}

const rowOf = (object: ApiObject): string =>
  kindOf(object.apiVersion, object.kind)?.cells(object, 60_000).join(' | ') ?? ''

/** Runs each command of a rules file, and returns the file's text with the actual results. */
function run(text: string): string {
  let base = {} as ApiObject
  let stored = base
  return text.replace(/^(?!#)(.+)\n----\n((?:.+\n)*)/gm, (_all, line: string) => {
    const [, verb = '', fieldPath = '', yaml = ''] = /^(?:(update|status|defaults|row) )?(\S+) (.+)$/.exec(line) ?? []
    const change = parse(yaml) as object
    let output: string[]
    if (fieldPath === 'gates' || fieldPath === 'version') {
      if (fieldPath === 'version') useVersion(parseVersion(yaml))
      else useVersion(versionOf(gates), change as readonly GateName[])
      output = []
    } else if (fieldPath === 'base') {
      base = change as ApiObject
      stored = cloneJson(base)
      output = tryCreate(stored)
      stored.metadata.resourceVersion = '1'
    } else if (verb === 'defaults') {
      const baseDefaults = defaultedValues(cloneJson(base))
      output = defaultedValues(withChange(base, fieldPath, change)).filter(
        item => fieldPath === 'object' || !baseDefaults.includes(item)
      )
    } else if (verb === 'row') output = [rowOf(withChange(stored, fieldPath, change))]
    else if (verb === '') output = tryCreate(withChange(base, fieldPath, change))
    else output = tryUpdate(withChange(stored, fieldPath, change), cloneJson(stored), verb === 'status')
    const lines = output.map(item => {
      let short = item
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
    useVersion(defaultVersion)
    const result = run(text)
    if (isRecording) writeFileSync(path, result)
    const expected = text.split(/\n\n+/)
    for (const [index, found] of result.split(/\n\n+/).entries()) t.equal(found, expected[index])
  })
}

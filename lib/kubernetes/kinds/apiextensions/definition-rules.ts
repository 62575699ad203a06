// Validates a CustomResourceDefinition, with upstream's error messages (apiextensions-apiserver,
// pkg/apis/apiextensions/validation).
//
// Upstream's internal type moves a setting that is identical in all versions to the top of the spec. Errors in such a
// setting therefore have paths like `spec.validation` and `spec.subresources`.

import { definitionFaults as ruleFaults } from '../../cel/index.js'
import type { Gates } from '../../gates/index.js'
import { deepEqual, dns1035LabelFaults, dns1123SubdomainFaults, type FieldError, field } from '../../object/index.js'
import { checkClient, checkReviewVersions } from '../admissionregistration/webhooks.js'
import { Faults } from '../faults.js'
import { checkImmutable } from '../validation.js'
import { approvalFaults } from './approval.js'
import { defaultFaults } from './default-rules.js'
import {
  type CustomResourceDefinition,
  type DefinitionColumn,
  type DefinitionNames,
  type DefinitionScale,
  type DefinitionSpec,
  type DefinitionVersion,
  hasInvalidBundle,
  isEstablished
} from './definition.js'
import { type JsonSchema, someSchema } from './json-schema.js'
import { kindFaults } from './objects/part-validation.js'
import { schemaFaults } from './schema-rules.js'
import { isPlain, settleSchema } from './schema-shape.js'
import { structuralFaults } from './structural-rules.js'

const selectableFieldsMax = 8
const warningCharactersMax = 256

export function definitionFaults(definition: CustomResourceDefinition, gates?: Gates): readonly FieldError[] {
  const { spec, status } = definition
  const faults = new Faults('spec', gates)
  checkGroup(faults, spec)
  faults.oneOf('scope', spec.scope, ['Cluster', 'Namespaced'])
  if (spec.preserveUnknownFields === true) {
    const detail = 'cannot set to true, set x-kubernetes-preserve-unknown-fields to true in spec.versions[*].schema instead'
    faults.invalid('preserveUnknownFields', true, detail)
  }
  checkVersions(faults, spec)
  for (const name of ['plural', 'singular', 'kind', 'listKind'] as const) faults.needs(`names.${name}`, spec.names?.[name])
  checkNames(faults, 'names', spec.names ?? {})
  checkConversion(faults, spec)
  const ofStatus = new Faults('status')
  checkNames(ofStatus, 'acceptedNames', status?.acceptedNames ?? {})
  checkStoredVersions(ofStatus, status?.storedVersions ?? [], spec.versions ?? [])
  return [...faults.errors, ...ofStatus.errors, ...approvalFaults(definition)]
}

export function definitionUpdateFaults({ spec }: CustomResourceDefinition, old: CustomResourceDefinition): readonly FieldError[] {
  const faults = new Faults('spec')
  if (isEstablished(old)) {
    checkImmutable(faults, 'scope', spec.scope, old.spec.scope)
    checkImmutable(faults, 'names.kind', spec.names?.kind, old.spec.names?.kind)
    // A CA bundle that was already invalid may stay invalid, because tools inject the real one later.
    if (hasInvalidBundle(spec) && !hasInvalidBundle(old.spec)) {
      faults.invalid(
        'conversion.webhookClientConfig.caBundle',
        spec.conversion?.webhook?.clientConfig?.caBundle,
        'unable to load root certificates: unable to parse bytes as PEM block'
      )
    }
  }
  checkImmutable(faults, 'group', spec.group, old.spec.group)
  checkImmutable(faults, 'names.plural', spec.names?.plural, old.spec.names?.plural)
  return faults.errors
}

export function definitionStatusFaults({ status }: CustomResourceDefinition): readonly FieldError[] {
  const faults = new Faults('status')
  checkNames(faults, 'acceptedNames', status?.acceptedNames ?? {})
  return faults.errors
}

function checkGroup(faults: Faults, { group = '' }: DefinitionSpec): void {
  const wrong = dns1123SubdomainFaults(group)
  if (group === '') faults.required('group')
  else if (wrong.length > 0) faults.invalid('group', group, wrong.join(','))
  else if (!group.includes('.')) faults.invalid('group', group, 'should be a domain with at least one dot')
}

/** Returns the selected setting if it is identical in all versions, and otherwise undefined. */
function common<T>(versions: readonly DefinitionVersion[], part: (version: DefinitionVersion) => T | undefined): T | undefined {
  const [first, ...others] = versions.map(part)
  return others.every(one => deepEqual(one, first)) ? first : undefined
}

function checkVersions(faults: Faults, spec: DefinitionSpec): void {
  const { versions = [] } = spec
  const schema = common(versions, version => version.schema)
  const subresources = common(versions, version => version.subresources)
  const columns = common(versions, version => version.additionalPrinterColumns)
  const fields = common(versions, version => version.selectableFields)
  const hasStatus = versions.some(version => version.subresources?.status !== undefined)
  for (const [index, version] of versions.entries()) {
    faults.enter('versions')
    faults.enter(index)
    if (version.schema?.openAPIV3Schema === undefined) faults.required('schema.openAPIV3Schema')
    checkVersion(faults, version)
    if (schema === undefined) checkSchema(faults, 'schema', version.schema, version.subresources?.status !== undefined)
    if (subresources === undefined) checkScale(faults, version.subresources?.scale)
    if (columns === undefined) faults.each('additionalPrinterColumns', version.additionalPrinterColumns, checkColumn)
    if (fields === undefined) checkSelectable(faults, version)
    faults.leave()
    faults.leave()
  }
  const names = versions.map(({ name }) => name)
  const shown = (): unknown => spec.versions?.map(version => shownVersion(version, { schema, subresources, columns, fields })) ?? null
  if (new Set(names).size < names.length) faults.invalid('versions', shown(), 'must contain unique version names')
  if (versions.filter(({ storage }) => storage === true).length !== 1) {
    faults.invalid('versions', shown(), 'must have exactly one version marked as storage version')
  }
  if (schema !== undefined) checkSchema(faults, 'validation', schema, hasStatus)
  if (subresources !== undefined) checkScale(faults, subresources.scale)
  if (columns !== undefined) faults.each('additionalPrinterColumns', columns, checkColumn)
  if (fields !== undefined) checkSelectable(faults, versions[0] as DefinitionVersion)
}

/** Returns upstream's internal form of a version, which appears in error messages. It omits the settings that all versions share. */
const shownVersion = (version: DefinitionVersion, shared: Record<'schema' | 'subresources' | 'columns' | 'fields', unknown>): object => ({
  Name: version.name,
  Served: version.served ?? false,
  Storage: version.storage ?? false,
  Deprecated: version.deprecated ?? false,
  DeprecationWarning: version.deprecationWarning ?? null,
  Schema: shared.schema === undefined ? (version.schema ?? null) : null,
  Subresources: shared.subresources === undefined ? (version.subresources ?? null) : null,
  AdditionalPrinterColumns: shared.columns === undefined ? (version.additionalPrinterColumns ?? null) : null,
  SelectableFields: shared.fields === undefined ? (version.selectableFields ?? null) : null
})

function checkVersion(faults: Faults, { name, deprecated, deprecationWarning: warning }: DefinitionVersion): void {
  const wrong = dns1035LabelFaults(name ?? '')
  if (wrong.length > 0) faults.invalid('name', name, wrong.join(','))
  if (warning === undefined) return
  const refuse = (why: string): void => faults.invalid('deprecationWarning', warning, why)
  if (deprecated !== true) return refuse('can only be set for deprecated versions')
  if (warning.length > warningCharactersMax) refuse(`must be <= ${warningCharactersMax} characters long`)
  if (warning === '') refuse('must not be an empty string')
  const strange = [...warning].findIndex(character => /[^\P{C}]|[^\P{Z} ]/u.test(character))
  if (strange >= 0) refuse(`must only contain printable UTF-8 characters; non-printable character found at index ${strange}`)
}

/**
 * The keywords that are allowed at the root of the schema if the status subresource is enabled (upstream's
 * `allowedFieldsAtRootSchema`).
 */
const besideStatus =
  'description type format title maximum exclusiveMaximum minimum exclusiveMinimum maxLength minLength pattern maxItems minItems uniqueItems multipleOf required items properties externalDocs example x-kubernetes-preserve-unknown-fields x-kubernetes-validations'.split(
    ' '
  )
const besideStatusText =
  'only [Description Type Format Title Maximum ExclusiveMaximum Minimum ExclusiveMinimum MaxLength MinLength Pattern MaxItems MinItems UniqueItems MultipleOf Required Items Properties ExternalDocs Example XPreserveUnknownFields XValidations] fields are allowed at the root of the schema if the status subresource is enabled'

function checkSchema(faults: Faults, name: string, given: DefinitionVersion['schema'], hasStatus: boolean): void {
  const schema = given?.openAPIV3Schema
  if (schema === undefined) return
  const path = faults.path(`${name}.openAPIV3Schema`)
  const misshapen = settleSchema(schema, path)
  faults.errors.push(...misshapen)
  if (misshapen.length > 0) return
  if (hasStatus && schema.type !== undefined && schema.type !== 'object') {
    const detail = 'only "object" is allowed as the type at the root of the schema if the status subresource is enabled'
    faults.errors.push(field.invalid(`${path}.type`, schema.type, detail))
  }
  if (hasStatus && Object.keys(schema).some(word => !besideStatus.includes(word))) {
    faults.errors.push(field.invalid(path, schema, besideStatusText))
  }
  if (schema.nullable === true) faults.errors.push(field.forbidden(`${path}.nullable`, 'nullable cannot be true at the root'))
  faults.errors.push(...wordsOf(schema, path, faults.gates))
}

function wordsOf(schema: JsonSchema, path: string, gates: Gates): readonly FieldError[] {
  const ofWords = schemaFaults(schema, path)
  if (ofWords.some(({ message }) => message.includes('nested deeper'))) return ofWords
  if (ofWords.length === 0 && someSchema(schema, part => '$schema' in part, isPlain)) {
    return [field.invalid(path, '', "OpenAPIV3Schema 'schema' is not supported")]
  }
  const ofStructure = structuralFaults(schema, path)
  if (ofStructure.length > 0 || ofWords.length > 0) return [...ofStructure, ...ofWords]
  const ofDefaults = defaultFaults(schema, path, gates)
  // CEL rules are checked only if the schema has any and is otherwise valid.
  return ofDefaults.length > 0 || !someSchema(schema, hasRules, isPlain) ? ofDefaults : ruleFaults(schema, path, gates)
}

const hasRules = (schema: JsonSchema): boolean => (schema['x-kubernetes-validations'] ?? []).length > 0

function checkNames(faults: Faults, place: string, names: DefinitionNames): void {
  const { plural = '', singular = '', kind = '', listKind = '', shortNames, categories } = names
  const check = (at: string, name: string): void => {
    const wrong = dns1035LabelFaults(name)
    if (wrong.length > 0) faults.invalid(at, name, wrong.join(','))
  }
  faults.enter(place)
  if (plural !== '') check('plural', plural)
  if (singular !== '') check('singular', singular)
  if (kind !== '') faults.errors.push(...kindFaults(faults.path('kind'), kind))
  if (listKind !== '') faults.errors.push(...kindFaults(faults.path('listKind'), listKind))
  faults.each('shortNames', shortNames, (_, name) => check('', name))
  if (kind !== '' && kind === listKind) faults.invalid('listKind', listKind, 'kind and listKind may not be the same')
  faults.each('categories', categories, (_, name) => check('', name))
  faults.leave()
}

function checkConversion(faults: Faults, { conversion }: DefinitionSpec): void {
  const { strategy, webhook } = conversion ?? {}
  faults.oneOf('conversion.strategy', strategy, ['None', 'Webhook'])
  if (strategy !== 'Webhook') {
    if (webhook !== undefined) {
      const detail = 'should not be set when strategy is not set to Webhook'
      if (webhook.clientConfig !== undefined) faults.forbidden('conversion.webhookClientConfig', detail)
      if ((webhook.conversionReviewVersions ?? []).length > 0) faults.forbidden('conversion.conversionReviewVersions', detail)
    }
    return
  }
  const { clientConfig, conversionReviewVersions } = webhook ?? {}
  if (clientConfig === undefined) faults.required('conversion.webhookClientConfig', 'required when strategy is set to Webhook')
  else checkClient(faults, 'conversion.webhookClientConfig', clientConfig)
  checkReviewVersions(faults, 'conversion.conversionReviewVersions', conversionReviewVersions, '')
}

function checkScale(faults: Faults, scale: DefinitionScale | undefined): void {
  if (scale === undefined) return
  const check = (name: keyof DefinitionScale, roots: readonly string[], where: string): void => {
    const path = scale[name] ?? ''
    const place = `subresources.scale.${name}`
    if (path === '') {
      if (name !== 'labelSelectorPath') faults.required(place)
    } else if (!path.startsWith('.')) faults.invalid(place, path, 'must be a simple json path starting with .')
    else if (!roots.some(root => path.startsWith(`.${root}.`))) faults.invalid(place, path, `should be a json path under ${where}`)
  }
  check('specReplicasPath', ['spec'], '.spec')
  check('statusReplicasPath', ['status'], '.status')
  check('labelSelectorPath', ['spec', 'status'], 'either .spec or .status')
}

const columnTypes = ['boolean', 'date', 'integer', 'number', 'string']
const columnFormats = ['byte', 'date', 'date-time', 'double', 'float', 'int32', 'int64', 'password']

function checkColumn(faults: Faults, { name, type = '', format = '', jsonPath = '' }: DefinitionColumn): void {
  faults.needs('name', name)
  const ofTypes = `must be one of ${columnTypes.join(',')}`
  if (type === '') faults.required('type', ofTypes)
  else if (!columnTypes.includes(type)) faults.invalid('type', type, ofTypes)
  if (format !== '' && !columnFormats.includes(format)) faults.invalid('format', format, `must be one of ${columnFormats.join(',')}`)
  if (jsonPath === '') faults.required('JSONPath')
  else if (!jsonPath.startsWith('.')) faults.invalid('JSONPath', jsonPath, 'must be a simple json path starting with .')
}

function checkSelectable(faults: Faults, { selectableFields = [], schema }: DefinitionVersion): void {
  const paths = selectableFields.map(({ jsonPath = '' }) => jsonPath)
  faults.each('selectableFields', paths, (_, path, _context, index) => {
    if (path === '') return faults.required('jsonPath')
    const pointed = schemaAt(schema?.openAPIV3Schema, path)
    if (typeof pointed === 'string') return faults.invalid('jsonPath', path, `is an invalid path: ${pointed}`)
    if (/^\.metadata\b/.test(path)) faults.invalid('jsonPath', path, 'must not point to fields in metadata')
    if (!['string', 'boolean', 'integer'].includes(pointed.type ?? '')) {
      const detail = 'must point to a field of type string, boolean or integer. Enum string fields and strings with formats are allowed.'
      faults.invalid('jsonPath', path, detail)
    }
    if (faults.isRepeated(paths, index)) faults.duplicate('jsonPath', path)
  })
  const count = new Set(paths).size
  if (count > selectableFieldsMax) faults.tooMany('selectableFields', count, selectableFieldsMax)
}

/**
 * Returns the schema at `path`, or an error message (`ValidFieldPath` in apiextensions-apiserver,
 * pkg/apiserver/schema/cel/validation.go).
 */
function schemaAt(schema: JsonSchema | undefined, path: string): JsonSchema | string {
  if (!/^[.[]/.test(path)) return `expected [ or . but got: ${/^[^.[]+/.exec(path)?.[0]}`
  if (path.includes('[')) return 'array notation is not allowed'
  if (path.endsWith('.')) return 'unexpected end of JSON path'
  let part = schema
  for (const name of path.slice(1).split('.')) {
    const { properties = {}, additionalProperties: any } = part ?? {}
    part = Object.hasOwn(properties, name) ? properties[name] : typeof any === 'object' ? any : undefined
  }
  return part ?? 'does not refer to a valid field'
}

function checkStoredVersions(faults: Faults, stored: readonly string[], versions: readonly DefinitionVersion[]): void {
  if (stored.length === 0) return faults.invalid('storedVersions', null, 'must have at least one stored version')
  for (const { name, storage } of versions) {
    if (storage === true && !stored.includes(name)) faults.invalid('storedVersions', stored, `must have the storage version ${name}`)
  }
  for (const [index, name] of stored.entries()) {
    if (versions.some(version => version.name === name)) continue
    const detail = `missing from spec.versions; ${name} was previously a storage version, and must remain in spec.versions until a storage migration ensures no data remains persisted in ${name} and removes ${name} from status.storedVersions`
    faults.invalid(`storedVersions[${index}]`, name, detail)
  }
}

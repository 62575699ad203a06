// Validates a CustomResourceDefinition, with upstream's error messages (apiextensions-apiserver,
// pkg/apis/apiextensions/validation).
//
// Upstream's internal type moves a setting that is identical in all versions to the top of the spec. Errors in such a
// setting therefore have paths like `spec.validation` and `spec.subresources`.

import { validateCrdRules as ruleFaults } from '../../cel/index.js'
import type { Gates } from '../../feature-gates/index.js'
import { deepEqual, dns1035LabelErrors, dns1123SubdomainErrors, type FieldError, field } from '../../object/index.js'
import { checkClientConfig, checkReviewVersions } from '../admissionregistration/webhooks.js'
import { FieldValidator } from '../field-validator.js'
import { checkImmutable } from '../validation.js'
import {
  type CrdColumn,
  type CrdNames,
  type CrdScale,
  type CrdSpec,
  type CrdVersion,
  type CustomResourceDefinition,
  hasInvalidCaBundle,
  isEstablished
} from './crd-model.js'
import { validateKindName } from './custom-resources/list-and-embedded-validation.js'
import { validateDefaults } from './defaults-validation.js'
import { type JsonSchema, someSchema } from './json-schema.js'
import { validateApproval } from './protected-group-approval.js'
import { isTrivialSchema, normalizeSchema } from './schema-normalization.js'
import { validateSchemaKeywords } from './schema-validation.js'
import { validateStructural } from './structural-validation.js'

const selectableFieldsMax = 8
const warningCharactersMax = 256

export function validateCrd(definition: CustomResourceDefinition, gates?: Gates): readonly FieldError[] {
  const { spec, status } = definition
  const validator = new FieldValidator('spec', gates)
  checkGroup(validator, spec)
  validator.oneOf('scope', spec.scope, ['Cluster', 'Namespaced'])
  if (spec.preserveUnknownFields === true) {
    const detail =
      'cannot set to true, set x-kubernetes-preserve-unknown-fields to true in spec.versions[*].schema instead'
    validator.invalid('preserveUnknownFields', true, detail)
  }
  checkVersions(validator, spec)
  for (const name of ['plural', 'singular', 'kind', 'listKind'] as const)
    validator.requireNonEmpty(`names.${name}`, spec.names?.[name])
  checkNames(validator, 'names', spec.names ?? {})
  checkConversion(validator, spec)
  const statusValidator = new FieldValidator('status')
  checkNames(statusValidator, 'acceptedNames', status?.acceptedNames ?? {})
  checkStoredVersions(statusValidator, status?.storedVersions ?? [], spec.versions ?? [])
  return [...validator.errors, ...statusValidator.errors, ...validateApproval(definition)]
}

export function validateCrdUpdate(
  { spec }: CustomResourceDefinition,
  old: CustomResourceDefinition
): readonly FieldError[] {
  const validator = new FieldValidator('spec')
  if (isEstablished(old)) {
    checkImmutable(validator, 'scope', spec.scope, old.spec.scope)
    checkImmutable(validator, 'names.kind', spec.names?.kind, old.spec.names?.kind)
    // A CA bundle that was already invalid may stay invalid, because tools inject the real one later.
    if (hasInvalidCaBundle(spec) && !hasInvalidCaBundle(old.spec)) {
      validator.invalid(
        'conversion.webhookClientConfig.caBundle',
        spec.conversion?.webhook?.clientConfig?.caBundle,
        'unable to load root certificates: unable to parse bytes as PEM block'
      )
    }
  }
  checkImmutable(validator, 'group', spec.group, old.spec.group)
  checkImmutable(validator, 'names.plural', spec.names?.plural, old.spec.names?.plural)
  return validator.errors
}

export function validateCrdStatus({ status }: CustomResourceDefinition): readonly FieldError[] {
  const validator = new FieldValidator('status')
  checkNames(validator, 'acceptedNames', status?.acceptedNames ?? {})
  return validator.errors
}

function checkGroup(validator: FieldValidator, { group = '' }: CrdSpec): void {
  const errors = dns1123SubdomainErrors(group)
  if (group === '') validator.required('group')
  else if (errors.length > 0) validator.invalid('group', group, errors.join(','))
  else if (!group.includes('.')) validator.invalid('group', group, 'should be a domain with at least one dot')
}

/** Returns the selected setting if it is identical in all versions, and otherwise undefined. */
function sharedByAllVersions<T>(
  versions: readonly CrdVersion[],
  select: (version: CrdVersion) => T | undefined
): T | undefined {
  const [first, ...others] = versions.map(select)
  return others.every(other => deepEqual(other, first)) ? first : undefined
}

function checkVersions(validator: FieldValidator, spec: CrdSpec): void {
  const { versions = [] } = spec
  const schema = sharedByAllVersions(versions, version => version.schema)
  const subresources = sharedByAllVersions(versions, version => version.subresources)
  const columns = sharedByAllVersions(versions, version => version.additionalPrinterColumns)
  const fields = sharedByAllVersions(versions, version => version.selectableFields)
  const hasStatus = versions.some(version => version.subresources?.status !== undefined)
  for (const [index, version] of versions.entries()) {
    validator.enter('versions')
    validator.enter(index)
    if (version.schema?.openAPIV3Schema === undefined) validator.required('schema.openAPIV3Schema')
    checkVersion(validator, version)
    if (schema === undefined)
      checkSchema(validator, 'schema', version.schema, version.subresources?.status !== undefined)
    if (subresources === undefined) checkScale(validator, version.subresources?.scale)
    if (columns === undefined) validator.each('additionalPrinterColumns', version.additionalPrinterColumns, checkColumn)
    if (fields === undefined) checkSelectable(validator, version)
    validator.leave()
    validator.leave()
  }
  const names = versions.map(({ name }) => name)
  const displayedVersions = (): unknown =>
    spec.versions?.map(version => toInternalVersion(version, { schema, subresources, columns, fields })) ?? null
  if (new Set(names).size < names.length)
    validator.invalid('versions', displayedVersions(), 'must contain unique version names')
  if (versions.filter(({ storage }) => storage === true).length !== 1) {
    validator.invalid('versions', displayedVersions(), 'must have exactly one version marked as storage version')
  }
  if (schema !== undefined) checkSchema(validator, 'validation', schema, hasStatus)
  if (subresources !== undefined) checkScale(validator, subresources.scale)
  if (columns !== undefined) validator.each('additionalPrinterColumns', columns, checkColumn)
  if (fields !== undefined) checkSelectable(validator, versions[0] as CrdVersion)
}

/**
 * Returns upstream's internal form of a version, which appears in error messages. It omits the settings that all
 * versions share.
 */
const toInternalVersion = (
  version: CrdVersion,
  shared: Record<'schema' | 'subresources' | 'columns' | 'fields', unknown>
): object => ({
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

function checkVersion(validator: FieldValidator, { name, deprecated, deprecationWarning: warning }: CrdVersion): void {
  const errors = dns1035LabelErrors(name ?? '')
  if (errors.length > 0) validator.invalid('name', name, errors.join(','))
  if (warning === undefined) return
  const reject = (message: string): void => validator.invalid('deprecationWarning', warning, message)
  if (deprecated !== true) return reject('can only be set for deprecated versions')
  if (warning.length > warningCharactersMax) reject(`must be <= ${warningCharactersMax} characters long`)
  if (warning === '') reject('must not be an empty string')
  const nonPrintableIndex = [...warning].findIndex(character => /[^\P{C}]|[^\P{Z} ]/u.test(character))
  if (nonPrintableIndex >= 0)
    reject(`must only contain printable UTF-8 characters; non-printable character found at index ${nonPrintableIndex}`)
}

/**
 * The keywords that are allowed at the root of the schema if the status subresource is enabled (upstream's
 * `allowedFieldsAtRootSchema`).
 */
const allowedRootKeywords =
  'description type format title maximum exclusiveMaximum minimum exclusiveMinimum maxLength minLength pattern maxItems minItems uniqueItems multipleOf required items properties externalDocs example x-kubernetes-preserve-unknown-fields x-kubernetes-validations'.split(
    ' '
  )
const allowedRootKeywordsMessage =
  'only [Description Type Format Title Maximum ExclusiveMaximum Minimum ExclusiveMinimum MaxLength MinLength Pattern MaxItems MinItems UniqueItems MultipleOf Required Items Properties ExternalDocs Example XPreserveUnknownFields XValidations] fields are allowed at the root of the schema if the status subresource is enabled'

function checkSchema(
  validator: FieldValidator,
  name: string,
  validation: CrdVersion['schema'],
  hasStatus: boolean
): void {
  const schema = validation?.openAPIV3Schema
  if (schema === undefined) return
  const path = validator.path(`${name}.openAPIV3Schema`)
  const typeErrors = normalizeSchema(schema, path)
  validator.errors.push(...typeErrors)
  if (typeErrors.length > 0) return
  if (hasStatus && schema.type !== undefined && schema.type !== 'object') {
    const detail = 'only "object" is allowed as the type at the root of the schema if the status subresource is enabled'
    validator.errors.push(field.invalid(`${path}.type`, schema.type, detail))
  }
  if (hasStatus && Object.keys(schema).some(keyword => !allowedRootKeywords.includes(keyword))) {
    validator.errors.push(field.invalid(path, schema, allowedRootKeywordsMessage))
  }
  if (schema.nullable === true)
    validator.errors.push(field.forbidden(`${path}.nullable`, 'nullable cannot be true at the root'))
  validator.errors.push(...validateSchemaContent(schema, path, validator.gates))
}

function validateSchemaContent(schema: JsonSchema, path: string, gates: Gates): readonly FieldError[] {
  const keywordErrors = validateSchemaKeywords(schema, path)
  if (keywordErrors.some(({ message }) => message.includes('nested deeper'))) return keywordErrors
  if (keywordErrors.length === 0 && someSchema(schema, subschema => '$schema' in subschema, isTrivialSchema)) {
    return [field.invalid(path, '', "OpenAPIV3Schema 'schema' is not supported")]
  }
  const structuralErrors = validateStructural(schema, path)
  if (structuralErrors.length > 0 || keywordErrors.length > 0) return [...structuralErrors, ...keywordErrors]
  const defaultErrors = validateDefaults(schema, path, gates)
  // CEL rules are checked only if the schema has any and is otherwise valid.
  return defaultErrors.length > 0 || !someSchema(schema, hasRules, isTrivialSchema)
    ? defaultErrors
    : ruleFaults(schema, path, gates)
}

const hasRules = (schema: JsonSchema): boolean => (schema['x-kubernetes-validations'] ?? []).length > 0

function checkNames(validator: FieldValidator, fieldPath: string, names: CrdNames): void {
  const { plural = '', singular = '', kind = '', listKind = '', shortNames, categories } = names
  const check = (fieldName: string, name: string): void => {
    const errors = dns1035LabelErrors(name)
    if (errors.length > 0) validator.invalid(fieldName, name, errors.join(','))
  }
  validator.enter(fieldPath)
  if (plural !== '') check('plural', plural)
  if (singular !== '') check('singular', singular)
  if (kind !== '') validator.errors.push(...validateKindName(validator.path('kind'), kind))
  if (listKind !== '') validator.errors.push(...validateKindName(validator.path('listKind'), listKind))
  validator.each('shortNames', shortNames, (_, name) => check('', name))
  if (kind !== '' && kind === listKind) validator.invalid('listKind', listKind, 'kind and listKind may not be the same')
  validator.each('categories', categories, (_, name) => check('', name))
  validator.leave()
}

function checkConversion(validator: FieldValidator, { conversion }: CrdSpec): void {
  const { strategy, webhook } = conversion ?? {}
  validator.oneOf('conversion.strategy', strategy, ['None', 'Webhook'])
  if (strategy !== 'Webhook') {
    if (webhook !== undefined) {
      const detail = 'should not be set when strategy is not set to Webhook'
      if (webhook.clientConfig !== undefined) validator.forbidden('conversion.webhookClientConfig', detail)
      if ((webhook.conversionReviewVersions ?? []).length > 0)
        validator.forbidden('conversion.conversionReviewVersions', detail)
    }
    return
  }
  const { clientConfig, conversionReviewVersions } = webhook ?? {}
  if (clientConfig === undefined)
    validator.required('conversion.webhookClientConfig', 'required when strategy is set to Webhook')
  else checkClientConfig(validator, 'conversion.webhookClientConfig', clientConfig)
  checkReviewVersions(validator, 'conversion.conversionReviewVersions', conversionReviewVersions, '')
}

function checkScale(validator: FieldValidator, scale: CrdScale | undefined): void {
  if (scale === undefined) return
  const check = (name: keyof CrdScale, roots: readonly string[], where: string): void => {
    const path = scale[name] ?? ''
    const fieldPath = `subresources.scale.${name}`
    if (path === '') {
      if (name !== 'labelSelectorPath') validator.required(fieldPath)
    } else if (!path.startsWith('.')) validator.invalid(fieldPath, path, 'must be a simple json path starting with .')
    else if (!roots.some(root => path.startsWith(`.${root}.`)))
      validator.invalid(fieldPath, path, `should be a json path under ${where}`)
  }
  check('specReplicasPath', ['spec'], '.spec')
  check('statusReplicasPath', ['status'], '.status')
  check('labelSelectorPath', ['spec', 'status'], 'either .spec or .status')
}

const columnTypes = ['boolean', 'date', 'integer', 'number', 'string']
const columnFormats = ['byte', 'date', 'date-time', 'double', 'float', 'int32', 'int64', 'password']

function checkColumn(validator: FieldValidator, { name, type = '', format = '', jsonPath = '' }: CrdColumn): void {
  validator.requireNonEmpty('name', name)
  const typeMessage = `must be one of ${columnTypes.join(',')}`
  if (type === '') validator.required('type', typeMessage)
  else if (!columnTypes.includes(type)) validator.invalid('type', type, typeMessage)
  if (format !== '' && !columnFormats.includes(format))
    validator.invalid('format', format, `must be one of ${columnFormats.join(',')}`)
  if (jsonPath === '') validator.required('JSONPath')
  else if (!jsonPath.startsWith('.'))
    validator.invalid('JSONPath', jsonPath, 'must be a simple json path starting with .')
}

function checkSelectable(validator: FieldValidator, { selectableFields = [], schema }: CrdVersion): void {
  const paths = selectableFields.map(({ jsonPath = '' }) => jsonPath)
  validator.each('selectableFields', paths, (_, path, _context, index) => {
    if (path === '') return validator.required('jsonPath')
    const target = schemaAt(schema?.openAPIV3Schema, path)
    if (typeof target === 'string') return validator.invalid('jsonPath', path, `is an invalid path: ${target}`)
    if (/^\.metadata\b/.test(path)) validator.invalid('jsonPath', path, 'must not point to fields in metadata')
    if (!['string', 'boolean', 'integer'].includes(target.type ?? '')) {
      const detail =
        'must point to a field of type string, boolean or integer. Enum string fields and strings with formats are allowed.'
      validator.invalid('jsonPath', path, detail)
    }
    if (validator.isRepeated(paths, index)) validator.duplicate('jsonPath', path)
  })
  const count = new Set(paths).size
  if (count > selectableFieldsMax) validator.tooMany('selectableFields', count, selectableFieldsMax)
}

/**
 * Returns the schema at `path`, or an error message (`ValidFieldPath` in apiextensions-apiserver,
 * pkg/apiserver/schema/cel/validation.go).
 */
function schemaAt(schema: JsonSchema | undefined, path: string): JsonSchema | string {
  if (!/^[.[]/.test(path)) return `expected [ or . but got: ${/^[^.[]+/.exec(path)?.[0]}`
  if (path.includes('[')) return 'array notation is not allowed'
  if (path.endsWith('.')) return 'unexpected end of JSON path'
  let subschema = schema
  for (const name of path.slice(1).split('.')) {
    const { properties = {}, additionalProperties: additional } = subschema ?? {}
    subschema = Object.hasOwn(properties, name)
      ? properties[name]
      : typeof additional === 'object'
        ? additional
        : undefined
  }
  return subschema ?? 'does not refer to a valid field'
}

function checkStoredVersions(
  validator: FieldValidator,
  stored: readonly string[],
  versions: readonly CrdVersion[]
): void {
  if (stored.length === 0) return validator.invalid('storedVersions', null, 'must have at least one stored version')
  for (const { name, storage } of versions) {
    if (storage === true && !stored.includes(name))
      validator.invalid('storedVersions', stored, `must have the storage version ${name}`)
  }
  for (const [index, name] of stored.entries()) {
    if (versions.some(version => version.name === name)) continue
    const detail = `missing from spec.versions; ${name} was previously a storage version, and must remain in spec.versions until a storage migration ensures no data remains persisted in ${name} and removes ${name} from status.storedVersions`
    validator.invalid(`storedVersions[${index}]`, name, detail)
  }
}

// Defines the FlowSchema kind, which assigns requests to a priority level and groups them into flows for queueing.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  type Condition,
  column,
  dns1123SubdomainErrors,
  type FieldError,
  findCondition,
  labelName,
  nameColumn,
  subdomainName
} from '../../object/index.js'
import {
  defineKind,
  keepSpecAndAllMetadata,
  specAndMetadataFields,
  specChanged,
  statusSubresource
} from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'

export interface FlowSchema extends ApiObject {
  spec: FlowSchemaSpec
  status?: { conditions?: Condition[] }
}

export interface FlowSchemaSpec {
  distinguisherMethod?: { type?: string } // ByNamespace, ByUser
  matchingPrecedence?: number
  priorityLevelConfiguration?: { name?: string }
  rules?: PolicyRules[]
}

export interface PolicyRules {
  nonResourceRules?: { nonResourceURLs?: string[]; verbs?: string[] }[]
  resourceRules?: {
    apiGroups?: string[]
    clusterScope?: boolean
    namespaces?: string[]
    resources?: string[]
    verbs?: string[]
  }[]
  subjects?: Subject[]
}

export interface Subject {
  group?: { name?: string }
  kind?: string // Group, ServiceAccount, User
  serviceAccount?: { name?: string; namespace?: string }
  user?: { name?: string }
}

const precedenceDefault = 1_000

export const flowSchemaKind: Kind<FlowSchema> = defineKind<FlowSchema>({
  ...names.flowSchemas,
  subresources: [statusSubresource('FlowSchema')],
  statusResetFields: specAndMetadataFields,
  prepareForStatusUpdate: keepSpecAndAllMetadata,
  defaults: schema => {
    schema.spec ??= {}
    schema.spec.priorityLevelConfiguration ??= {}
    schema.spec.matchingPrecedence ||= precedenceDefault
  },
  generationChanged: specChanged,
  validate: validateSchema,
  validateStatusUpdate: ({ status }) => checkFlowConditions(status?.conditions),
  columns: [
    nameColumn,
    column('PriorityLevel', 'The level of its requests.'),
    column('MatchingPrecedence', 'Which schema counts where several match: the lowest.'),
    column('DistinguisherMethod', 'What makes requests share a queue.'),
    ageColumn,
    column('MissingPL', 'Whether there is no such level.')
  ],
  cells: ({ metadata, spec, status }, nowMs) => [
    metadata.name ?? '',
    spec.priorityLevelConfiguration?.name || '<none>',
    spec.matchingPrecedence ?? 0,
    spec.distinguisherMethod?.type ?? '<none>',
    age(metadata.creationTimestamp, nowMs),
    findCondition(status?.conditions, 'Dangling')?.status ?? '?'
  ]
})

/** Shared with PriorityLevelConfiguration. */
export function checkFlowConditions(conditions: readonly Condition[] | undefined): readonly FieldError[] {
  const validator = new FieldValidator('status')
  const seen = new Set<string>()
  validator.each('conditions', conditions, (_validator, { type = '' }) => {
    if (seen.has(type)) validator.duplicate('type', type)
    seen.add(type)
    if (type === '') validator.required('type', 'must not be empty')
  })
  return validator.errors
}

// Validation ---------------------------------------------------------------------------------------

const precedenceMax = 10_000
const methods = ['ByNamespace', 'ByUser']

function validateSchema({ metadata, spec }: FlowSchema): readonly FieldError[] {
  const validator = new FieldValidator('spec')
  const { matchingPrecedence = 0, distinguisherMethod: method, priorityLevelConfiguration: level } = spec
  if (matchingPrecedence <= 0) validator.invalid('matchingPrecedence', matchingPrecedence, 'must be a positive value')
  if (matchingPrecedence > precedenceMax)
    validator.invalid('matchingPrecedence', matchingPrecedence, `must not be greater than ${precedenceMax}`)
  if (matchingPrecedence === 1 && metadata.name !== 'exempt') {
    validator.invalid(
      'matchingPrecedence',
      matchingPrecedence,
      "only the schema named 'exempt' may have matchingPrecedence 1"
    )
  }
  if (method !== undefined && !methods.includes(method.type ?? ''))
    // Upstream's error message prints the whole Go struct.
    validator.notSupported('distinguisherMethod.type', { Type: method.type ?? '' }, methods)
  if (!level?.name) validator.required('priorityLevelConfiguration.name', 'must reference a priority level')
  else validator.match('priorityLevelConfiguration.name', level.name, dns1123SubdomainErrors)
  validator.each('rules', spec.rules, checkRules)
  return validator.errors
}

function checkRules(
  validator: FieldValidator,
  { subjects = [], resourceRules = [], nonResourceRules = [] }: PolicyRules
): void {
  if (subjects.length === 0) validator.required('subjects', 'subjects must contain at least one value')
  validator.each('subjects', subjects, checkSubject)
  if (resourceRules.length === 0 && nonResourceRules.length === 0) {
    validator.required('', 'at least one of resourceRules and nonResourceRules has to be non-empty')
  }
  validator.each('resourceRules', resourceRules, checkResourceRule)
  validator.each('nonResourceRules', nonResourceRules, (_validator, { verbs, nonResourceURLs: urls = [] }) => {
    checkVerbs(validator, verbs)
    checkWildcardList(
      validator,
      'nonResourceURLs',
      urls,
      'nonResourceURLs must contain at least one value',
      'non-resource URLs'
    )
    if (!urls.includes('*')) validator.each('nonResourceURLs', urls, checkPath)
  })
}

const subjectFields = { Group: 'group', ServiceAccount: 'serviceAccount', User: 'user' } as const
const subjectKinds = Object.keys(subjectFields) as (keyof typeof subjectFields)[]

function checkSubject(validator: FieldValidator, subject: Subject): void {
  const { kind = '', serviceAccount } = subject
  const subjectKind = subjectKinds.find(name => name === kind)
  if (subjectKind === undefined) return validator.notSupported('kind', kind, subjectKinds)
  const subjectField = subjectFields[subjectKind]
  if (subject[subjectField] === undefined)
    validator.required(subjectField, `${subjectField} is required when subject kind is '${subjectKind}'`)
  else if (!subject[subjectField].name) validator.required(`${subjectField}.name`)
  if (subjectKind === 'ServiceAccount' && serviceAccount !== undefined) {
    const { name = '', namespace = '' } = serviceAccount
    if (name !== '' && name !== '*')
      for (const message of subdomainName(name, false)) validator.invalid('serviceAccount.name', name, message)
    if (namespace === '') validator.required('serviceAccount.namespace', 'must specify namespace for service account')
    else
      for (const message of labelName(namespace, false))
        validator.invalid('serviceAccount.namespace', namespace, message)
  }
  for (const other of subjectKinds) {
    const field = subjectFields[other]
    if (other !== subjectKind && subject[field] !== undefined) {
      validator.forbidden(field, `${field} is forbidden when subject kind is not '${other}'`)
    }
  }
}

/** The list must not be empty, and if it contains `*`, it must contain nothing else. */
function checkWildcardList(
  validator: FieldValidator,
  name: string,
  values: readonly string[],
  requiredMessage: string,
  noun: string
): void {
  if (values.length === 0) validator.required(name, requiredMessage)
  else if (values.length > 1 && values.includes('*'))
    validator.invalid(name, values, `if '*' is present, must not specify other ${noun}`)
}

const supportedVerbs = ['create', 'delete', 'deletecollection', 'get', 'list', 'patch', 'proxy', 'update', 'watch']

function checkVerbs(validator: FieldValidator, verbs: readonly string[] = []): void {
  checkWildcardList(validator, 'verbs', verbs, 'verbs must contain at least one value', 'verbs')
  if (!verbs.includes('*') && verbs.some(verb => !supportedVerbs.includes(verb)))
    validator.notSupported('verbs', verbs, supportedVerbs)
}

function checkResourceRule(validator: FieldValidator, rule: NonNullable<PolicyRules['resourceRules']>[number]): void {
  const { verbs, apiGroups = [], resources = [], namespaces = [], clusterScope = false } = rule
  checkVerbs(validator, verbs)
  checkWildcardList(
    validator,
    'apiGroups',
    apiGroups,
    'resource rules must supply at least one api group',
    'api groups'
  )
  checkWildcardList(validator, 'resources', resources, 'resource rules must supply at least one resource', 'resources')
  if (namespaces.length > 0 || !clusterScope) {
    const requiredMessage = 'resource rules that are not cluster scoped must supply at least one namespace'
    checkWildcardList(validator, 'namespaces', namespaces, requiredMessage, 'namespaces')
  }
  if (namespaces.includes('*')) return
  validator.each('namespaces', namespaces, (_validator, namespace) => {
    for (const message of labelName(namespace, false)) {
      validator.invalid('', namespace, `each member of this list must be '*' or a DNS-1123 label; ${message}`)
    }
  })
}

function checkPath(validator: FieldValidator, path: string): void {
  if (path === '/') return
  const error =
    path === ''
      ? 'must not be empty'
      : !path.startsWith('/')
        ? 'must start with slash'
        : path.includes(' ')
          ? 'must not contain white-space'
          : path.includes('//')
            ? 'must not contain double slash'
            : /^[^*]*(?:\/\*)?$/.test(path)
              ? undefined
              : 'wildcard can only do suffix matching'
  if (error !== undefined) validator.invalid('', path, error)
}

// Defines the FlowSchema kind, which assigns requests to a priority level and groups them into flows for queueing.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  type Condition,
  column,
  dns1123SubdomainFaults,
  type FieldError,
  findCondition,
  labelName,
  nameColumn,
  subdomainName
} from '../../object/index.js'
import { defineKind, keepWholeMetadata, nothingButStatus, specChanged, statusSubresource } from '../definition.js'
import { Faults } from '../faults.js'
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
  resourceRules?: { apiGroups?: string[]; clusterScope?: boolean; namespaces?: string[]; resources?: string[]; verbs?: string[] }[]
  subjects?: Subject[]
}

export interface Subject {
  group?: { name?: string }
  kind?: string // Group, ServiceAccount, User
  serviceAccount?: { name?: string; namespace?: string }
  user?: { name?: string }
}

const precedence = 1_000

export const flowSchemaKind: Kind<FlowSchema> = defineKind<FlowSchema>({
  ...names.flowSchemas,
  subresources: [statusSubresource('FlowSchema')],
  statusResets: nothingButStatus,
  prepareForStatusUpdate: keepWholeMetadata,
  defaults: schema => {
    schema.spec ??= {}
    schema.spec.priorityLevelConfiguration ??= {}
    schema.spec.matchingPrecedence ||= precedence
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
  const faults = new Faults('status')
  const seen = new Set<string>()
  faults.each('conditions', conditions, (_faults, { type = '' }) => {
    if (seen.has(type)) faults.duplicate('type', type)
    seen.add(type)
    if (type === '') faults.required('type', 'must not be empty')
  })
  return faults.errors
}

// Validation ---------------------------------------------------------------------------------------

const precedenceMax = 10_000
const methods = ['ByNamespace', 'ByUser']

function validateSchema({ metadata, spec }: FlowSchema): readonly FieldError[] {
  const faults = new Faults('spec')
  const { matchingPrecedence: given = 0, distinguisherMethod: method, priorityLevelConfiguration: level } = spec
  if (given <= 0) faults.invalid('matchingPrecedence', given, 'must be a positive value')
  if (given > precedenceMax) faults.invalid('matchingPrecedence', given, `must not be greater than ${precedenceMax}`)
  if (given === 1 && metadata.name !== 'exempt') {
    faults.invalid('matchingPrecedence', given, "only the schema named 'exempt' may have matchingPrecedence 1")
  }
  if (method !== undefined && !methods.includes(method.type ?? ''))
    // Upstream's error message prints the whole Go struct.
    faults.notSupported('distinguisherMethod.type', { Type: method.type ?? '' }, methods)
  if (!level?.name) faults.required('priorityLevelConfiguration.name', 'must reference a priority level')
  else faults.match('priorityLevelConfiguration.name', level.name, dns1123SubdomainFaults)
  faults.each('rules', spec.rules, checkRules)
  return faults.errors
}

function checkRules(faults: Faults, { subjects = [], resourceRules = [], nonResourceRules = [] }: PolicyRules): void {
  if (subjects.length === 0) faults.required('subjects', 'subjects must contain at least one value')
  faults.each('subjects', subjects, checkSubject)
  if (resourceRules.length === 0 && nonResourceRules.length === 0) {
    faults.required('', 'at least one of resourceRules and nonResourceRules has to be non-empty')
  }
  faults.each('resourceRules', resourceRules, checkResourceRule)
  faults.each('nonResourceRules', nonResourceRules, (_faults, { verbs, nonResourceURLs: urls = [] }) => {
    checkVerbs(faults, verbs)
    checkAlone(faults, 'nonResourceURLs', urls, 'nonResourceURLs must contain at least one value', 'non-resource URLs')
    if (!urls.includes('*')) faults.each('nonResourceURLs', urls, checkPath)
  })
}

const subjectFields = { Group: 'group', ServiceAccount: 'serviceAccount', User: 'user' } as const
const subjectKinds = Object.keys(subjectFields) as (keyof typeof subjectFields)[]

function checkSubject(faults: Faults, subject: Subject): void {
  const { kind = '', serviceAccount } = subject
  const own = subjectKinds.find(name => name === kind)
  if (own === undefined) return faults.notSupported('kind', kind, subjectKinds)
  const place = subjectFields[own]
  if (subject[place] === undefined) faults.required(place, `${place} is required when subject kind is '${own}'`)
  else if (!subject[place].name) faults.required(`${place}.name`)
  if (own === 'ServiceAccount' && serviceAccount !== undefined) {
    const { name = '', namespace = '' } = serviceAccount
    if (name !== '' && name !== '*') for (const fault of subdomainName(name, false)) faults.invalid('serviceAccount.name', name, fault)
    if (namespace === '') faults.required('serviceAccount.namespace', 'must specify namespace for service account')
    else for (const fault of labelName(namespace, false)) faults.invalid('serviceAccount.namespace', namespace, fault)
  }
  for (const other of subjectKinds) {
    const field = subjectFields[other]
    if (other !== own && subject[field] !== undefined) {
      faults.forbidden(field, `${field} is forbidden when subject kind is not '${other}'`)
    }
  }
}

/** The list must not be empty, and if it contains `*`, it must contain nothing else. */
function checkAlone(faults: Faults, name: string, values: readonly string[], missing: string, what: string): void {
  if (values.length === 0) faults.required(name, missing)
  else if (values.length > 1 && values.includes('*')) faults.invalid(name, values, `if '*' is present, must not specify other ${what}`)
}

const verbsKnown = ['create', 'delete', 'deletecollection', 'get', 'list', 'patch', 'proxy', 'update', 'watch']

function checkVerbs(faults: Faults, verbs: readonly string[] = []): void {
  checkAlone(faults, 'verbs', verbs, 'verbs must contain at least one value', 'verbs')
  if (!verbs.includes('*') && verbs.some(verb => !verbsKnown.includes(verb))) faults.notSupported('verbs', verbs, verbsKnown)
}

function checkResourceRule(faults: Faults, rule: NonNullable<PolicyRules['resourceRules']>[number]): void {
  const { verbs, apiGroups = [], resources = [], namespaces = [], clusterScope = false } = rule
  checkVerbs(faults, verbs)
  checkAlone(faults, 'apiGroups', apiGroups, 'resource rules must supply at least one api group', 'api groups')
  checkAlone(faults, 'resources', resources, 'resource rules must supply at least one resource', 'resources')
  if (namespaces.length > 0 || !clusterScope) {
    const missing = 'resource rules that are not cluster scoped must supply at least one namespace'
    checkAlone(faults, 'namespaces', namespaces, missing, 'namespaces')
  }
  if (namespaces.includes('*')) return
  faults.each('namespaces', namespaces, (_faults, namespace) => {
    for (const fault of labelName(namespace, false)) {
      faults.invalid('', namespace, `each member of this list must be '*' or a DNS-1123 label; ${fault}`)
    }
  })
}

function checkPath(faults: Faults, path: string): void {
  if (path === '/') return
  const why =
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
  if (why !== undefined) faults.invalid('', path, why)
}

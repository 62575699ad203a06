// Defines the APIService kind, which records whether a group version is served locally or is proxied to a Service.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  byteLength,
  type Condition,
  column,
  dns1035LabelErrors,
  dns1123SubdomainErrors,
  type FieldError,
  findCondition,
  nameColumn,
  pathSegmentErrors,
  portNumberErrors,
  validateNames
} from '../../object/index.js'
import { conditionStates } from '../condition-validation.js'
import {
  defineKind,
  keepAllButStatus,
  keepMetadata,
  keepStatus,
  specAndMetadataFields,
  statusSubresource
} from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'

export interface ApiService extends ApiObject {
  spec: ApiServiceSpec
  status?: { conditions?: Condition[] }
}

export interface ApiServiceSpec {
  caBundle?: string
  group?: string
  groupPriorityMinimum: number
  insecureSkipTLSVerify?: boolean
  service?: { name?: string; namespace?: string; port?: number }
  version?: string
  versionPriority: number
}

export const apiServiceKind: Kind<ApiService> = defineKind<ApiService>({
  ...names.apiServices,
  allowsUnqualifiedFinalizers: true,
  allowUnconditionalUpdate: false,
  validateName: (name, isPrefix, { spec }) => {
    const errors = pathSegmentErrors(name, isPrefix)
    const expected = `${spec.version ?? ''}.${spec.group ?? ''}`
    return errors.length > 0 || name === expected
      ? errors
      : [`must be \`spec.version+"."+spec.group\`: ${JSON.stringify(expected)}`]
  },
  subresources: [statusSubresource('APIService')],
  defaults: service => {
    service.spec ??= { groupPriorityMinimum: 0, versionPriority: 0 }
    if (service.spec.service !== undefined) service.spec.service.port ??= 443
  },
  prepareForCreate: service => {
    service.status = service.spec.service === undefined ? { conditions: [localCondition(service)] } : {}
  },
  prepareForUpdate: keepStatus,
  statusResetFields: specAndMetadataFields,
  prepareForStatusUpdate: (service, old) => {
    keepAllButStatus(service, old)
    keepMetadata(service, old, ['labels', 'annotations', 'finalizers', 'ownerReferences'])
  },
  validate: validateService,
  validateUpdate: service =>
    validateNames(service.metadata, (name, isPrefix) => apiServiceKind.validateName(name, isPrefix, service)),
  validateStatusUpdate: ({ status }) => {
    const validator = new FieldValidator('status')
    validator.each('conditions', status?.conditions, (_validator, condition) => {
      if (!conditionStates.includes(condition.status))
        validator.notSupported('status', condition.status ?? '', ['True', 'False', 'Unknown'])
    })
    return validator.errors
  },
  columns: [
    nameColumn,
    column('Service', 'The reference to the service that hosts this API endpoint.'),
    column('Available', 'Whether this service is available.'),
    ageColumn
  ],
  cells: ({ metadata, spec, status }, nowMs) => [
    metadata.name ?? '',
    spec.service === undefined ? 'Local' : `${spec.service.namespace ?? ''}/${spec.service.name ?? ''}`,
    availability(findCondition(status?.conditions, 'Available')),
    age(metadata.creationTimestamp, nowMs)
  ]
})

const localCondition = ({ metadata }: ApiService): Condition => ({
  type: 'Available',
  status: 'True',
  ...(metadata.creationTimestamp === undefined ? {} : { lastTransitionTime: metadata.creationTimestamp }),
  reason: 'Local',
  message: 'Local APIServices are always available'
})

function availability(condition: Condition | undefined): string {
  if (condition === undefined) return 'Unknown'
  const { status, reason = '' } = condition
  return status === 'True' || reason === '' ? status : `${status} (${reason})`
}

const groupPriorityMax = 20_000
const versionPriorityMax = 1_000

function validateService({ spec }: ApiService): readonly FieldError[] {
  const validator = new FieldValidator()
  const {
    group = '',
    version = '',
    groupPriorityMinimum = 0,
    versionPriority = 0,
    service,
    caBundle = '',
    insecureSkipTLSVerify
  } = spec
  validator.enter('spec')
  if (group === '' && version !== 'v1')
    validator.required('group', 'only v1 may have an empty group and it better be legacy kube')
  validator.matchIfSet('group', group, dns1123SubdomainErrors)
  validator.match('version', version, dns1035LabelErrors)
  if (groupPriorityMinimum <= 0 || groupPriorityMinimum > groupPriorityMax) {
    validator.invalid(
      'groupPriorityMinimum',
      groupPriorityMinimum,
      `must be positive and less than ${groupPriorityMax}`
    )
  }
  if (versionPriority <= 0 || versionPriority > versionPriorityMax) {
    validator.invalid('versionPriority', versionPriority, `must be positive and less than ${versionPriorityMax}`)
  }
  if (service === undefined) {
    if (caBundle !== '')
      validator.invalid('caBundle', `${byteLength(atob(caBundle))} bytes`, 'local APIServices may not have a caBundle')
    if (insecureSkipTLSVerify)
      validator.invalid('insecureSkipTLSVerify', true, 'local APIServices may not have insecureSkipTLSVerify')
    return validator.errors
  }
  validator.requireNonEmpty('service.namespace', service.namespace)
  validator.requireNonEmpty('service.name', service.name)
  const errors = portNumberErrors(service.port ?? 0)
  if (errors.length > 0) validator.invalid('service.port', service.port ?? 0, `port is not valid: ${errors.join(', ')}`)
  if (insecureSkipTLSVerify && caBundle !== '')
    validator.invalid('insecureSkipTLSVerify', true, 'may not be true if caBundle is present')
  return validator.errors
}

// Defines the APIService kind, which records whether a group version is served locally or is proxied to a Service.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  byteLength,
  type Condition,
  column,
  dns1035LabelFaults,
  dns1123SubdomainFaults,
  type FieldError,
  findCondition,
  nameColumn,
  pathSegmentFaults,
  portFaults,
  validateNames
} from '../../object/index.js'
import { conditionStates } from '../conditions.js'
import { defineKind, keepAllButStatus, keepMetadata, keepStatus, nothingButStatus, statusSubresource } from '../definition.js'
import { Faults } from '../faults.js'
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
  anyFinalizer: true,
  allowUnconditionalUpdate: false,
  nameFaults: (name, isPrefix, { spec }) => {
    const wrong = pathSegmentFaults(name, isPrefix)
    const wanted = `${spec.version ?? ''}.${spec.group ?? ''}`
    return wrong.length > 0 || name === wanted ? wrong : [`must be \`spec.version+"."+spec.group\`: ${JSON.stringify(wanted)}`]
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
  statusResets: nothingButStatus,
  prepareForStatusUpdate: (service, old) => {
    keepAllButStatus(service, old)
    keepMetadata(service, old, ['labels', 'annotations', 'finalizers', 'ownerReferences'])
  },
  validate: validateService,
  validateUpdate: service => validateNames(service.metadata, (name, isPrefix) => apiServiceKind.nameFaults(name, isPrefix, service)),
  validateStatusUpdate: ({ status }) => {
    const faults = new Faults('status')
    faults.each('conditions', status?.conditions, (_faults, condition) => {
      if (!conditionStates.includes(condition.status)) faults.notSupported('status', condition.status ?? '', ['True', 'False', 'Unknown'])
    })
    return faults.errors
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
  const faults = new Faults()
  const { group = '', version = '', groupPriorityMinimum = 0, versionPriority = 0, service, caBundle = '', insecureSkipTLSVerify } = spec
  faults.enter('spec')
  if (group === '' && version !== 'v1') faults.required('group', 'only v1 may have an empty group and it better be legacy kube')
  faults.matchGiven('group', group, dns1123SubdomainFaults)
  faults.match('version', version, dns1035LabelFaults)
  if (groupPriorityMinimum <= 0 || groupPriorityMinimum > groupPriorityMax) {
    faults.invalid('groupPriorityMinimum', groupPriorityMinimum, `must be positive and less than ${groupPriorityMax}`)
  }
  if (versionPriority <= 0 || versionPriority > versionPriorityMax) {
    faults.invalid('versionPriority', versionPriority, `must be positive and less than ${versionPriorityMax}`)
  }
  if (service === undefined) {
    if (caBundle !== '') faults.invalid('caBundle', `${byteLength(atob(caBundle))} bytes`, 'local APIServices may not have a caBundle')
    if (insecureSkipTLSVerify) faults.invalid('insecureSkipTLSVerify', true, 'local APIServices may not have insecureSkipTLSVerify')
    return faults.errors
  }
  faults.needs('service.namespace', service.namespace)
  faults.needs('service.name', service.name)
  const wrong = portFaults(service.port ?? 0)
  if (wrong.length > 0) faults.invalid('service.port', service.port ?? 0, `port is not valid: ${wrong.join(', ')}`)
  if (insecureSkipTLSVerify && caBundle !== '') faults.invalid('insecureSkipTLSVerify', true, 'may not be true if caBundle is present')
  return faults.errors
}

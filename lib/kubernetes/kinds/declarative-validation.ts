// Emulates the errors of declarative validation, which upstream generates from the `+k8s:beta` tags on its types and
// enforces since 1.37.
//
// These checks reject the same objects as the handwritten ones. However, their errors come last, follow the order of
// the type's fields, and have less detail.

import { type FieldError, field, immutableMessage } from '../object/index.js'

const rolePatterns = [/\.verbs: Required/]
const bindingPatterns = [/^subjects\S+name: Required/, /^roleRef\.name: Required/]

/** For each kind, the patterns of the errors that declarative validation replaces. */
const errorPatternsByKind: Readonly<Record<string, readonly RegExp[]>> = {
  ClusterRole: rolePatterns,
  ClusterRoleBinding: bindingPatterns,
  CronJob: [/^spec\.schedule: Required/],
  EndpointSlice: [/^addressType: /, /^\S+\.addresses: (Required|Too many)/],
  HorizontalPodAutoscaler: [/^spec\.m(in|ax)Replicas: (Required|.* \d$)/],
  IPAddress: [/^spec\.parentRef: /, /^spec\.parentRef\.\w+: Required/],
  IngressClass: [/^spec\.parameters\.(kind|name): Required/],
  NetworkPolicy: [/^\S+\.cidr: Required/],
  PriorityLevelConfiguration: [
    /^spec\.exempt: /,
    /^spec\.limited: /,
    /^spec\.type: Required/,
    /^\S+\.queuing: /,
    /^spec\S+\.type: Required/
  ],
  ReplicationController: [/^metadata\.name: (?!.*immutable$)Invalid/, /^spec\.replicas: /, /^spec\.minReadySeconds: /],
  Role: rolePatterns,
  RoleBinding: bindingPatterns,
  RuntimeClass: [/^handler: .*immutable$/, /^handler: /],
  StorageClass: [/^provisioner: (Required|.*immutable$)/, /^\w+: .*immutable$/],
  ValidatingAdmissionPolicyBinding: [/^spec\.(policyName|validationActions): Required/],
  VolumeAttachment: [/^spec: /, /^spec\.attacher: (Required|Invalid)/, /^spec\.attacher: /]
}

/** Returns the errors of a built-in kind as upstream reports them with declarative validation enforced. */
export function toDeclarativeErrors(kind: string, errors: FieldError[]): FieldError[] {
  const rules = errorPatternsByKind[kind]
  if (rules === undefined || errors.length === 0 || field.isErrorListFull(errors)) return errors
  const immutableErrors = errors.filter(isImmutableError)
  const rankOf = (error: FieldError): number =>
    immutableErrors.some(immutableError => suppresses(immutableError, error))
      ? -1
      : rules.findIndex(rule => rule.test(field.fieldErrorText(error)))
  return errors
    .map(error => ({ error, rank: rankOf(error) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ error, rank }) => (rank < 0 ? error : rewordError(error)))
}

const isImmutableError = ({ message }: FieldError): boolean => message.endsWith(immutableMessage)

/** Once an immutable field has changed, declarative validation checks only that the field is present. */
const suppresses = (immutableError: FieldError, error: FieldError): boolean =>
  error.field === immutableError.field
    ? error !== immutableError && error.reason !== 'FieldValueRequired'
    : error.field.startsWith(`${immutableError.field}.`)

function rewordError(error: FieldError): FieldError {
  if (isImmutableError(error)) return field.invalid(error.field, null, immutableMessage)
  if (error.reason === 'FieldValueRequired') return field.required(error.field)
  if (error.reason === 'FieldValueForbidden') return field.forbidden(error.field, '')
  if (error.reason === 'FieldValueTooLong') return { ...error, message: error.message.replace('bytes', 'characters') }
  const message = rewordInBytes(error.message)
  return { ...error, message: error.field === 'spec.attacher' ? rewordCaseInsensitive(message) : message }
}

/** Declarative validation reports the length limits of names in bytes. */
export const rewordInBytes = (message: string): string => message.replace(/characters$/, 'bytes')

const rewordCaseInsensitive = (message: string): string =>
  message.replace('a lowercase RFC', 'an RFC').replace('of lower case', 'of').replace("e.g. 'example", "e.g. 'Example")

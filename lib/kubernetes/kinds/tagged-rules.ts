// Emulates the errors of declarative validation, which upstream generates from the `+k8s:beta` tags on its types and
// enforces since 1.37.
//
// These checks reject the same objects as the handwritten ones. However, their errors come last, follow the order of
// the type's fields, and have less detail.

import { type FieldError, field, immutableFault } from '../object/index.js'

const ofRole = [/\.verbs: Required/]
const ofBinding = [/^subjects\S+name: Required/, /^roleRef\.name: Required/]

/** For each kind, the patterns of the errors that declarative validation replaces. */
const tagged: Readonly<Record<string, readonly RegExp[]>> = {
  ClusterRole: ofRole,
  ClusterRoleBinding: ofBinding,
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
  Role: ofRole,
  RoleBinding: ofBinding,
  RuntimeClass: [/^handler: .*immutable$/, /^handler: /],
  StorageClass: [/^provisioner: (Required|.*immutable$)/, /^\w+: .*immutable$/],
  ValidatingAdmissionPolicyBinding: [/^spec\.(policyName|validationActions): Required/],
  VolumeAttachment: [/^spec: /, /^spec\.attacher: (Required|Invalid)/, /^spec\.attacher: /]
}

/** Returns the errors of a built-in kind as upstream reports them with declarative validation enforced. */
export function withTaggedRules(kind: string, errors: FieldError[]): FieldError[] {
  const rules = tagged[kind]
  if (rules === undefined || errors.length === 0 || field.isOverfull(errors)) return errors
  const changed = errors.filter(isImmutable)
  const rankOf = (error: FieldError): number =>
    changed.some(one => hides(one, error)) ? -1 : rules.findIndex(rule => rule.test(field.fieldErrorText(error)))
  return errors
    .map(error => ({ error, rank: rankOf(error) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ error, rank }) => (rank < 0 ? error : reworded(error)))
}

const isImmutable = ({ message }: FieldError): boolean => message.endsWith(immutableFault)

/** Once an immutable field has changed, declarative validation checks only that the field is present. */
const hides = (changed: FieldError, error: FieldError): boolean =>
  error.field === changed.field ? error !== changed && error.reason !== 'FieldValueRequired' : error.field.startsWith(`${changed.field}.`)

function reworded(error: FieldError): FieldError {
  if (isImmutable(error)) return field.invalid(error.field, null, immutableFault)
  if (error.reason === 'FieldValueRequired') return field.required(error.field)
  if (error.reason === 'FieldValueForbidden') return field.forbidden(error.field, '')
  if (error.reason === 'FieldValueTooLong') return { ...error, message: error.message.replace('bytes', 'characters') }
  const message = inBytes(error.message)
  return { ...error, message: error.field === 'spec.attacher' ? caseless(message) : message }
}

/** Declarative validation reports the length limits of names in bytes. */
export const inBytes = (fault: string): string => fault.replace(/characters$/, 'bytes')

const caseless = (fault: string): string =>
  fault.replace('a lowercase RFC', 'an RFC').replace('of lower case', 'of').replace("e.g. 'example", "e.g. 'Example")

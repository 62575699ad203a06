// Defines the ServiceAccount kind, which is an identity that pods run as.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  column,
  type LocalObjectReference,
  nameColumn,
  type ObjectReference
} from '../../object/index.js'
import { defineKind } from '../define-kind.js'
import type { Kind } from '../kind.js'

export interface ServiceAccount extends ApiObject {
  automountServiceAccountToken?: boolean
  imagePullSecrets?: LocalObjectReference[]
  secrets?: ObjectReference[]
}

const tableWithoutSecrets: Partial<Kind<ServiceAccount>> = {
  columns: [nameColumn, ageColumn],
  cells: ({ metadata }, nowMs) => [metadata.name ?? '', age(metadata.creationTimestamp, nowMs)]
}

export const serviceAccountKind: Kind<ServiceAccount> = defineKind<ServiceAccount>({
  ...names.serviceAccounts,
  subresources: [
    { name: 'token', kind: 'TokenRequest', group: 'authentication.k8s.io', version: 'v1', verbs: ['create'] }
  ],
  returnsDeletedObject: true,
  prepareForCreate: keepNames,
  prepareForUpdate: keepNames,
  warnings: accountWarnings,
  overridesForGates: gates => (gates.has('1.35') ? tableWithoutSecrets : {}),
  columns: [nameColumn, column('Secrets', 'The number of secrets the account may be used with.'), ageColumn],
  cells: (account, nowMs) => [
    account.metadata.name ?? '',
    account.secrets?.length ?? 0,
    age(account.metadata.creationTimestamp, nowMs)
  ]
})

/** Keeps only the name of each secret reference. */
function keepNames({ secrets = [] }: ServiceAccount): void {
  secrets.forEach(({ name }, index) => {
    secrets[index] = name === undefined ? {} : { name }
  })
}

const mountableSecrets = 'kubernetes.io/enforce-mountable-secrets'
const noWarnings: readonly string[] = []

function accountWarnings(account: ServiceAccount, old: ServiceAccount | undefined): readonly string[] {
  if (
    account.metadata.annotations?.[mountableSecrets] === undefined ||
    old?.metadata.annotations?.[mountableSecrets] !== undefined
  ) {
    return noWarnings
  }
  const message = 'deprecated in v1.32+; prefer separate namespaces to isolate access to mounted secrets'
  return [`metadata.annotations[${mountableSecrets}]: ${message}`]
}

// Recognizes Kubernetes' own types inside a spec, by their names and shapes, and supplies values that make sense for
// them.
//
// A schema cannot tell that a toleration needs a matching operator, or that an affinity must fit a node.

import { isMap } from '../../../../kubernetes/object/index.js'
import { type FieldPath, type FieldSchema, hasProperties } from './schema.js'

export interface KnownValues {
  /** Distinct values with which pods can run. */
  readonly working: readonly unknown[]
  /** A value that the API accepts, but with which no pod can run. */
  readonly broken?: unknown
}

interface KnownType {
  matches(name: string, schema: FieldSchema): boolean
  values(current: unknown): KnownValues
}

const isText = ({ type }: FieldSchema): boolean => type === 'string'
const isTextMap = ({ additionalProperties: value }: FieldSchema): boolean => typeof value === 'object' && isText(value)
const isListOf = ({ items }: FieldSchema, ...names: readonly string[]): boolean =>
  items !== undefined && hasProperties(items, ...names)
const listOf = (current: unknown): readonly unknown[] => (Array.isArray(current) ? current : [])
const mapOf = (current: unknown): object => (isMap(current) ? current : {})
const twoVariants = (make: (word: string, count: number) => unknown): KnownValues => ({
  working: [make('kabuki-a', 1), make('kabuki-b', 2)]
})
const appendVariants = (current: unknown, make: (word: string) => unknown): KnownValues =>
  twoVariants(word => [...listOf(current), make(word)])

/** The simulated runtime fails to pull this tag. */
const missingTag = 'does-not-exist'
/** Each cluster of an exploration has this class besides the default one. */
export const secondStorageClass = 'kabuki'
/** With `--fields`, an empty Secret and an empty ConfigMap with this name exist next to each sample. */
export const emptyObjectName = 'kabuki-empty'
const linux = { 'kubernetes.io/os': 'linux' }
const hostname = 'kubernetes.io/hostname'

/** Increases the last number in the text by `count`, so that a version string remains valid. */
export const bumpLastNumber = (text: string, count: number): string =>
  /\d/.test(text) ? text.replace(/\d+(?=\D*$)/, digits => String(Number(digits) + count)) : `${text}-${count + 1}`

function imageValues(current: unknown): KnownValues {
  const [, name = '', tag = '1.0.0'] =
    /^(.*?)(?::([^:/@]*))?(?:@.*)?$/.exec(String(current ?? 'example.com/kabuki')) ?? []
  return { ...twoVariants((_, count) => `${name}:${bumpLastNumber(tag, count)}`), broken: `${name}:${missingTag}` }
}

const resources = (cpu: string, memory: string): object => ({ requests: { cpu, memory }, limits: { cpu, memory } })

const knownTypes: readonly KnownType[] = [
  { matches: (name, schema) => /image$/i.test(name) && isText(schema), values: imageValues },
  {
    matches: (name, schema) => /^(version|tag)$|imageTag$/.test(name) && isText(schema) && schema.enum === undefined,
    values: current => ({
      ...twoVariants((_, count) => bumpLastNumber(String(current ?? '1.0.0'), count)),
      broken: missingTag
    })
  },
  {
    matches: (_, schema) => hasProperties(schema, 'limits', 'requests'),
    values: current =>
      JSON.stringify(current ?? '').includes('"storage"')
        ? twoVariants((_, count) => ({ requests: { storage: `${500 + count}Gi` } }))
        : { working: [resources('3', '5Gi'), resources('4', '6Gi')], broken: resources('100k', '5Gi') }
  },
  {
    matches: (_, schema) => isListOf(schema, 'name', 'value', 'valueFrom'),
    values: current => appendVariants(current, value => ({ name: 'KABUKI', value }))
  },
  {
    matches: (_, schema) => isListOf(schema, 'key', 'effect', 'tolerationSeconds'),
    values: current => appendVariants(current, key => ({ key, operator: 'Exists', effect: 'NoSchedule' }))
  },
  {
    matches: (_, schema) => isListOf(schema, 'maxSkew', 'topologyKey'),
    values: () => twoVariants((_, maxSkew) => [{ maxSkew, topologyKey: hostname, whenUnsatisfiable: 'ScheduleAnyway' }])
  },
  {
    matches: (_, schema) => isListOf(schema, 'name', 'emptyDir', 'configMap'),
    values: current => appendVariants(current, name => ({ name, emptyDir: {} }))
  },
  {
    matches: (name, schema) => /pullSecrets$/i.test(name) && isListOf(schema, 'name'),
    values: current => appendVariants(current, name => ({ name }))
  },
  {
    matches: (_, schema) => hasProperties(schema, 'nodeAffinity', 'podAntiAffinity'),
    values: () =>
      twoVariants(word => {
        const nodeSelectorTerms = [{ matchExpressions: [{ key: hostname, operator: 'NotIn', values: [word] }] }]
        return { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } }
      })
  },
  {
    matches: (_, schema) => hasProperties(schema, 'runAsUser', 'seLinuxOptions'),
    values: current => twoVariants((_, count) => ({ ...mapOf(current), runAsUser: 2_000 + count }))
  },
  {
    matches: (_, schema) => hasProperties(schema, 'httpGet', 'tcpSocket', 'periodSeconds'),
    values: current =>
      twoVariants((_, count) => ({ ...mapOf(current ?? { exec: { command: ['true'] } }), timeoutSeconds: 20 + count }))
  },
  {
    matches: (name, schema) => /nodeSelector$/i.test(name) && isTextMap(schema),
    values: () => ({ working: [linux], broken: { [hostname]: missingTag } })
  },
  {
    matches: (name, schema) => /(labels|annotations)$/i.test(name) && name !== 'matchLabels' && isTextMap(schema),
    values: current => twoVariants(word => ({ ...mapOf(current), 'example.com/kabuki': word }))
  },
  {
    matches: (name, schema) => /pullPolicy$/i.test(name) && isText(schema),
    values: () => ({ working: ['Always', 'IfNotPresent'] })
  },
  {
    matches: (name, schema) => /^storageClass(Name)?$/.test(name) && isText(schema),
    values: () => ({ working: [secondStorageClass, 'standard'] })
  },
  {
    matches: (name, schema) => /^serviceAccount(Name)?$/.test(name) && isText(schema),
    values: () => ({ working: ['default'] })
  },
  {
    matches: (name, schema) => name === 'priorityClassName' && isText(schema),
    values: () => ({ working: ['system-cluster-critical'] })
  },
  {
    matches: (name, schema) => /serviceType$/i.test(name) && isText(schema) && schema.enum === undefined,
    values: () => ({ working: ['NodePort', 'ClusterIP'] })
  },
  {
    matches: (name, schema) =>
      /(storage|size|memory|cpu|capacity)$/i.test(name) &&
      (isText(schema) || schema.pattern?.includes('KMGTPE') === true),
    values: current =>
      twoVariants((_, count) => (current === undefined ? `${count}Gi` : bumpLastNumber(String(current), count)))
  }
]

/**
 * Returns the values to try if the field has a known Kubernetes type. `current` is the sample's value, or the schema's
 * default.
 */
export const knownValuesOf = (name: string, schema: FieldSchema, current: unknown): KnownValues | undefined =>
  knownTypes.find(type => type.matches(name, schema))?.values(current)

/**
 * Large Kubernetes types, recognized by the properties in `has`. Operators copy these as a whole, so it is enough to
 * edit the few fields in `tried`.
 */
const embeddedTypes: readonly { readonly has: readonly string[]; readonly tried: readonly string[] }[] = [
  {
    has: ['containers', 'restartPolicy', 'hostNetwork', 'dnsPolicy'],
    tried: [
      'containers',
      'affinity',
      'tolerations',
      'nodeSelector',
      'volumes',
      'securityContext',
      'imagePullSecrets',
      'priorityClassName'
    ]
  },
  {
    has: ['image', 'terminationMessagePath', 'stdin'],
    tried: ['image', 'env', 'resources', 'imagePullPolicy', 'readinessProbe']
  },
  { has: ['apiVersion', 'kind', 'metadata', 'spec'], tried: ['metadata', 'spec'] },
  { has: ['labels', 'annotations', 'name', 'namespace'], tried: ['labels', 'annotations'] },
  { has: ['clusterIP', 'sessionAffinity', 'ports'], tried: ['publishNotReadyAddresses'] },
  { has: ['accessModes', 'volumeMode', 'dataSource'], tried: ['resources', 'storageClassName'] },
  { has: ['matchLabels', 'matchExpressions'], tried: [] },
  { has: ['configMapRef', 'secretRef', 'prefix'], tried: [] },
  { has: ['emptyDir', 'awsElasticBlockStore'], tried: ['emptyDir'] },
  { has: ['mountPath', 'subPathExpr'], tried: [] }
]

export const propertiesToEdit = (schema: FieldSchema): readonly string[] =>
  embeddedTypes.find(({ has }) => hasProperties(schema, ...has))?.tried.filter(name => hasProperties(schema, name)) ??
  Object.keys(schema.properties ?? {})

/**
 * Recognizes the schema of a container. A container needs an image, although its schema does not mark the field as
 * required.
 */
export const isContainerSchema = (schema: FieldSchema): boolean =>
  hasProperties(schema, 'name', 'image', 'terminationMessagePath')

export const isClaimSpecSchema = (schema: FieldSchema): boolean =>
  hasProperties(schema, 'accessModes', 'resources', 'volumeMode')

const settingPattern =
  /(resources|tolerations|affinity|nodeSelector|securityContext|SpreadConstraints|ClassName|(pdb|DisruptionBudget|ingress|networkPolicy)\.enabled?)$/i

export const isKubernetesSetting = (path: FieldPath): boolean => settingPattern.test(path.join('.'))

export type SettingGroup = 'labels' | 'annotations' | 'settings'

/**
 * Returns the group in which a known value can be set together with others. Versions and storage often cannot be
 * changed at all.
 */
export function settingGroupOf(name: string, value: unknown): SettingGroup | undefined {
  if (typeof value === 'string') return /pullPolicy$|^priorityClassName$/i.test(name) ? 'settings' : undefined
  if (JSON.stringify(value).includes('"storage"')) return undefined
  return /labels$/i.test(name) ? 'labels' : /annotations$/i.test(name) ? 'annotations' : 'settings'
}

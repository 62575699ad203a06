// Generates CustomResourceDefinitions like those that cloud resource providers ship by the hundred. Each takes a
// megabyte, mostly for field descriptions. The same schema is repeated for the desired, initial and observed state, and
// again for each version.

import { integerBelow, seededRandom } from '../lib/runtime/std/index.js'

export const crdBytes = 1_000_000
export const crdGroup = 'cloud.example.com'

const fieldBytes = 330 // The size of one field, including its description.
const sections = ['forProvider', 'initProvider', 'atProvider'] as const
const versions = ['v1beta1', 'v1beta2'] as const
const fieldCount = Math.floor(crdBytes / (fieldBytes * sections.length * versions.length))
const fieldsPerObject = 12
const vocabularySize = 1500
const wordsPerDescription = 34
const syllables = [
  'net',
  'ac',
  'cess',
  'pol',
  'i',
  'cy',
  'sub',
  'time',
  'out',
  'zone',
  're',
  'gion',
  'key',
  'en',
  'crypt',
  'log',
  'role',
  'tag',
  'a',
  'the'
]

type Json = Readonly<Record<string, unknown>>

export const crdName = (n: number): string => `kind${n}s.${crdGroup}`

/** Generates the n-th CustomResourceDefinition deterministically. */
export function generateCrd(n: number): Json {
  const random = seededRandom(n + 1)
  const randomBelow = (limit: number): number => integerBelow(random, limit)
  const vocabulary = Array.from({ length: vocabularySize }, () =>
    Array.from({ length: 1 + randomBelow(3) }, () => syllables[randomBelow(syllables.length)]).join('')
  )
  const text = (words: number): string =>
    Array.from({ length: words }, () => vocabulary[randomBelow(1 + randomBelow(vocabulary.length))]).join(' ')
  const object = (count: number): Json => {
    const properties: Record<string, Json> = {}
    for (let remaining = count; remaining > 0;) {
      const size =
        remaining > fieldsPerObject && randomBelow(3) === 0
          ? Math.min(remaining - 1, fieldsPerObject + randomBelow(remaining >> 1))
          : 0
      const name = `${vocabulary[randomBelow(1 + randomBelow(vocabulary.length))]}${remaining}`
      const inner = size === 0 ? { type: ['string', 'string', 'number', 'boolean'][randomBelow(4)] } : object(size)
      const isList = randomBelow(4) === 0
      properties[name] = {
        description: text(wordsPerDescription),
        ...(isList ? { type: 'array', items: inner } : inner)
      }
      remaining -= size + 1
    }
    return { type: 'object', properties }
  }
  const settings = object(fieldCount)
  const [forProvider, initProvider, atProvider] = sections.map(section => ({
    description: `${section}: ${text(wordsPerDescription)}`,
    ...settings
  }))
  const schemaOf = (version: string): Json => ({
    description: `${version}: ${text(wordsPerDescription)}`,
    type: 'object',
    required: ['spec'],
    properties: {
      apiVersion: { type: 'string' },
      kind: { type: 'string' },
      metadata: { type: 'object' },
      spec: { type: 'object', required: ['forProvider'], properties: { forProvider, initProvider } },
      status: { type: 'object', properties: { atProvider } }
    }
  })
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: crdName(n), annotations: { 'controller-gen.kubebuilder.io/version': 'v0.14.0' } },
    spec: {
      group: crdGroup,
      names: {
        plural: `kind${n}s`,
        singular: `kind${n}`,
        kind: `Kind${n}`,
        listKind: `Kind${n}List`,
        categories: ['managed']
      },
      scope: 'Cluster',
      versions: versions.map((name, index) => ({
        name,
        served: true,
        storage: index === 0,
        subresources: { status: {} },
        additionalPrinterColumns: [{ name: 'AGE', type: 'date', jsonPath: '.metadata.creationTimestamp' }],
        schema: { openAPIV3Schema: schemaOf(name) }
      }))
    }
  }
}

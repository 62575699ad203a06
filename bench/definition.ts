// Generates CustomResourceDefinitions like those that cloud resource providers ship by the hundred. Each takes a
// megabyte, mostly for field descriptions. The same schema is repeated for the desired, initial and observed state, and
// again for each version.

import { integerBelow, seededRandom } from '../lib/runtime/std/index.js'

export const definitionBytes = 1_000_000
export const definitionGroup = 'cloud.example.com'

const fieldBytes = 330 // The size of one field, including its description.
const parts = ['forProvider', 'initProvider', 'atProvider'] as const
const versions = ['v1beta1', 'v1beta2'] as const
const fields = Math.floor(definitionBytes / (fieldBytes * parts.length * versions.length))
const fieldsOfObject = 12
const wordsOfVocabulary = 1500
const wordsOfDescription = 34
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

export const definitionName = (n: number): string => `kind${n}s.${definitionGroup}`

/** Generates the n-th CustomResourceDefinition deterministically. */
export function definition(n: number): Json {
  const random = seededRandom(n + 1)
  const below = (limit: number): number => integerBelow(random, limit)
  const vocabulary = Array.from({ length: wordsOfVocabulary }, () =>
    Array.from({ length: 1 + below(3) }, () => syllables[below(syllables.length)]).join('')
  )
  const text = (words: number): string => Array.from({ length: words }, () => vocabulary[below(1 + below(vocabulary.length))]).join(' ')
  const object = (count: number): Json => {
    const properties: Record<string, Json> = {}
    for (let left = count; left > 0; ) {
      const size = left > fieldsOfObject && below(3) === 0 ? Math.min(left - 1, fieldsOfObject + below(left >> 1)) : 0
      const name = `${vocabulary[below(1 + below(vocabulary.length))]}${left}`
      const inner = size === 0 ? { type: ['string', 'string', 'number', 'boolean'][below(4)] } : object(size)
      const isList = below(4) === 0
      properties[name] = { description: text(wordsOfDescription), ...(isList ? { type: 'array', items: inner } : inner) }
      left -= size + 1
    }
    return { type: 'object', properties }
  }
  const settings = object(fields)
  const [forProvider, initProvider, atProvider] = parts.map(part => ({ description: `${part}: ${text(wordsOfDescription)}`, ...settings }))
  const schemaOf = (version: string): Json => ({
    description: `${version}: ${text(wordsOfDescription)}`,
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
    metadata: { name: definitionName(n), annotations: { 'controller-gen.kubebuilder.io/version': 'v0.14.0' } },
    spec: {
      group: definitionGroup,
      names: { plural: `kind${n}s`, singular: `kind${n}`, kind: `Kind${n}`, listKind: `Kind${n}List`, categories: ['managed'] },
      scope: 'Cluster',
      versions: versions.map((name, at) => ({
        name,
        served: true,
        storage: at === 0,
        subresources: { status: {} },
        additionalPrinterColumns: [{ name: 'AGE', type: 'date', jsonPath: '.metadata.creationTimestamp' }],
        schema: { openAPIV3Schema: schemaOf(name) }
      }))
    }
  }
}

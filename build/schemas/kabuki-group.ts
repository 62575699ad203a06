// Builds the OpenAPI document of the API group kabuki.dev, which `kubectl explain` prints. The spec of a Fault is
// derived from the fault catalogue.

import { camelCase, catalogue, type FaultOption, faultOptionsOf } from '../../lib/faults/index.js'
import {
  type KabukiPlural,
  kabukiGroup,
  kabukiGroupVersion,
  kabukiResourceNames
} from '../../lib/kubernetes/names/index.js'
import type { Schema } from '../../lib/kubernetes/object/index.js'
import {
  type CustomKind,
  type CustomKindTemplate,
  customDocuments,
  type Json
} from '../../lib/kubernetes/openapi/index.js'

const text = (description: string, more: Json = {}): Json => ({ type: 'string', description, ...more })
const integer = (description: string): Json => ({ type: 'integer', description })
const texts = (description: string): Json => ({ type: 'array', description, items: { type: 'string' } })
const object = (description: string, properties: Json, more: Json = {}): Json => ({
  type: 'object',
  description,
  properties,
  ...more
})

/** Some options, such as a share, accept either a string or a number. */
function typeOf({ type }: FaultOption, isFlag: boolean): Json {
  if (type === 'flag') return { type: 'boolean' }
  if (type === 'duration') return { type: isFlag ? 'string' : 'number' }
  if (type === 'integer' || type === 'number') return { type }
  return type === 'choice' || type === 'text' ? { type: 'string' } : { 'x-kubernetes-preserve-unknown-fields': true }
}

/**
 * Returns a property for each option under its flag name, and another under its field name if that differs. Each
 * description lists what the option means for each action.
 */
function optionProperties(): Json {
  const byName = new Map<string, { readonly type: Json; readonly meanings: Map<string, string[]> }>()
  const faults = catalogue.filter(({ endsFaults }) => endsFaults !== true)
  for (const kind of faults) {
    for (const [field, option] of Object.entries(faultOptionsOf(kind))) {
      const flag = camelCase(option.flag)
      for (const name of new Set([flag, field])) {
        const help = option.type === 'choice' ? `${option.help} (${option.choices.join(', ')})` : option.help
        const meaning =
          name === flag ? help : `the same as ${flag}${option.type === 'duration' ? ', in milliseconds' : ''}`
        const property = byName.getOrInsertComputed(name, () => ({
          type: typeOf(option, name === flag),
          meanings: new Map<string, string[]>()
        }))
        property.meanings.getOrInsert(meaning, []).push(kind.name)
      }
    }
  }
  const formatMeanings = (meanings: Map<string, string[]>): string =>
    [...meanings].map(([help, names]) => `${names.join(', ')}: ${help}`).join('\n')
  return Object.fromEntries(
    [...byName].map(([name, { type, meanings }]) => [name, { ...type, description: formatMeanings(meanings) }])
  )
}

function faultSpec(): Json {
  const faults = catalogue.filter(({ endsFaults }) => endsFaults !== true)
  const properties = {
    action: text(faults.map(({ name, summary }) => `${name}: ${summary}`).join('\n'), {
      enum: faults.map(({ name }) => name)
    }),
    targets: texts(
      'The arguments of its command: worker-1, scheduler, store:leader, worker-*/kubelet, pod/web-0, zone/a.'
    ),
    ...optionProperties()
  }
  return object('What is broken, with the options of its command in camel case. It cannot be changed.', properties, {
    required: ['action']
  })
}

export const kabukiGroupSchemas: Readonly<Record<KabukiPlural, Json>> = {
  actors: object(
    'One life of an actor. To delete it kills the actor, and its supervisor starts another of the same name.',
    {
      status: object('How it is now.', {
        address: text('What `kabuki chaos` calls it.'),
        machine: text('The machine that it runs on.'),
        thread: text('The thread that it runs in.'),
        role: text('What it does, and whether it leads: kubelet, store:leader.'),
        state: text('HeldDown: a fault keeps it from starting.', { enum: ['Running', 'Paused', 'Down', 'HeldDown'] }),
        restarts: integer('How often it was started again.'),
        mailbox: integer('How many messages wait for it. Absent if that is unknown.'),
        apiServer: text(
          'The API server that its next request goes to. Lists and watches omit this field, caches, queuedKeys and timers.'
        ),
        caches: texts(
          'Its informers, and how many of the objects that they select have changed since their last event.'
        ),
        queuedKeys: texts('The keys in its work queues.'),
        timers: texts('The waits that end first.'),
        note: text('Why some fields are absent.')
      })
    }
  ),
  faults: object('Something that is broken on purpose, as by `kabuki chaos`. To delete it heals it.', {
    spec: faultSpec(),
    status: object('What has come of it.', {
      state: text('Active: it is in force.', { enum: ['Pending', 'Active', 'Ended', 'Failed'] }),
      command: text('The same fault as `kabuki chaos` takes it.'),
      targets: texts('What was hit, by name; the first 100.'),
      hits: integer('How often a rule of the API has fired.'),
      held: integer('How many requests a rule of the API holds now.'),
      warnings: {
        type: 'array',
        items: { type: 'string' },
        description: 'The parts of its target that the fault does not reach.'
      },
      targetCount: integer('How many targets it hit, if `targets` lists only the first.'),
      endsAt: text('When it ends by itself, in real time.', { format: 'date-time' }),
      message: text('Why it failed, or that it never fired.')
    })
  })
}

const header: Schema = {
  type: 'object',
  properties: {
    apiVersion: { type: 'string' },
    kind: { type: 'string' },
    metadata: { ref: 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta' }
  }
}
const verbOfAction: Readonly<Record<string, string>> = { post: 'create', put: 'update' }

/** Returns the group's OpenAPI v3 documents by name. The OpenAPI v2 document contains only upstream's groups. */
export function kabukiGroupDocuments(machinery: CustomKindTemplate): Map<string, Json> {
  const kinds = Object.entries(kabukiResourceNames).map(([plural, { kind }]): CustomKind => {
    const names = {
      group: kabukiGroup,
      version: kabukiGroupVersion,
      kind,
      plural,
      schemaName: `dev.kabuki.${kabukiGroupVersion}.${kind}`
    }
    return {
      ...names,
      namespaced: false,
      subresources: [],
      schema: header,
      openApi: kabukiGroupSchemas[plural as KabukiPlural]
    }
  })
  const documents = customDocuments(machinery, kinds)
  for (const { paths } of documents.values()) {
    for (const [path, item] of Object.entries(paths as Record<string, Record<string, Json>>)) {
      const verbs: readonly string[] = kabukiResourceNames[path.split('/')[4] as KabukiPlural].verbs
      for (const [method, { 'x-kubernetes-action': action }] of Object.entries(item))
        if (typeof action === 'string' && !verbs.includes(verbOfAction[action] ?? action)) delete item[method]
    }
  }
  return documents
}

// Generates docs/reference/experiment.schema.json from the tables of faults and cluster options.
//
// Only the parser checks targets, ranges of durations and contradictions.
// It uses draft 7, which the YAML and JSON language servers support.

import { camelCase, catalogue, faultOptionsOf, targetParametersOf } from '../../lib/faults/index.js'
import { bootTimeMsMax, controllersMax, nodesMax } from '../../lib/kubernetes/topology/index.js'
import { clusterOptions, durationRangesMs } from '../../lib/tools/chaos/experiment/cluster-options.js'
import {
  assertionsMax,
  floodCounts,
  probesMax,
  seriesMax,
  stepsMax
} from '../../lib/tools/chaos/experiment/experiment.js'
import { electedRoles } from '../../lib/tools/chaos/experiment/leader-changes.js'
import { tolerableAnomalies } from '../../lib/tools/chaos/experiment/workload/checks/anomalies.js'
import { clientsMax } from '../../lib/tools/chaos/experiment/workload/workload-parser.js'
import { percentiles, serviceEntries } from '../../lib/tools/chaos/probe/index.js'

const ref = name => ({ $ref: `#/definitions/${name}` })
const described = (description, schema) => ({ description, ...(schema.$ref ? { allOf: [schema] } : schema) })
const text = description => ({ description, type: 'string' })
const integer = (minimum, maximum?) => ({ type: 'integer', minimum, maximum })
const list = (items, maxItems?) => ({ type: 'array', items, maxItems })
const object = (properties, required?) => ({ type: 'object', properties, required, additionalProperties: false })
const oneOrList = schema => ({ anyOf: [schema, list(schema)] })
const bounds = schema => object({ atLeast: schema, atMost: schema })
const mapValues = (map, change) =>
  Object.fromEntries(Object.entries(map).map(([key, value]) => [key, change(value, key)]))

const name = text('The name in the report.')
const namespace = text('Default: default.')
const retriedFor = described('Repeats a request that the API does not serve, for this long.', ref('duration'))
const within = described('The time limit. Default: 1m.', ref('duration'))
const member = text('A member of the store, such as control-1.')
const pool = text('The name of a pool.')
const members = oneOrList(member)
const valuesByPath = { type: 'object', additionalProperties: { type: ['string', 'number', 'boolean', 'null'] } }

const conditionFields = {
  get: text('Selects objects as kubectl does: pods, deploy/web.'),
  parts: text('Selects components by role or address.'),
  namespace,
  selector: text('A label selector, such as app=web.'),
  condition: text('Requires a status condition: Ready, Ready=False.'),
  healthy: described('Requires the health that `kabuki status` reports.', { type: 'boolean' }),
  where: described('Requires values at JSONPaths.', valuesByPath),
  unless: described('Excludes values at JSONPaths.', valuesByPath),
  count: integer(0),
  atLeast: integer(0),
  atMost: integer(0),
  allowUnseen: described('Allows names and values that nothing has in the whole run.', { type: 'boolean' })
}
const condition = more => ({
  ...object({ ...conditionFields, ...more }),
  oneOf: [{ required: ['get'] }, { required: ['parts'] }]
})

/** The fields of each kind of step. The first one names it. */
const stepKinds = [
  {
    fault: described('Starts a fault without waiting.', ref('fault')),
    ignoreMisses: described('Gives the checks a verdict whatever the fault misses.', { type: 'boolean' })
  },
  {
    wait: described(
      'Waits for a time, a condition, acknowledged writes, calls, a failover, watchers, or a settled cluster.',
      {
        anyOf: [
          ref('duration'),
          ref('condition'),
          object({ writes: integer(1) }, ['writes']),
          object({ calls: integer(1) }, ['calls']),
          object({ failedCalls: integer(1) }, ['failedCalls']),
          object({ watchers: text('An object, such as service/web.'), namespace }, ['watchers']),
          object({ settled: { const: true } }, ['settled']),
          object({ failover: { const: true } }, ['failover'])
        ]
      }
    ),
    within,
    jitter: described('Adds up to this much to a duration, as the seed chooses.', ref('duration'))
  },
  {
    count: described(
      'Counts objects, writes, failed calls, new leaders or the requests of a flood, or reports an outage. It needs `measure`.',
      {
        anyOf: [
          ref('condition'),
          object({ writes: conditionFields.get, namespace, selector: conditionFields.selector }, ['writes']),
          object({ failedCalls: text('The name of a probe.') }, ['failedCalls']),
          object({ longestOutage: text('The name of a probe.') }, ['longestOutage']),
          object({ leaderChanges: { enum: electedRoles } }, ['leaderChanges']),
          object({ flood: text('The id of a flood.'), of: { enum: floodCounts } }, ['flood', 'of'])
        ]
      }
    )
  },
  { expect: described('Requires a condition to hold now.', ref('condition')), for: ref('duration') },
  { clock: described("Advances the cluster's clock.", ref('duration')) },
  { apply: described('Applies files or objects without waiting.', ref('manifests')), within: retriedFor },
  {
    patch: text('Patches an object, such as deployment/web.'),
    with: { type: 'object' },
    namespace,
    within: retriedFor
  },
  {
    delete: text('Deletes an object, such as pod/web-0, or those that `selector` selects.'),
    namespace,
    selector: text('A label selector.'),
    within: retriedFor
  },
  {
    drain: text('Cordons a node and evicts its pods.'),
    within,
    workloads: described('Evicts only the pods of these, such as deployment/web.', {
      type: 'array',
      items: { type: 'string' }
    }),
    continueOnFailure: described('Runs the later steps even if this one fails.', { type: 'boolean' })
  },
  { uncordon: text('Lets a node take pods again.') },
  {
    addNodes: described('Adds nodes to a pool, and waits until they are ready.', {
      ...object({
        pool,
        zone: text('Default: the zone in which the pool has the fewest nodes.'),
        like: text('A node whose pool and zone the new ones get.'),
        count: integer(1, nodesMax.simulated),
        bootTime: described("How long the machines take to boot. Default: the pool's, or none.", ref('duration'))
      }),
      oneOf: [{ required: ['pool'] }, { required: ['like'] }]
    }),
    within
  },
  { removeNode: text('Stops a node for good, and deletes its Node object.'), within },
  {
    store: described('Saves or restores the store or changes its members, as `kabuki store` does.', {
      anyOf: [
        object({ add: member, learner: { type: 'boolean' } }, ['add']),
        object({ remove: member }, ['remove']),
        object(
          { replace: { anyOf: [members, object({ remove: members, add: { anyOf: [members, integer(0, 7)] } })] } },
          ['replace']
        ),
        object({ save: text('A name for the backup.') }, ['save']),
        object(
          {
            restore: text('The name of a backup that an earlier step has saved.'),
            bumpRevision: integer(0, 1_000_000_000_000),
            markCompacted: { type: 'boolean' }
          },
          ['restore']
        )
      ]
    }),
    within
  },
  {
    why: text('Reports the answer of `kabuki why` for an object or a leader.'),
    namespace: text('Default: default.'),
    contains: described('Texts that the answer must have.', oneOrList({ type: 'string' }))
  },
  { run: text('Runs a shell command with KUBECONFIG set.'), exitCode: integer(0, 255), within },
  { together: described('Runs steps in parallel.', ref('steps')) },
  {
    each: described(
      'Repeats `steps` for each node of a pool, with its name in place of $node.',
      object({ pool, atOnce: described('How many nodes are handled at a time. Default: 1.', integer(1)) }, ['pool'])
    ),
    steps: ref('steps')
  },
  { steps: described('Runs steps in sequence.', ref('steps')) }
]

const measureFields = {
  measure: text('The name under which the time or count of this step is reported.'),
  since: text(
    'The name of the step at which the measure begins. Default: the last fault or `store` step, or the start of a group.'
  )
}

const probeFields = {
  call: described('service/NAME[.NAMESPACE][:PORT][/PATH], pod/NAME[.NAMESPACE], api/read or api/write.', {
    type: 'string',
    pattern: '/'
  }),
  name,
  dns: described('If false, calls skip the name lookup.', { type: 'boolean' }),
  via: described('Calls the Service from outside the cluster.', { enum: serviceEntries }),
  from: text('The pod that makes the call, such as pod/client-*.'),
  host: text('The Host header, by which an Ingress chooses its rule. With `from`, also the name to look up.'),
  protocol: { enum: ['http', 'tcp'] },
  status: described('The required status. Default: 2xx.', oneOrList(integer(200, 599))),
  body: text('Text that the response must contain.'),
  node: text("The client's node."),
  command: described('The command to run in the pod.', oneOrList({ type: 'string' })),
  container: { type: 'string' },
  every: ref('duration'),
  timeout: ref('duration'),
  answered: bounds({ type: 'string', pattern: '^\\d+(\\.\\d+)? ?%$' }),
  longestOutage: ref('durationBounds'),
  latency: object(mapValues(percentiles, () => ref('durationBounds')))
}

const stringMap = { type: 'object', additionalProperties: { type: 'string' } }
const workloadFields = {
  image: text('An image with sh, sleep and the client program.'),
  check: { enum: ['set', 'register'] },
  tolerate: described('The anomalies that do not fail the run.', list({ enum: tolerableAnomalies.set })),
  longestOutage: described('Bounds on the longest time without a successful write.', ref('durationBounds')),
  client: text('A shell command that starts a program, which exchanges one line of JSON for each operation.'),
  files: described("Files for the clients' working directory: paths, or text by name.", {
    anyOf: [list({ type: 'string' }), stringMap]
  }),
  readEvery: described('How often each node reads a set during the run. Default: 2s.', ref('duration')),
  write: text('A shell command that stores $VALUE.'),
  read: text('A shell command that prints all values of the set, or the value of the register.'),
  setup: text('A shell command that must succeed once before the first write.'),
  clients: integer(1, clientsMax),
  every: ref('duration'),
  timeout: ref('duration'),
  within,
  settle: described('How long a value must stay missing from a set to count as lost. Default: 10s.', ref('duration')),
  consumes: described('Whether a read removes the values that it prints.', { type: 'boolean' }),
  namespace,
  labels: stringMap,
  env: { anyOf: [stringMap, list({ type: 'object' })] }
}

const amount = { type: ['string', 'number'] }
const amounts = { type: 'object', additionalProperties: amount }
const nodePool = object({
  nodes: integer(0, nodesMax.simulated),
  cpu: amount,
  memory: amount,
  pods: amount,
  capacity: described('Other resources, such as nvidia.com/gpu.', amounts),
  allocatable: described('A share such as 90%, or amounts.', { anyOf: [{ type: 'string' }, amounts] }),
  labels: { type: 'object', additionalProperties: { type: ['string', 'number', 'boolean', 'null'] } },
  taints: described('Such as gpu=true:NoSchedule.', list({ type: ['string', 'object'] })),
  zones: list({ type: 'string' }),
  bootTime: described('How long a node that a step adds takes to boot.', ref('duration')),
  bootTimeMs: integer(0, bootTimeMsMax)
})

function clusterOptionSchema({ type }) {
  if (type === 'pools') return { type: 'object', additionalProperties: nodePool, minProperties: 1 }
  if (type.isFractional) return { type: 'number', minimum: type.min, maximum: type.max }
  if (typeof type === 'object') return 'min' in type ? integer(type.min, type.max) : { enum: type }
  const types = {
    flag: 'boolean',
    text: 'string',
    list: 'array',
    map: 'object',
    paths: ['string', 'array'],
    version: ['string', 'number']
  }
  return { type: types[type] ?? type }
}

function faultOptionSchema(option, isFieldName) {
  switch (option.type) {
    case 'flag':
      return { type: 'boolean' }
    case 'duration':
      return isFieldName ? { type: 'number' } : ref('duration')
    case 'integer':
    case 'number':
      return { type: [option.type, 'string'], minimum: option.min, maximum: option.max }
    case 'share':
      return { type: ['number', 'string'], exclusiveMinimum: 0, maximum: 1 }
    case 'choice':
      return { enum: option.choices }
    default:
      return option.type === 'text' ? { type: 'string' } : {}
  }
}

function faultSchema(kind) {
  const parameters = targetParametersOf(kind)
  const options = Object.entries(faultOptionsOf(kind)).flatMap(([field, option]) => [
    [field, faultOptionSchema(option, true)],
    [camelCase(option.flag), described(option.help, faultOptionSchema(option, false))]
  ])
  const targets = described(parameters[0].help, list(ref('target'), parameters.length))
  const fields = {
    action: described(kind.summary, { const: kind.name }),
    targets,
    id: { type: 'string' },
    ...Object.fromEntries(options)
  }
  return object(fields, parameters[0].isRequired ? ['action', 'targets'] : ['action'])
}

const definitions = {
  duration: {
    type: ['string', 'number'],
    pattern: '^[-+]?(0|([\\d.]+(ns|[uµμ]s|ms|[smhd]))+)$',
    minimum: 0,
    maximum: 0
  },
  durationBounds: bounds(ref('duration')),
  manifests: oneOrList({ type: ['string', 'object'] }),
  target: {
    anyOf: [
      { type: 'string' },
      object({ podFrom: text('A command that prints the pod to hit.') }, ['podFrom']),
      object({ nodeFrom: text('A command that prints the pod whose node to hit.') }, ['nodeFrom']),
      ...['podOf', 'nodeOf'].map(key =>
        object(
          {
            [key]: text('pod/NAME, service/NAME, or pods.'),
            selector: text('A label selector.'),
            namespace,
            index: integer(0)
          },
          [key]
        )
      )
    ]
  },
  condition: condition({}),
  steps: { ...list(ref('step'), stepsMax), minItems: 1 },
  step: {
    anyOf: stepKinds.map(fields =>
      object(
        { ...fields, name, ...measureFields },
        Object.keys(fields).slice(0, 'with' in fields || 'each' in fields ? 2 : 1)
      )
    )
  },
  fault: { anyOf: catalogue.map(kind => ref(`fault-${kind.name}`)) },
  ...Object.fromEntries(catalogue.map(kind => [`fault-${kind.name}`, faultSchema(kind)]))
}

const metricFields = {
  metric: text('The name of a metric, such as apiserver_request_total.'),
  parts: conditionFields.parts,
  labels: described('Selects samples. A value can be a pattern such as 5*, or a list.', {
    type: 'object',
    additionalProperties: oneOrList({ type: ['string', 'number', 'boolean'] })
  }),
  quantile: described('Of a histogram. Default: its mean.', { type: 'number', exclusiveMinimum: 0, maximum: 1 })
}

const fileFields = {
  $schema: { type: 'string' },
  question: text('The heading of the report.'),
  answer: text('The text that follows a pass.'),
  seed: integer(0, 2 ** 32 - 1),
  cluster: described(
    'Options of startCluster.',
    object({ ...mapValues(clusterOptions, clusterOptionSchema), ...mapValues(durationRangesMs, () => ref('duration')) })
  ),
  manifests: described('Inline objects, or paths relative to this file.', ref('manifests')),
  vary: described('For `kabuki study`: the values of each varied field, by its path.', {
    type: 'object',
    additionalProperties: { type: 'array', minItems: 1 }
  }),
  controllers: described('Files of your own controllers, relative to this file.', {
    type: 'array',
    items: { type: 'string' },
    maxItems: controllersMax
  }),
  readyWithin: described('How long the manifests may take to become healthy. Default: 1m.', ref('duration')),
  ready: described('Conditions that must hold before the first step.', list(condition({ name }))),
  simulator: described(
    'Runs the experiment in the simulator, with these settings.',
    object({
      listenAfter: { ...within, description: 'How long a container takes to listen.' },
      assumePorts: described('Lets pods listen on target ports that they do not declare.', { type: 'boolean' }),
      cloudDisks: described('Gives claims zonal disks.', { type: 'boolean' })
    })
  ),
  losses: described('Reports the replicas that each workload lost. It implies --sim.', { type: 'boolean' }),
  ignoreGaps: described('Gives the checks a verdict whatever the export lacks.', { type: 'boolean' }),
  diagnose: described('Names the causes of failed calls, and fails if the manifests could avoid one.', {
    type: 'boolean'
  }),
  probes: described('Calls that repeat during the run.', list(object(probeFields, ['call']), probesMax)),
  workload: described('Clients that write and read, and whose history is checked.', {
    ...object(workloadFields, ['image', 'check']),
    oneOf: [{ required: ['client'] }, { required: ['write', 'read'] }]
  }),
  series: described('What is recorded once a second, by name.', {
    type: 'object',
    maxProperties: seriesMax,
    additionalProperties: { anyOf: [ref('condition'), object(metricFields, ['metric'])] }
  }),
  always: described(
    'Conditions that must hold from the first step to the end.',
    list(condition({ name }), assertionsMax)
  ),
  steps: ref('steps'),
  eventually: described('Conditions that must hold after healing.', list(condition({ name, within }), assertionsMax))
}

/** Writes each property and definition on one line, which keeps the file small and its diffs local. */
function format(value, indent = '') {
  if (indent.length === 4 || typeof value !== 'object' || Array.isArray(value)) return JSON.stringify(value)
  const lines = Object.entries(value).map(([key, inner]) => `${indent}  "${key}": ${format(inner, `${indent}  `)}`)
  return `{\n${lines.join(',\n')}\n${indent}}`
}

export const experimentSchema = (): string =>
  `${format({ $schema: 'http://json-schema.org/draft-07/schema#', title: 'kabuki experiment', ...object(fileFields, ['steps']), definitions })}\n`

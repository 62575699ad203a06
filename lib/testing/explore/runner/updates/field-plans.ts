// Builds the plans of `--fields` from the schemas of the user's custom objects.
//
// Each value is first sent as a dry run, while the operator is running. It gets a plan only if the schema, its rules
// and the webhooks accept it, or if it causes a server error, as a crashing webhook does.

import { type ApiObject, deepEqual } from '../../../../kubernetes/object/index.js'
import { firstNames, matchesGlob, truncateToWidth } from '../../../../runtime/std/index.js'
import { ApiError, type Client, type KubernetesObject } from '../../../index.js'
import {
  applyFieldEdit,
  combineFieldEdits,
  editsMax,
  type FieldEdit,
  type FieldSchema,
  formatFieldPath,
  generateFieldEdits,
  mergePatchOf,
  redactedLogOf
} from '../../analysis/index.js'
import type { ClusterPool } from '../cluster-pool.js'
import { ExploreError } from '../explore-error.js'
import type { SearchOptions, WorkloadStep } from '../options-progress-and-result.js'
import { freshSteps, objectsInSteps, routesBetween, type UpdatePlan } from './update-plans.js'

export interface FieldPlans {
  readonly plans: readonly UpdatePlan[]
  /** The fields for which the API accepted no value. */
  readonly rejected: readonly string[]
}

interface SampleObject {
  readonly object: KubernetesObject
  readonly schema: FieldSchema
  /** The object's URL path. */
  readonly path: string
  /** The object's spec as the server stores it, with defaults. */
  readonly stored: object
}

interface Candidate {
  readonly id: string
  readonly field: string
  readonly sampleObject: SampleObject
  readonly edit: FieldEdit
}

const probeIdleMs = 500
const dryRunsAtOnce = 4
const membersListedMax = 3
const valueLengthMax = 100

export async function buildFieldPlans(
  pool: ClusterPool,
  options: SearchOptions,
  signal: AbortSignal
): Promise<FieldPlans> {
  const steps = freshSteps(options.steps)
  let screening: Promise<FieldPlans> | undefined
  const screen: WorkloadStep = {
    name: 'dry runs',
    async run({ client }) {
      screening = screenCandidates(client, options, pool.notice)
      await screening.catch(error => (error instanceof ExploreError ? undefined : Promise.reject(error)))
    }
  }
  const { run } = await pool.run(
    () => ({ route: { steps: [...steps, screen] }, patienceMs: probeIdleMs }),
    'first',
    signal
  )
  if (screening !== undefined) return screening
  const message = `the objects cannot be created in their last version: ${run.steps.at(-1)?.refusal ?? 'the operator exits'}`
  throw new ExploreError(
    'step-refused',
    message,
    '--fields starts from that version. Pass only the first step.',
    redactedLogOf(run)
  )
}

async function screenCandidates(
  client: Client,
  options: SearchOptions,
  notice: ClusterPool['notice']
): Promise<FieldPlans> {
  const { steps, forMs, plans: patterns = [] } = options
  const all = candidatesOf(await findSamples(client, steps))
  if (all.length === editsMax)
    notice(`Only the first ${editsMax} edits of fields are tried. Write steps for the deeper fields.`)
  const chosen = all.filter(({ id }) => patterns.some(pattern => matchesGlob(pattern, id)))
  const candidates =
    chosen.length > 0 ? chosen : all.filter(({ edit }) => edit.members === undefined || forMs !== undefined)
  const accepted = new Map<Candidate, readonly unknown[]>()
  const rejections: string[] = []
  const queue = candidates.values()
  const work = async (): Promise<void> => {
    for (const candidate of queue) accepted.set(candidate, await acceptedValues(client, candidate, rejections))
  }
  await Promise.all(Array.from({ length: dryRunsAtOnce }, work))
  const plans = candidates.flatMap(candidate => planOf(steps, candidate, accepted.get(candidate) ?? []))
  if (plans.length === 0) {
    const message = `the API rejects every change to a single field${rejections[0] === undefined ? '' : `, as in: ${rejections[0]}`}`
    throw new ExploreError(
      'no-fields',
      message,
      'Write the updates as steps, and omit --fields. Steps can change several fields at once.'
    )
  }
  const tried = new Set(plans.map(({ field }) => field))
  return {
    plans,
    rejected: [...new Set(candidates.flatMap(({ field, edit }) => (edit.members ? [] : field)))].filter(
      field => !tried.has(field)
    )
  }
}

const specOf = ({ metadata: _, status: __, ...rest }: KubernetesObject): object => rest

/** The definitions come from the cluster, because some operators install their own. */
async function findSamples(client: Client, steps: readonly WorkloadStep[]): Promise<SampleObject[]> {
  const definitions = await client.list('apiextensions.k8s.io/v1', 'CustomResourceDefinition')
  const samples = objectsInSteps(freshSteps(steps)).flatMap(object => {
    const { apiVersion, kind, metadata } = object
    const spec = definitions.find(
      item => item.spec.names.kind === kind && apiVersion.startsWith(`${item.spec.group}/`)
    )?.spec
    if (spec === undefined) return []
    const schema =
      spec.versions.find(({ name }: { name: string }) => apiVersion.endsWith(`/${name}`))?.schema?.openAPIV3Schema ?? {}
    const namespace = spec.scope === 'Namespaced' ? `namespaces/${metadata.namespace || 'default'}/` : ''
    return {
      object,
      schema,
      path: `/apis/${apiVersion}/${namespace}${spec.names.plural}/${encodeURIComponent(metadata.name ?? '')}`
    }
  })
  if (samples.length > 0)
    return Promise.all(samples.map(async item => ({ ...item, stored: specOf(await client.request('GET', item.path)) })))
  throw new ExploreError(
    'no-fields',
    'no step applies a custom object',
    '--fields needs a sample of a kind that a CRD defines.'
  )
}

function editsOf({ object, schema }: SampleObject): FieldEdit[] {
  const edits = generateFieldEdits(object, schema)
  return [...combineFieldEdits(object, schema, edits), ...edits]
}

function candidatesOf(samples: readonly SampleObject[]): Candidate[] {
  const uses = new Map<string, number>()
  const candidates = samples.flatMap(sampleObject =>
    editsOf(sampleObject).map((edit): Candidate => {
      const { kind, metadata } = sampleObject.object
      const id = ['field', metadata.name ?? '', edit.path.join('.'), edit.how]
        .map(segment => segment.replaceAll(/[^\w.-]/g, '_'))
        .join(':')
      const use = (uses.get(id) ?? 0) + 1
      uses.set(id, use)
      return {
        id: use === 1 ? id : `${id}+${use}`,
        field: `${samples.length > 1 ? `${kind} ` : ''}${formatFieldPath(edit.path)}`,
        sampleObject,
        edit
      }
    })
  )
  if (candidates.length > 0) return candidates.sort((a, b) => a.edit.rank - b.edit.rank).slice(0, editsMax)
  throw new ExploreError(
    'no-fields',
    `the schema of ${[...new Set(samples.map(({ object }) => object.kind))].join(' and ')} has no field with a type`,
    'Describe the fields under `properties` in the CRD, or write the updates as steps and omit --fields.'
  )
}

/**
 * Returns the values that the API accepts, up to the number that the edit needs. A value is skipped if the server
 * normalizes it to the one already stored.
 */
async function acceptedValues(
  client: Client,
  { sampleObject, edit }: Candidate,
  rejections: string[]
): Promise<unknown[]> {
  const { object, schema, path, stored } = sampleObject
  const accepted: unknown[] = []
  for (const value of edit.values) {
    try {
      const patch = mergePatchOf(object, applyFieldEdit(object, schema, edit.path, value))
      if (
        !deepEqual(
          stored,
          specOf(await client.request('PATCH', `${path}?dryRun=All`, patch, 'application/merge-patch+json'))
        )
      )
        accepted.push(value)
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      // A webhook that crashes on a value has a bug, which the plan will show.
      if (error.status >= 500 || /\bpanic\b/.test(error.message)) accepted.push(value)
      else rejections.push(error.message)
    }
    if (accepted.length === (edit.isBetweenValues ? 2 : 1)) break
  }
  return accepted
}

function planOf(
  steps: readonly WorkloadStep[],
  { id, field, sampleObject, edit }: Candidate,
  values: readonly unknown[]
): UpdatePlan | [] {
  if (values.length < (edit.isBetweenValues ? 2 : 1)) return []
  const { object, schema } = sampleObject
  const base = edit.switchPath ? applyFieldEdit(object, schema, edit.switchPath, true) : object
  const withValue = (value: unknown): ApiObject => applyFieldEdit(base, schema, edit.path, value)
  const versions = () => [edit.isBetweenValues ? withValue(values[0]) : object, withValue(values.at(-1))] as const
  const isGuess = edit.isGuess === true
  const routesFor = (pair: ReturnType<typeof versions>) => routesBetween(steps, pair, { isGuess })
  const isCombined = edit.members !== undefined
  return {
    ...{
      id,
      field,
      isCombined,
      isNeutral: isCombined || edit.how === 'empty' || edit.how === 'remove',
      step: steps.at(-1)?.name ?? ''
    },
    text: describeEdit(object, edit, values),
    mayNotWork: isGuess || isCombined || edit.how === 'break',
    mustHaveEffect: edit.isKubernetesSetting === true,
    startsFromSample: !edit.isBetweenValues,
    routes: () => routesFor(versions()),
    sample: { versions, schema, routesFor }
  }
}

function describeEdit({ kind, metadata }: ApiObject, edit: FieldEdit, values: readonly unknown[]): string {
  const owner = `of ${kind} ${metadata.name}`
  if (edit.members !== undefined)
    return `${firstNames(edit.members.map(formatFieldPath), membersListedMax)} ${owner} are set together`
  const [first, last] = [values[0], values.at(-1)].map(value =>
    truncateToWidth(JSON.stringify(value) ?? '', valueLengthMax)
  )
  const change =
    edit.how === 'remove'
      ? 'is removed'
      : edit.isBetweenValues
        ? `changes from ${first} to ${last}`
        : `is set to ${last}`
  return `${formatFieldPath(edit.path)} ${owner} ${change}${edit.switchPath ? ` while ${formatFieldPath(edit.switchPath)} is true` : ''}`
}

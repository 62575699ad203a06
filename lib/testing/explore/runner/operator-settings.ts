// Adjusts the settings from an operator's manifests so that it can see the objects of the steps, and describes the
// result.
//
// Options that the user has set never change. The operator or the objects move to another namespace only if it could
// not see them.

import { inNamespace } from '../../../tools/manifests/index.js'
import {
  describeDeployment,
  type Installation,
  isGroupGranted,
  type KubernetesObject,
  type RunOptions,
  readInstallation,
  resolveVariables,
  webhooksOf
} from '../../index.js'
import { findCrd } from './discover-samples.js'
import type { Workload } from './read-workload.js'
import { objectsInSteps } from './updates/update-plans.js'

export interface OperatorSettings {
  readonly program: RunOptions
  readonly workload: Workload
  readonly installation: Installation
  readonly notices: readonly string[]
}

const watchPattern = /(^|_)(WATCH(ED)?_NAMESPACES?|NAMESPACES?_TO_WATCH)$/

export function resolveOperatorSettings(program: RunOptions, workload: Workload): OperatorSettings {
  const settings = adjustVariables(
    alignNamespaces({ program, workload, installation: readInstallation(program), notices: [] })
  )
  const { projectChoices, deployment } = settings.installation
  return {
    ...settings,
    notices: [...projectChoices, ...describeDeployment(deployment, settings.program.env), ...settings.notices]
  }
}

const hasRunSteps = ({ steps }: Workload): boolean => steps.some(step => 'run' in step)

const namespacesOf = (objects: readonly KubernetesObject[]): string[] => [
  ...new Set(objects.map(({ metadata }) => metadata.namespace || 'default'))
]

/** Returns the steps' custom objects that have a namespace. */
function samplesOf({ workload, installation }: OperatorSettings): KubernetesObject[] {
  const installed = installation.objects.map(({ object }) => object)
  return objectsInSteps(workload.steps).filter(object => findCrd(installed, object)?.spec.scope === 'Namespaced')
}

/** Returns the namespaces to which the operator is confined, or none if it may work in all of them. */
function allowedNamespaces({ program, installation }: OperatorSettings, sample: KubernetesObject): readonly string[] {
  const installed = installation.objects.map(({ object }) => object)
  const [group = ''] = sample.apiVersion.split('/')
  const grants = (installation.grants ?? []).filter(grant => isGroupGranted(installed, grant, group))
  if (grants.length > 0 && grants.every(({ namespace }) => namespace))
    return grants.flatMap(({ namespace }) => namespace ?? [])
  const watchesItself = Object.keys(installation.env).some(
    name => watchPattern.test(name) && program.env?.[name] === undefined
  )
  return watchesItself ? [installation.namespace] : []
}

function alignNamespaces(settings: OperatorSettings): OperatorSettings {
  const { program, workload, installation } = settings
  const samples = samplesOf(settings)
  const [namespace, ...others] = namespacesOf(samples)
  if (namespace === undefined || others.length > 0 || hasRunSteps(workload)) return settings
  const scopes = samples.map(sample => allowedNamespaces(settings, sample))
  if (scopes.some(scope => scope.length === 0 || scope.includes(namespace))) return settings
  const [allowed = ''] = scopes.flat()
  if (program.namespace === undefined && allowed === installation.namespace) {
    const moved = { ...program, namespace }
    const notice = `The operator works only in its own namespace, so it runs in ${namespace} with your objects, instead of ${allowed}.`
    return { program: moved, workload, installation: readInstallation(moved), notices: [notice] }
  }
  if (samples.some(({ metadata }) => metadata.namespace)) return settings
  const move = (object: KubernetesObject): KubernetesObject => inNamespace(object, object.metadata.namespace || allowed)
  const steps = workload.steps.map(step => ('objects' in step ? { ...step, objects: step.objects.map(move) } : step))
  return {
    ...settings,
    workload: { ...workload, steps },
    notices: [`The operator works only in ${allowed}, so your objects are created there.`]
  }
}

/**
 * Overrides the Deployment's variables that would hide objects of the steps, or turn off webhooks that are installed.
 */
function adjustVariables(settings: OperatorSettings): OperatorSettings {
  const { program, workload, installation } = settings
  if (installation.deployment === undefined) return settings
  const { values } = resolveVariables(installation.deployment, { ...installation.env, ...program.env })
  const samples = samplesOf(settings)
  const needed = namespacesOf([
    ...samples,
    ...objectsInSteps(workload.steps).filter(({ metadata }) => metadata.namespace)
  ])
  const isConfined =
    installation.grants?.every(({ namespace }) => namespace) ||
    samples.some(sample => allowedNamespaces(settings, sample).length > 0)
  const isKnown = installation.isDeploymentNamed && samples.length > 0 && !hasRunSteps(workload)
  const [env, notices] = [{ ...program.env }, [...settings.notices]]
  for (const [name, value] of Object.entries(values)) {
    if (!watchPattern.test(name) || ['', '*'].includes(value)) continue
    const wanted = isConfined ? namespacesOf(samples) : needed
    if ((isKnown || isConfined) && wanted.every(namespace => value.split(/\s*,\s*/).includes(namespace))) continue
    env[name] = isConfined || (isKnown && wanted.length === 1) ? wanted.join() : ''
    notices.push(`${name} is changed to ${env[name] || 'all namespaces'}, so that the operator sees your objects.`)
  }
  if (values.ENABLE_WEBHOOKS === 'false' && installation.objects.some(({ object }) => webhooksOf(object).length > 0)) {
    env.ENABLE_WEBHOOKS = 'true'
    notices.push('ENABLE_WEBHOOKS is changed to true, because the manifests have webhooks.')
  }
  return { ...settings, program: { ...program, env }, notices }
}

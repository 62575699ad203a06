// The NodeDeclaredFeatures plugin accepts only nodes whose kubelet declares the features that the pod needs. Only pods
// with a `RestartAllContainers` rule need a feature.

import { mayRestartAll } from '../../kinds/index.js'
import type { NodeFacts } from '../framework/node-info.js'
import { becameFit, type Plugin, rejection } from '../framework/plugin.js'

const featureMismatch = rejection("node(s) didn't match Pod's required features", false)
const supportsRestartAll = ({ features }: NodeFacts): boolean =>
  features?.includes('RestartAllContainersOnContainerExits') === true

export const nodeDeclaredFeatures: Plugin = {
  name: 'NodeDeclaredFeatures',
  gate: 'NodeDeclaredFeatures',
  filter: ({ pod }) =>
    mayRestartAll(pod.spec)
      ? { filter: node => (supportsRestartAll(node.facts) ? undefined : featureMismatch) }
      : undefined,
  helpedBy: event => becameFit(event, supportsRestartAll)
}

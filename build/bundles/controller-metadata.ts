// Replaces the module that lists the controllers' metadata with that data, so that the API server's bundle does not
// hold the controllers' code.

import type { Plugin } from 'esbuild'
import { type ControllerMetadata, controllers } from '../../lib/kubernetes/controllers/index.js'
import { pathPattern } from '../paths.js'

const metadata = controllers.map(
  ({
    name,
    serviceAccount,
    actsAsManager,
    extraRules,
    isDisabledByDefault,
    queueName
  }): Record<keyof ControllerMetadata, unknown> => ({
    name,
    serviceAccount,
    actsAsManager,
    extraRules,
    isDisabledByDefault,
    queueName
  })
)

export const controllerMetadataPlugin: Plugin = {
  name: 'controller-metadata',
  setup: ({ onLoad }) =>
    onLoad({ filter: pathPattern('/lib/kubernetes/controllers/metadata[.]ts') }, () => ({
      contents: `export const controllerMetadata = ${JSON.stringify(metadata)}`
    }))
}

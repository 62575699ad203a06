// What the API server and the metrics know of each controller. The build replaces this module with its value, so that
// their bundles do not hold the controllers' code.

import type { ControllerMetadata } from './controller-framework.js'
import { controllers } from './index.js'

export const controllerMetadata: readonly ControllerMetadata[] = controllers

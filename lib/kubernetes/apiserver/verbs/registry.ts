// Registry: what a verb needs.

import type { Serving } from '../serving.js'

export type Registry = Serving

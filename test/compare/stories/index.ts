// Lists the scenarios that run on both servers. Request scenarios need only an API server, and controller scenarios
// need a whole control plane.

import { batchStories } from './batch.js'
import { customStories } from './custom.js'
import { documentStories } from './documents.js'
import { kindStories } from './kinds.js'
import { namespaceStories } from './namespaces.js'
import { updateStory } from './updates.js'
import { verbStories } from './verbs.js'
import { workloadStories } from './workloads.js'

export const requestStories = [...documentStories, ...verbStories, ...kindStories, ...customStories, updateStory]
export const controllerStories = [...workloadStories, ...batchStories, ...namespaceStories]

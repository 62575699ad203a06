// Runs the table tests for the decisions of controllers. Each controller has its own file, and they all run in this one
// process.

import './decision-tables/deployment.js'
import './decision-tables/replica-set.js'
import './decision-tables/endpoints.js'
import './decision-tables/nodes.js'
import './decision-tables/owner-graph.js'
import './decision-tables/autoscalers.js'
import './decision-tables/disruption-budgets.js'
import './decision-tables/cron-jobs.js'
import './decision-tables/daemon-sets.js'
import './decision-tables/jobs.js'
import './decision-tables/kind-resolution.js'
import './decision-tables/stateful-sets.js'
import './decision-tables/namespaces-and-pods.js'
import './decision-tables/controllers-flag.js'
import './decision-tables/storage.js'
import './decision-tables/cidrs-tokens-certificates-and-hints.js'

// Generates docs/contributing/mutation-tests.md.

import { mutations } from './index.js'
import type { Mutation } from './mutation.js'
import { mutationWorkloads } from './workloads.js'

const formatRow = ({ name, modelledOn, workload, caught, seedsMax, caughtBy }: Mutation): string =>
  `| ${[name, modelledOn, workload, `${caught.seeds} of ${caught.of}`, String(seedsMax), caughtBy.join('; ')].join(' | ')} |`

export const renderMutationTestsPage = (): string => `# Mutation tests

<!-- \`npm run docs\` generates this page from test/mutation. -->

A checker that never finds anything may be broken. So the tests plant bugs in kabuki's own code, each modelled on a published one. The simulations must catch every bug, and must find nothing in the unchanged code. \`npm run test:slow\` plants a few bugs, and \`npm run test:long -- mutation\` plants all of them.

A bug is a text replacement that [\`test/mutation/mutated-bundle.ts\`](../../test/mutation/mutated-bundle.ts) applies while it bundles the code into a temporary directory. The replaced text must occur exactly once, so a test fails when the code has changed. To add a bug, add a value to a file in \`test/mutation/mutations\`.

## Bugs

- **Workload** names the [simulation settings](#workloads) that expose the bug.
- **Caught** is the share of seeds that find it. \`node dist/test/mutation/detection-rates.js 40 "part of a name"\` measures it.
- **Within** is the number of seeds after which the test gives up.
- **By** lists the guarantees that are reported as violated.

| Bug | Modelled on | Workload | Caught | Within | By |
|---|---|---|---|---|---|
${mutations.map(formatRow).join('\n')}

The tests leave out stale reads at \`resourceVersion=0\` (Kubernetes [#59848](https://github.com/kubernetes/kubernetes/issues/59848)), because the API [allows](https://kubernetes.io/docs/reference/using-api/api-concepts/#resource-versions) such a read to be of any age.

## Workloads

| Workload | Runner | Settings |
|---|---|---|
${Object.entries(mutationWorkloads)
  .map(([name, { runner, description }]) => `| ${name} | ${runner} | ${description} |`)
  .join('\n')}
`

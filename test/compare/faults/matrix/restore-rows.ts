// These rows change a workload between the backup and its restore, or after the restore. An observer's watches may fall
// silent, so each row also reads an object directly.

import { create, nodeRow, patch, type Row, remove } from './row.js'

export const restoreRows: readonly Row[] = [
  { name: nodeRow, steps: () => [] },
  { name: 'untouched', reads: 'pods/app', steps: build => [create('before', 'pods', build.pod())] },
  { name: 'forgotten', reads: 'pods/app', steps: build => [create(-40, 'pods', build.pod())] },
  {
    name: 'revived',
    reads: 'pods/app',
    steps: build => [create('before', 'pods', build.pod()), remove(-37, 'pods/app')]
  },
  {
    name: 'undone-scaling',
    reads: 'deployments/app',
    steps: build => [
      create('before', 'deployments', build.workload({ replicas: 1 })),
      patch(-34, 'deployments/app', { spec: { replicas: 2 } })
    ]
  },
  {
    name: 'later-deployment',
    reads: 'deployments/app',
    steps: build => [create(25, 'deployments', build.workload({ replicas: 1 }))]
  },
  {
    name: 'later-scaling',
    reads: 'deployments/app',
    steps: build => [
      create('before', 'deployments', build.workload({ replicas: 1 })),
      patch(29, 'deployments/app', { spec: { replicas: 2 } })
    ]
  },
  {
    name: 'later-deletion',
    reads: 'pods/app',
    steps: build => [create('before', 'pods', build.pod()), remove(33, 'pods/app')]
  }
]

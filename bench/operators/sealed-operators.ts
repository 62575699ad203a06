// The sealed third: three of eight current operators, and five of 15 published bugs.
//
// One random draw chose them. The bugs were drawn by operator, so that no run of an open row can show a sealed bug.

import { type Operator, serviceAccount, words } from './operator.js'

export const sealedCurrentOperators: readonly Operator[] = [
  {
    name: 'fluent',
    repository: 'fluent/fluent-operator',
    commit: '7ab60a3ead9130cf9a24a3c07f540353dfa9e099', // 3.10.0
    explore: words(
      'manifests/quick-start/fluentbit.yaml --crds manifests/setup/setup.yaml --rbac manifests/setup/setup.yaml'
    ),
    bugs: []
  },
  {
    name: 'mpi',
    repository: 'kubeflow/mpi-operator',
    commit: '101db144e019e1de65aaded07745e9d805c2852a', // 0.8.0
    explore: words('examples/v2beta1/pi/pi.yaml --crds deploy/v2beta1 --rbac deploy/v2beta1'),
    isResizable: true,
    bugs: []
  },
  {
    name: 'prometheus',
    repository: 'prometheus-operator/prometheus-operator',
    commit: 'f8fafd475f3d132e239432ae6172de60a6cb6516', // 0.93.0
    explore: words('--crds example/prometheus-operator-crd --rbac example/rbac/prometheus-operator'),
    isResizable: true,
    sample: { file: 'example/rbac/prometheus/prometheus.yaml', needs: [serviceAccount('prometheus')] },
    bugs: []
  }
]

export const sealedOperatorsWithBugs: readonly Operator[] = [
  {
    name: 'solr',
    repository: 'apache/solr-operator',
    commit: 'afa762893f16857b86b2ae9fc5365d21ada49a29', // 0.5.1
    explore: words('example/test_solrcloud.yaml --crds config/crd/bases --crds config/dependencies'),
    isResizable: true,
    command: words('./bin/manager --leader-elect=false'),
    bugs: [
      {
        issue: 431,
        summary: "New pods are deleted as outdated while the operator has not seen the StatefulSet's status.",
        pattern: /^(surplus|deleted):pod:default\/example-solrcloud-N$[\s\S]*^\S+:(test_solrcloud|again):/m
      },
      {
        issue: 439,
        summary: 'A claim template with its own name leaves the pods with a mount that has no volume.',
        pattern: /fresh start fails.*pvcTemplate\.metadata\.name/m
      },
      {
        issue: 445,
        summary: "The status has the wrong version if the image's registry has a port.",
        pattern: /\.status\.version\b.*\d+\//m
      },
      {
        issue: 602,
        summary:
          'A switch between ephemeral and persistent storage changes the pod template but not the claim templates.',
        pattern: /volumeClaimTemplates[\s\S]*^field:.*:spec\.dataStorage(\.persistent|\.ephemeral)?:/m
      },
      {
        issue: 673,
        summary: "The Ingress and the nodes' Services stay after external addressability is removed.",
        pattern: /^left-behind:(ingress:[^:\n]*|service:default\/example-solrcloud-N)$/m
      }
    ]
  }
]

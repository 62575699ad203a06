// The operators that `explore` may be tuned on: five current releases, and two old ones with ten published bugs.
//
// They were chosen together with the sealed ones, before any of them had been run. A bug had to show in API objects
// without the real application, and was not chosen by what `explore` can find. The choices and patterns are
// model-labelled, from the source and from excerpts of the reports or the commits that fixed them.

import { type Operator, serviceAccount, words } from './operator.js'

export const currentOperators: readonly Operator[] = [
  {
    name: 'argo-rollouts',
    repository: 'argoproj/argo-rollouts',
    commit: 'b6bd3bcf8f60d717a98763d26acc983db7f97cb0', // 1.9.1
    explore: words('examples/rollout-bluegreen.yaml --crds manifests/install.yaml'),
    isResizable: true,
    bugs: []
  },
  {
    name: 'flink',
    repository: 'apache/flink-kubernetes-operator',
    commit: '79d730bab4d8403f3a447fb027f879f5cbdc59ad', // 1.15.0
    explore: words('--crds helm/flink-kubernetes-operator/crds'),
    // The folder must also have the standalone module's JAR and a logging backend, as the operator's image does.
    program: 'bin/flink-kubernetes-operator-1.15.0-shaded.jar',
    command: words(
      'java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp bin/* org.apache.flink.kubernetes.operator.FlinkOperator'
    ),
    sample: { file: 'examples/basic.yaml', needs: [serviceAccount('flink')] },
    bugs: []
  },
  {
    name: 'grafana',
    repository: 'grafana/grafana-operator',
    commit: '4c77de5f58dd663bf779d9ddf8bda66c150654f8', // 5.23.0
    explore: [],
    bugs: []
  },
  {
    name: 'mariadb',
    repository: 'mariadb-operator/mariadb-operator',
    commit: 'b2f76016ff71926414367f5347010766a7a1c257', // 26.6.0
    // The project's own sample needs Galera's agent.
    explore: words('examples/manifests/mariadb_minimal.yaml --crds config/crd/bases --env ENABLE_WEBHOOKS=false'),
    bugs: []
  },
  {
    name: 'victoriametrics',
    repository: 'VictoriaMetrics/operator',
    commit: '5e62d6bf559fc63d556d16e8c8081643227a248c', // 0.74.1
    explore: words(
      'config/examples/vmcluster.yaml --crds config/crd/overlay/crd.descriptionless.yaml --env ENABLE_WEBHOOKS=false'
    ),
    isResizable: true,
    bugs: []
  }
]

export const operatorsWithBugs: readonly Operator[] = [
  {
    name: 'nifikop',
    repository: 'konpyutaika/nifikop',
    commit: '4026fd492e354edc261c0ba4ad94b3a4e701605a', // 1.5.0
    explore: words('--crds config/crd/bases --env WATCH_NAMESPACE=default --env ENABLE_WEBHOOKS=false'),
    isResizable: true,
    command: words('./bin/manager --webhook-enabled=false'),
    sample: {
      file: 'config/samples/simplenificluster.yaml',
      edits: [spec => Object.assign(spec, { oneNifiNodePerNode: false })]
    },
    bugs: [
      {
        issue: 79,
        summary: 'After a crash between two status writes, a new node never gets its action state.',
        pattern: /^differs:nificluster:[\s\S]*actionState: ("",|absent)/m
      },
      {
        issue: 336,
        summary: 'A change to the annotations of a storage configuration does not reach its claim.',
        pattern:
          /^(not-applied|misapplied|left-behind):persistentvolumeclaim:.*metadata\.annotations(?!.(banzai|mountPath|storageName))/m
      },
      {
        issue: 435,
        summary: 'A cluster whose type is set to internal is treated as external, and gets no pods.',
        pattern: /^field:.*:spec\.type:.*\binternal\b/m
      },
      {
        issue: 580,
        summary: 'A claim that is being deleted is taken for usable, so a new pod can refer to it and stay pending.',
        pattern: /^not-restored:persistentvolumeclaim|^differs:pod:.*claimName/m
      },
      {
        issue: 594,
        summary: 'An override in a ConfigMap or Secret is ignored if its reference has no namespace.',
        pattern: /ignores .*override(ConfigMap|SecretConfig)/m
      }
    ]
  },
  {
    name: 'opentelemetry',
    repository: 'open-telemetry/opentelemetry-operator',
    commit: 'b630f4c4ea9ca6d7a0f014958842f1a546b2639a', // 0.92.1
    explore: words('--crds config/crd/bases'),
    isResizable: true,
    sample: {
      file: 'config/samples/core_v1alpha1_opentelemetrycollector.yaml',
      edits: [spec => Object.assign(spec, { replicas: 1 })]
    },
    bugs: [
      {
        issue: 2568,
        summary: 'The HorizontalPodAutoscaler stays after the autoscaler is removed from the spec.',
        pattern: /^left-behind:horizontalpodautoscaler:[^:\n]*$/m
      },
      {
        issue: 2628,
        summary: 'The operator panics if the endpoint of a Prometheus exporter has no port.',
        pattern: /^crash:.*PrometheusExporterParser/m
      },
      {
        issue: 2651,
        summary: 'The Ingress stays after it is removed from the spec.',
        pattern: /^left-behind:ingress:[^:\n]*$/m
      },
      {
        issue: 2888,
        summary: 'The old workload stays after the mode changes.',
        pattern: /^left-behind:(deployment|daemonset|statefulset):default\/otel-collector$/m
      },
      {
        issue: 2940,
        summary: 'A node selector stays in the pod template after it is removed from the spec.',
        pattern: /^(left-behind|unrecovered):[\s\S]*template\.spec\.nodeSelector/m
      }
    ]
  }
]

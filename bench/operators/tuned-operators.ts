// kubebuilder's tutorial, and the five operators whose 28 bugs `explore` was tuned on.
//
// The commands reconstruct the runs in docs/internals/benchmarks.md. The summaries and patterns are model-labelled.
// Most are inferred from the fixes and from the reproductions of Sieve and Acto, not from the reports themselves. The
// summary of RabbitMQ's 968 has no such source.

import { type Operator, serviceAccount, words } from './operator.js'

export const tutorial: Operator = {
  name: 'cronjob',
  repository: 'kubernetes-sigs/kubebuilder',
  commit: '034c380389c00396878da8b388d42b17d55f8dd8', // 4.15.0
  explore: [],
  folder: 'docs/book/src/cronjob-tutorial/testdata/project',
  bugs: [
    {
      summary: 'The Degraded condition stays true after one failure to create a Job.',
      pattern: /^differs:cronjob:.*Degraded/m
    }
  ]
}

export const tunedOperators: readonly Operator[] = [
  {
    name: 'ot-redis',
    repository: 'OT-CONTAINER-KIT/redis-operator',
    commit: 'f1c547e26ece015c0c5cd8a8549ff277e8e7c2ab',
    explore: words('--crds config/crd/bases'),
    isResizable: true,
    sample: {
      file: 'example/redis-cluster.yaml',
      needs: [
        { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'redis-secret' }, stringData: { password: 'example' } }
      ]
    },
    bugs: [
      {
        issue: 280,
        summary: 'A change to the claim template is silently dropped.',
        pattern: /^(not-applied|misapplied|left-behind):[\s\S]*(volumeClaimTemplates|requests\.storage)/m
      },
      {
        issue: 283,
        summary: 'The operator panics if resources are not set.',
        pattern: /^crash:.*(generateContainerDef|enableRedisMonitoring)/m
      },
      { issue: 287, summary: 'The followers get no PodDisruptionBudget.', pattern: /ignores .*redisFollower\.pdb/m },
      {
        issue: 290,
        summary: 'The resources at the top of the spec have no effect.',
        pattern: /ignores .*spec\.resources/m
      },
      {
        issue: 292,
        summary: 'The operator panics if it cannot find the container for a command.',
        pattern: /^crash:.*executeCommand/m
      },
      {
        issue: 293,
        summary: 'The operator panics if redisSecret lacks a name or a key.',
        pattern: /^crash:.*getEnvironmentVariables/m
      },
      {
        issue: 474,
        summary: "The Services keep the exporter's port after the exporter is disabled.",
        pattern: /^(not-applied|misapplied|left-behind):service:.*ports/m
      },
      {
        issue: 480,
        summary: 'A pod that cannot be scheduled stays after the spec is reverted.',
        pattern: /^unrecovered:/m
      }
    ]
  },
  {
    name: 'rabbitmq',
    repository: 'rabbitmq/cluster-operator',
    commit: '4f13b9a942ad34fece0171d2174aa0264b10e947',
    explore: words('docs/examples/hello-world/rabbitmq.yaml --crds config/crd/bases --env OPERATOR_NAMESPACE=default'),
    isResizable: true,
    bugs: [
      {
        issue: 648,
        summary: "A stale view of a deleted cluster makes the operator delete its successor's StatefulSet.",
        pattern: /^deleted:statefulset:[\s\S]*^old-list:again/m
      },
      {
        issue: 653,
        summary: 'A stale view of the volume size makes the operator delete the StatefulSet.',
        pattern: /^deleted:statefulset:[\s\S]*^old-list:(expand-volumes|scale-)/m
      },
      {
        issue: 758,
        summary: 'An operator that misses a scale-up accepts the scale-down that it would otherwise refuse.',
        pattern: /StatefulSet .*\.spec\.replicas[\s\S]*^(down|gap|late):scale-/m
      },
      {
        issue: 782,
        summary: 'After a crash during a volume expansion, the claim keeps its old size.',
        pattern: /^differs:persistentvolumeclaim:.*storage/m
      },
      {
        issue: 928,
        summary: 'An override of the StatefulSet cannot remove the affinity.',
        pattern: /ignores .*override\.statefulSet.*affinity/m
      },
      {
        issue: 968,
        summary: 'An annotation stays on the Service after it is removed from the spec.',
        pattern: /^left-behind:service:.*annotations/m
      },
      {
        issue: 992,
        summary: 'A change of the storage class is silently ignored.',
        pattern: /^(not-applied|misapplied|left-behind):.*storageClassName/m
      }
    ]
  },
  {
    name: 'mongodb',
    repository: 'mongodb/mongodb-kubernetes-operator',
    commit: '902e4cf5689e2df14a69138b36ed597dfa47b178', // 0.7.4
    explore: words('--crds config/crd/bases --rbac config/rbac --rbac config/manager --env WATCH_NAMESPACE=default'),
    isResizable: true,
    sample: {
      file: 'config/samples/mongodb.com_v1_mongodbcommunity_cr.yaml',
      needs: [serviceAccount('mongodb-database')]
    },
    bugs: [
      {
        issue: 1024,
        summary: 'A new replica set with arbiters does not start.',
        pattern: /fresh start fails.*arbiters/m
      },
      {
        issue: 1054,
        summary: 'The operator panics if TLS is enabled without a CA.',
        pattern: /^crash:.*(TLS|getCaCrt)/m
      },
      {
        issue: 1055,
        summary: 'The operator panics if the list of authentication modes is empty.',
        pattern: /^crash:.*GetScramOptions/m
      },
      {
        issue: 1072,
        summary: 'The replica set does not recover from an invalid featureCompatibilityVersion.',
        pattern: /^(unrecovered|not-applied|misapplied|left-behind):[\s\S]*featureCompatibilityVersion/m
      },
      {
        issue: 1074,
        summary: 'The old Secret stays after scramCredentialsSecretName changes.',
        pattern: /^left-behind:secret:.*scram-credentials/m
      },
      {
        issue: 1252,
        summary: 'An update of the replicas in the StatefulSet override differs from a fresh start.',
        pattern: /^(not-applied|misapplied|left-behind):[\s\S]*^field:.*statefulSet\.spec\.replicas/m
      }
    ]
  },
  {
    name: 'cass',
    repository: 'k8ssandra/cass-operator',
    commit: '973cea89cad9d407fcac0f2ed388e98fdae3bc2a',
    explore: words(
      '--crds config/crd --nodes 3 --ignore seed-node --env WATCH_NAMESPACE=default --env ENABLE_WEBHOOKS=false'
    ),
    isResizable: true,
    command: words('./bin/manager --config {config}'),
    config: {
      apiVersion: 'config.k8ssandra.io/v1beta1',
      kind: 'OperatorConfig',
      leaderElection: { leaderElect: false },
      disableWebhooks: true,
      imageConfigFile: 'config/manager/image_config.yaml'
    },
    sample: {
      file: 'config/samples/example-cassdc-three-nodes-single-rack.yaml',
      edits: [
        spec => {
          spec.podTemplateSpec = undefined // It has a field that the CRD does not define.
          spec.storageConfig.cassandraDataVolumeClaimSpec.storageClassName = 'standard'
        }
      ]
    },
    bugs: [
      {
        issue: 118,
        summary: "A stale view of a deleted datacenter makes the operator delete its successor's claims (K8SSAND-559).",
        pattern: /^deleted:persistentvolumeclaim:/m
      },
      {
        issue: 315,
        summary: 'A name in replaceNodes that no pod has leaves a replacement in progress forever.',
        pattern: /nodeReplacements|ReplacingNodes/m
      },
      {
        issue: 330,
        summary: 'Labels and annotations stay on a Service after they are removed from the spec.',
        pattern: /^left-behind:service:.*(labels|annotations)/m
      },
      {
        issue: 471,
        summary: 'The tolerations in podTemplateSpec have no effect.',
        pattern: /ignores .*podTemplateSpec.*tolerations/m
      },
      {
        issue: 705,
        summary: 'The operator panics if the Secret in configSecret has no annotations.',
        pattern: /^crash:.*checkDatacenterNameAnnotation/m
      }
    ]
  },
  {
    name: 'spotahome-redis',
    repository: 'spotahome/redis-operator',
    commit: '5bf7bba0228b20c35a1e5a1e3a47396db570bcd0',
    explore: words('example/redisfailover/basic.yaml --crds manifests'),
    isResizable: true,
    command: words('./bin/manager --development'),
    bugs: [
      {
        issue: 400,
        summary: 'A change to serviceAnnotations does not reach an existing Service.',
        pattern: /^(not-applied|misapplied|left-behind):service:.*annotations/m
      },
      {
        issue: 407,
        summary: 'A change to the persistent storage does not reach the StatefulSet.',
        pattern: /^(not-applied|misapplied|left-behind):[\s\S]*(volumeClaimTemplates|spec\.redis\.storage)/m
      }
    ]
  }
]

# The one kind that all planted operators serve. Each reads only the fields that its pattern needs.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: databases.example.com
spec:
  group: example.com
  scope: Namespaced
  names: { plural: databases, singular: database, kind: Database, listKind: DatabaseList }
  versions:
    - name: v1
      served: true
      storage: true
      subresources: { status: {} }
      schema:
        openAPIV3Schema:
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              properties:
                replicas: { type: integer, minimum: 1, default: 1 }
                storage: { type: string, default: 10Gi }
                config: { type: string, default: "connections = 100" }
                tls: { type: boolean, default: false }
                image: { type: string }
                labels: { type: object, additionalProperties: { type: string } }
                backup:
                  type: object
                  properties:
                    schedule: { type: string }
            status:
              type: object
              x-kubernetes-preserve-unknown-fields: true

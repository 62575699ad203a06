# A Preview runs one build of a repository, so that people can review it.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: previews.example.com
spec:
  group: example.com
  scope: Namespaced
  names: { plural: previews, singular: preview, kind: Preview, listKind: PreviewList }
  versions:
    - name: v1
      served: true
      storage: true
      additionalPrinterColumns:
        - { name: Repository, type: string, jsonPath: .spec.repository }
        - { name: Tag, type: string, jsonPath: .spec.tag }
      schema:
        openAPIV3Schema:
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              required: [repository, tag]
              properties:
                repository: { type: string, minLength: 1 }
                tag: { type: string, minLength: 1 }
              x-kubernetes-validations:
                - { rule: self.tag != 'latest', message: "name a build: tomorrow latest is another" }
                - { rule: self.repository == oldSelf.repository, message: another repository is another preview }
    # The old version has the repository and tag in one field. The operator's webhook converts it.
    - name: v1alpha1
      served: true
      storage: false
      deprecated: true
      schema:
        openAPIV3Schema:
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              required: [image]
              properties:
                image: { type: string, pattern: "^[^:]+:[^:]+$" }

# Made by hack/gen-crds from api/; do not edit. katena serves this kind by itself.
apiVersion: "apiextensions.k8s.io/v1"
kind: "CustomResourceDefinition"
metadata:
  name: "linkexports.katena.io"
spec:
  group: "katena.io"
  scope: "Namespaced"
  names:
    kind: "LinkExport"
    plural: "linkexports"
    singular: "linkexport"
  versions:
  - name: "v1alpha1"
    served: true
    storage: true
    additionalPrinterColumns:
    - name: "Age"
      type: "date"
      jsonPath: ".metadata.creationTimestamp"
    schema:
      openAPIV3Schema:
        type: "object"
        description: "Offers objects to linked clusters."
        required: ["spec"]
        properties:
          kind:
            type: "string"
            description: "What the object is, such as Pod."
          apiVersion:
            type: "string"
            description: "APIVersion defines in which group and version of the API this object is written."
          metadata:
            type: "object"
          spec:
            type: "object"
            description: "The desired state."
            x-kubernetes-map-type: "atomic"
            required: ["links", "resources"]
            properties:
              links:
                type: "array"
                x-kubernetes-list-type: "atomic"
                items:
                  type: "string"
                description: "The ClusterLinks that may subscribe, or * for all."
              resources:
                type: "array"
                x-kubernetes-list-type: "atomic"
                items:
                  type: "object"
                  description: "Selects objects of the export's namespace, or of a cluster-scoped resource."
                  required: ["resource"]
                  properties:
                    group:
                      type: "string"
                      description: "The API group. Default: the core group."
                    resource:
                      type: "string"
                      description: "The plural name of the resource, such as deployments."
                    names:
                      type: "array"
                      x-kubernetes-list-type: "atomic"
                      items:
                        type: "string"
                      description: "Only objects with these names. Default: all."
                    selector:
                      type: "object"
                      description: "Only objects with these labels. Default: all."
                      x-kubernetes-map-type: "atomic"
                      properties:
                        matchLabels:
                          type: "object"
                          additionalProperties:
                            type: "string"
                          description: "Labels with the value that each must have."
                        matchExpressions:
                          type: "array"
                          x-kubernetes-list-type: "atomic"
                          items:
                            type: "object"
                            description: "A condition on a label."
                            required: ["key", "operator"]
                            properties:
                              key:
                                type: "string"
                                description: "The key."
                              operator:
                                type: "string"
                                description: "How key and values are compared."
                              values:
                                type: "array"
                                x-kubernetes-list-type: "atomic"
                                items:
                                  type: "string"
                                description: "The values to compare with."
                          description: "Conditions on labels."
                    manifests:
                      type: "boolean"
                      description: "For ConfigMaps and Secrets: their values are manifests, whose objects are exported in their place."
                    allowEmpty:
                      type: "boolean"
                      description: "Subscribers delete objects also while this rule, or one of its manifests, has none. Default: they keep them, and report an error."
                description: "The exported objects."

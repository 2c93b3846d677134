# Made by hack/gen-crds from api/; do not edit. katena serves this kind by itself.
apiVersion: "apiextensions.k8s.io/v1"
kind: "CustomResourceDefinition"
metadata:
  name: "movepolicies.katena.io"
spec:
  group: "katena.io"
  scope: "Namespaced"
  names:
    kind: "MovePolicy"
    plural: "movepolicies"
    singular: "movepolicy"
  versions:
  - name: "v1alpha1"
    served: true
    storage: true
    additionalPrinterColumns:
    - name: "When"
      type: "string"
      jsonPath: ".spec.when"
    - name: "Mode"
      type: "string"
      jsonPath: ".spec.mode"
    - name: "Hours"
      type: "string"
      jsonPath: ".spec.hours"
    - name: "Age"
      type: "date"
      jsonPath: ".metadata.creationTimestamp"
    schema:
      openAPIV3Schema:
        type: "object"
        description: "Controls which pods may be migrated, when and where to. If several policies select a pod, the strictest applies."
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
            required: ["selector"]
            properties:
              selector:
                type: "object"
                description: "Selects pods of the policy's namespace. An empty selector selects all."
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
              when:
                type: "string"
                enum: ["Balance", "Never", "OnDrain"]
                description: "Never: Moves are refused. OnDrain: a drain migrates the pods instead of evicting them. Balance: they are also migrated from busy nodes to idle ones."
                default: "OnDrain"
              mode:
                type: "string"
                enum: ["Auto", "Files", "Memory", "Restart"]
                description: "What is migrated with the pod, as in a Move."
                default: "Auto"
              connections:
                type: "string"
                enum: ["Close", "Keep", "Refuse"]
                description: "How open TCP connections are handled, as in a Move."
                default: "Close"
              zones:
                type: "array"
                x-kubernetes-list-type: "atomic"
                items:
                  type: "string"
                description: "Every Move goes only to nodes whose label topology.kubernetes.io/zone is one of these. Default: all nodes."
              notMoreOftenThan:
                type: "string"
                description: "How long a pod stays on a node before it may be rebalanced, such as 10m."
                default: "10m"
              hours:
                type: "string"
                description: "When pods may be rebalanced, in UTC, such as 22:00-05:30. Default: always."

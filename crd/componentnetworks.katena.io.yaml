# Made by hack/gen-crds from api/; do not edit. katena serves this kind by itself.
apiVersion: "apiextensions.k8s.io/v1"
kind: "CustomResourceDefinition"
metadata:
  name: "componentnetworks.katena.io"
spec:
  group: "katena.io"
  scope: "Namespaced"
  names:
    kind: "ComponentNetwork"
    plural: "componentnetworks"
    singular: "componentnetwork"
    shortNames: ["cn"]
  versions:
  - name: "v1alpha1"
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: "Age"
      type: "date"
      jsonPath: ".metadata.creationTimestamp"
    schema:
      openAPIV3Schema:
        type: "object"
        description: "A group of pods with leader election: one pod leads while the others stand by."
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
                description: "Selects the pods. A pod that several networks select belongs to the oldest one."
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
              minMembers:
                type: "integer"
                format: "int32"
                description: "With fewer members the network is not Ready, but it still has a leader."
                default: 1
              maxMembers:
                type: "integer"
                format: "int32"
                description: "The maximum number of members, at most 100. Additional pods wait until there is a vacancy."
                default: 100
              churnWindowSeconds:
                type: "integer"
                format: "int32"
                description: "How long a lost member is counted, in seconds."
                default: 600
              leaderService:
                type: "string"
                description: "The name of a Service to create, which routes only to the leader's ports."
              scale:
                type: "string"
                description: "A Deployment that is scaled to minMembers replicas, plus one for each pod that was lost within churnWindowSeconds."
              partition:
                type: "string"
                enum: ["Available", "Strict"]
                description: "Available: each side of a partition has a leader. Strict: only a side with more than half of the voting nodes has one. Cannot be changed."
                default: "Available"
              checkpoints:
                type: "object"
                description: "Limits for the checkpoints of each Work."
                properties:
                  keep:
                    type: "integer"
                    format: "int32"
                    description: "How many of the newest checkpoint files are kept, at most 16."
                    default: 3
                  maxBytes:
                    x-kubernetes-int-or-string: true
                    description: "The maximum size of one checkpoint file, at most 1Gi."
                    default: "64Mi"
          status:
            type: "object"
            description: "The observed state."
            properties:
              leader:
                type: "string"
                description: "The pod that is elected leader."
              term:
                type: "integer"
                format: "int64"
                description: "Increases with each new leader, and can be used as a fencing token."
              since:
                type: "string"
                format: "date-time"
                description: "When the term began."
              reason:
                type: "string"
                description: "Why the previous term ended."
              members:
                type: "array"
                x-kubernetes-list-type: "atomic"
                items:
                  type: "object"
                  description: "A pod that is ready and reachable."
                  properties:
                    pod:
                      type: "string"
                      description: "The name of the pod."
                    uid:
                      type: "string"
                      description: "The uid of the pod."
                    node:
                      type: "string"
                      description: "The node that runs the pod."
                    since:
                      type: "string"
                      format: "date-time"
                      description: "When the pod joined."
                    restarts:
                      type: "integer"
                      format: "int64"
                      description: "The restart count of its containers when it joined."
                    takesWork:
                      type: "boolean"
                      description: "Whether the pod has an emptyDir at /var/run/katena, which it needs to receive Works."
                description: "The members, in the order in which they joined. The first is the leader."
              left:
                type: "array"
                x-kubernetes-list-type: "atomic"
                items:
                  type: "object"
                  description: "A member that has failed."
                  properties:
                    pod:
                      type: "string"
                      description: "The name of the pod."
                    uid:
                      type: "string"
                      description: "The uid of the pod."
                    time:
                      type: "string"
                      format: "date-time"
                      description: "When the failure was noticed."
                    reason:
                      type: "string"
                      description: "Why the member was lost."
                description: "Members that were lost within churnWindowSeconds."
              work:
                type: "integer"
                format: "int32"
                description: "The number of its unfinished Works."
              conditions:
                type: "array"
                x-kubernetes-list-type: "atomic"
                items:
                  type: "object"
                  description: "One aspect of an object's state: whether it holds, since when and why."
                  required: ["type", "status", "lastTransitionTime", "reason", "message"]
                  properties:
                    type:
                      type: "string"
                      description: "The type."
                    status:
                      type: "string"
                      description: "True, False or Unknown."
                    observedGeneration:
                      type: "integer"
                      format: "int64"
                      description: "The generation of the object that this status describes."
                    lastTransitionTime:
                      type: "string"
                      format: "date-time"
                      description: "When the status last changed."
                    reason:
                      type: "string"
                      description: "A machine-readable reason."
                    message:
                      type: "string"
                      description: "A human-readable message."
                description: "Ready; and Degraded if leaderService or scale cannot be applied."

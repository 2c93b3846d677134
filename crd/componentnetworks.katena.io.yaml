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
        description: "Pods of which one leads while the others stand by."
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
            description: "What is wanted."
            required: ["selector"]
            properties:
              selector:
                type: "object"
                description: "Its pods. One that several networks select is in the oldest."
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
                description: "With fewer members it is not Ready, but has a leader all the same."
                default: 1
              maxMembers:
                type: "integer"
                format: "int32"
                description: "Further pods wait outside. 100 at most."
                default: 100
              churnWindowSeconds:
                type: "integer"
                format: "int32"
                description: "How long the loss of a member is remembered."
                default: 600
              leaderService:
                type: "string"
                description: "The name of a Service to make, which leads to the ports of the leader alone."
              scale:
                type: "string"
                description: "A Deployment that gets minMembers replicas, and one more for each pod that was lost within the window."
              partition:
                type: "string"
                enum: ["Available", "Strict"]
                description: "Available: each side of a partition has a leader. Strict: only one with more than half of the voting nodes. It cannot be changed."
                default: "Available"
              checkpoints:
                type: "object"
                description: "What is kept for each Work."
                properties:
                  keep:
                    type: "integer"
                    format: "int32"
                    description: "So many of the newest files are kept; 16 at most."
                    default: 3
                  maxBytes:
                    x-kubernetes-int-or-string: true
                    description: "How large one may be; 1Gi at most."
                    default: "64Mi"
          status:
            type: "object"
            description: "What is, as the cluster sees it."
            properties:
              leader:
                type: "string"
                description: "The pod that is to lead."
              term:
                type: "integer"
                format: "int64"
                description: "Grows with each leader: a fencing token."
              since:
                type: "string"
                format: "date-time"
                description: "When the term began."
              reason:
                type: "string"
                description: "Why the term before has ended."
              members:
                type: "array"
                x-kubernetes-list-type: "atomic"
                items:
                  type: "object"
                  description: "A pod that is ready and can be reached."
                  properties:
                    pod:
                      type: "string"
                      description: "Its name."
                    uid:
                      type: "string"
                      description: "That of the pod."
                    node:
                      type: "string"
                      description: "Where it runs."
                    since:
                      type: "string"
                      format: "date-time"
                      description: "When it has joined."
                    restarts:
                      type: "integer"
                      format: "int64"
                      description: "How often its containers had been restarted then."
                    takesWork:
                      type: "boolean"
                      description: "Whether it has an emptyDir at /var/run/katena."
                description: "In the order in which they have joined. The first leads."
              left:
                type: "array"
                x-kubernetes-list-type: "atomic"
                items:
                  type: "object"
                  description: "A member that has failed."
                  properties:
                    pod:
                      type: "string"
                      description: "Its name."
                    uid:
                      type: "string"
                      description: "That of the pod."
                    time:
                      type: "string"
                      format: "date-time"
                      description: "When that was noticed."
                    reason:
                      type: "string"
                      description: "What was wrong with it."
                description: "Members that were lost within the window."
              work:
                type: "integer"
                format: "int32"
                description: "How many of its Works have not ended."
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
                      description: "The generation of the wish that this status is about."
                    lastTransitionTime:
                      type: "string"
                      format: "date-time"
                      description: "When the status last changed."
                    reason:
                      type: "string"
                      description: "Why, in one word for machines."
                    message:
                      type: "string"
                      description: "What it is about, in words for people."
                description: "Ready; and Degraded, where leaderService or scale cannot be followed."

# Made by hack/gen-crds from api/; do not edit. katena serves this kind by itself.
apiVersion: "apiextensions.k8s.io/v1"
kind: "CustomResourceDefinition"
metadata:
  name: "oracles.katena.io"
spec:
  group: "katena.io"
  scope: "Namespaced"
  names:
    kind: "Oracle"
    plural: "oracles"
    singular: "oracle"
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
        description: "Runs a container on several nodes, and publishes the median of the numbers that it prints, signed by those nodes."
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
            required: ["template"]
            properties:
              template:
                type: "object"
                x-kubernetes-preserve-unknown-fields: true
                description: "The pod. Its first container keeps running, and prints each reading as a line with one decimal number."
              witnesses:
                type: "integer"
                format: "int32"
                description: "On how many nodes the pod runs, from 1 to 7."
                default: 3
              everySeconds:
                type: "integer"
                format: "int32"
                description: "The interval between readings, from 5 to 3600."
                default: 60
              unit:
                type: "string"
                description: "The unit of the value, for display."
              minChange:
                type: "string"
                description: "A decimal number. A smaller change of the value is not written."
              tolerance:
                type: "string"
                description: "A decimal number: how far the remaining readings may differ while some are missing. Default: a tenth of the value."
              author:
                type: "object"
                description: "The user who last changed the spec. Set by the API server."
                properties:
                  username:
                    type: "string"
                    description: "The name of the user."
                  groups:
                    type: "array"
                    x-kubernetes-list-type: "atomic"
                    items:
                      type: "string"
                    description: "The groups that the user had then."
              agents:
                type: "array"
                x-kubernetes-list-type: "atomic"
                items:
                  type: "object"
                  description: "An agent that may be a witness of an Oracle."
                  required: ["name"]
                  properties:
                    name:
                      type: "string"
                      description: "The name of its Node."
                    key:
                      type: "string"
                      description: "Its Ed25519 public key, in hexadecimal. Default: the one that the agent had when it was added here."
                description: "Up to 16 agents that may be witnesses, besides the servers. Adding one takes the permission to update its Node."
          status:
            type: "object"
            description: "The observed state."
            properties:
              value:
                type: "string"
                description: "The median of the readings, as a decimal number."
              time:
                type: "string"
                format: "date-time"
                description: "When it was read."
              record:
                type: "object"
                description: "The signed observations. Every node verifies them before it accepts a change."
                required: ["seed"]
                properties:
                  seed:
                    type: "string"
                    description: "The chain's seed when observation began, from which the witnesses are drawn."
                  latest:
                    type: "object"
                    description: "The newest observation that was written."
                    required: ["cluster", "specHash", "slot"]
                    properties:
                      cluster:
                        type: "string"
                        description: "The ID of the chain."
                      specHash:
                        type: "string"
                        description: "The hash of the spec that was observed."
                      slot:
                        type: "integer"
                        format: "int64"
                        description: "The start of the interval, in Unix time."
                      nodes:
                        type: "array"
                        x-kubernetes-list-type: "atomic"
                        items:
                          type: "string"
                        description: "The nodes that had the Service's pods, or that run the Oracle's pods."
                      tolerances:
                        type: "array"
                        x-kubernetes-list-type: "atomic"
                        items:
                          type: "integer"
                          format: "int64"
                        description: "For each value, how far the missing witnesses may be able to move its median. Default: a tenth of the value."
                      values:
                        type: "array"
                        x-kubernetes-list-type: "atomic"
                        items:
                          type: "integer"
                          format: "int64"
                        description: "The medians. Of an Oracle: the reading in millionths. Of a ServiceObjective: 1 for up or 0 for down, and then the day's observed seconds, failed seconds, responses, and sum of latencies in microseconds."
                      signatures:
                        type: "array"
                        x-kubernetes-list-type: "atomic"
                        items:
                          type: "object"
                          description: "The values of one witness."
                          required: ["node", "key", "signature"]
                          properties:
                            node:
                              type: "string"
                              description: "The name of the witness."
                            key:
                              type: "string"
                              description: "Its Ed25519 public key, in hexadecimal."
                            values:
                              type: "array"
                              x-kubernetes-list-type: "atomic"
                              items:
                                type: "integer"
                                format: "int64"
                              description: "What it has observed."
                            signature:
                              type: "string"
                              description: "In hexadecimal."
                        description: "What each witness has signed."
                      absent:
                        type: "array"
                        x-kubernetes-list-type: "atomic"
                        items:
                          type: "string"
                        description: "The nodes that were down, and so were drawn last as witnesses of a ServiceObjective."
                  changes:
                    type: "array"
                    x-kubernetes-list-type: "atomic"
                    items:
                      type: "object"
                      description: "What a majority of the witnesses have signed for one slot."
                      required: ["cluster", "specHash", "slot"]
                      properties:
                        cluster:
                          type: "string"
                          description: "The ID of the chain."
                        specHash:
                          type: "string"
                          description: "The hash of the spec that was observed."
                        slot:
                          type: "integer"
                          format: "int64"
                          description: "The start of the interval, in Unix time."
                        nodes:
                          type: "array"
                          x-kubernetes-list-type: "atomic"
                          items:
                            type: "string"
                          description: "The nodes that had the Service's pods, or that run the Oracle's pods."
                        tolerances:
                          type: "array"
                          x-kubernetes-list-type: "atomic"
                          items:
                            type: "integer"
                            format: "int64"
                          description: "For each value, how far the missing witnesses may be able to move its median. Default: a tenth of the value."
                        values:
                          type: "array"
                          x-kubernetes-list-type: "atomic"
                          items:
                            type: "integer"
                            format: "int64"
                          description: "The medians. Of an Oracle: the reading in millionths. Of a ServiceObjective: 1 for up or 0 for down, and then the day's observed seconds, failed seconds, responses, and sum of latencies in microseconds."
                        signatures:
                          type: "array"
                          x-kubernetes-list-type: "atomic"
                          items:
                            type: "object"
                            description: "The values of one witness."
                            required: ["node", "key", "signature"]
                            properties:
                              node:
                                type: "string"
                                description: "The name of the witness."
                              key:
                                type: "string"
                                description: "Its Ed25519 public key, in hexadecimal."
                              values:
                                type: "array"
                                x-kubernetes-list-type: "atomic"
                                items:
                                  type: "integer"
                                  format: "int64"
                                description: "What it has observed."
                              signature:
                                type: "string"
                                description: "In hexadecimal."
                          description: "What each witness has signed."
                        absent:
                          type: "array"
                          x-kubernetes-list-type: "atomic"
                          items:
                            type: "string"
                          description: "The nodes that were down, and so were drawn last as witnesses of a ServiceObjective."
                    description: "Of a ServiceObjective: the last 32 changes between up and down, oldest first."
                  days:
                    type: "array"
                    x-kubernetes-list-type: "atomic"
                    items:
                      type: "object"
                      description: "What a majority of the witnesses have signed for one slot."
                      required: ["cluster", "specHash", "slot"]
                      properties:
                        cluster:
                          type: "string"
                          description: "The ID of the chain."
                        specHash:
                          type: "string"
                          description: "The hash of the spec that was observed."
                        slot:
                          type: "integer"
                          format: "int64"
                          description: "The start of the interval, in Unix time."
                        nodes:
                          type: "array"
                          x-kubernetes-list-type: "atomic"
                          items:
                            type: "string"
                          description: "The nodes that had the Service's pods, or that run the Oracle's pods."
                        tolerances:
                          type: "array"
                          x-kubernetes-list-type: "atomic"
                          items:
                            type: "integer"
                            format: "int64"
                          description: "For each value, how far the missing witnesses may be able to move its median. Default: a tenth of the value."
                        values:
                          type: "array"
                          x-kubernetes-list-type: "atomic"
                          items:
                            type: "integer"
                            format: "int64"
                          description: "The medians. Of an Oracle: the reading in millionths. Of a ServiceObjective: 1 for up or 0 for down, and then the day's observed seconds, failed seconds, responses, and sum of latencies in microseconds."
                        signatures:
                          type: "array"
                          x-kubernetes-list-type: "atomic"
                          items:
                            type: "object"
                            description: "The values of one witness."
                            required: ["node", "key", "signature"]
                            properties:
                              node:
                                type: "string"
                                description: "The name of the witness."
                              key:
                                type: "string"
                                description: "Its Ed25519 public key, in hexadecimal."
                              values:
                                type: "array"
                                x-kubernetes-list-type: "atomic"
                                items:
                                  type: "integer"
                                  format: "int64"
                                description: "What it has observed."
                              signature:
                                type: "string"
                                description: "In hexadecimal."
                          description: "What each witness has signed."
                        absent:
                          type: "array"
                          x-kubernetes-list-type: "atomic"
                          items:
                            type: "string"
                          description: "The nodes that were down, and so were drawn last as witnesses of a ServiceObjective."
                    description: "Of a ServiceObjective: the last observation of each of 30 earlier days, oldest first."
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
                description: "Witnessed: a majority has signed the last reading. Degraded: a witness is missing."

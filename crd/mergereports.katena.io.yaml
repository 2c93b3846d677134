# Made by hack/gen-crds from api/; do not edit. katena serves this kind by itself.
apiVersion: "apiextensions.k8s.io/v1"
kind: "CustomResourceDefinition"
metadata:
  name: "mergereports.katena.io"
spec:
  group: "katena.io"
  scope: "Cluster"
  names:
    kind: "MergeReport"
    plural: "mergereports"
    singular: "mergereport"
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
        description: "What happened when the sides of a network partition were merged. katena chain merges prints it, with the items that need a decision."
        properties:
          kind:
            type: "string"
            description: "What the object is, such as Pod."
          apiVersion:
            type: "string"
            description: "APIVersion defines in which group and version of the API this object is written."
          metadata:
            type: "object"
          start:
            type: "string"
            format: "date-time"
            description: "When the partition was first noticed."
          end:
            type: "string"
            format: "date-time"
            description: "When the last side left its branch."
          sides:
            type: "array"
            x-kubernetes-list-type: "atomic"
            items:
              type: "object"
              description: "Nodes that reached each other during the partition."
              properties:
                nodes:
                  type: "array"
                  x-kubernetes-list-type: "atomic"
                  items:
                    type: "string"
                  description: "The names of its nodes."
                prevailed:
                  type: "boolean"
                  description: "Whether its branch of the chain was kept. The other sides' writes were replayed on it."
                byWitness:
                  type: "boolean"
                  description: "It acted as the majority because it reached the witness. Two such sides behaved as under the policy Available."
            description: "The side that prevailed, then the others."
          reachedWitness:
            type: "array"
            x-kubernetes-list-type: "atomic"
            items:
              type: "string"
            description: "The nodes whose side was the majority because it reached the witness."
          writes:
            type: "array"
            x-kubernetes-list-type: "atomic"
            items:
              type: "object"
              description: "The outcome of the writes that one node accepted on a side that did not prevail."
              properties:
                node:
                  type: "string"
                  description: "The node that accepted them."
                merged:
                  type: "array"
                  x-kubernetes-list-type: "atomic"
                  items:
                    type: "object"
                    description: "A number of objects or writes of one kind."
                    properties:
                      kind:
                        type: "string"
                        description: "The kind of the objects."
                      namespace:
                        type: "string"
                        description: "Their namespace."
                      count:
                        type: "integer"
                        format: "int64"
                        description: "How many."
                  description: "How many objects have writes that were merged. Events and Leases are not counted."
                mergedOmitted:
                  type: "integer"
                  format: "int64"
                  description: "How many more objects there are."
                notReplayed:
                  type: "array"
                  x-kubernetes-list-type: "atomic"
                  items:
                    type: "object"
                    description: "A write by a user that was not replayed, or only in part."
                    properties:
                      kind:
                        type: "string"
                        description: "The kind of the object."
                      namespace:
                        type: "string"
                        description: "The object's namespace."
                      name:
                        type: "string"
                        description: "The object's name."
                      verb:
                        type: "string"
                        description: "The verb of the request: create, update, patch, apply or delete."
                      subresource:
                        type: "string"
                        description: "The part of the object that it changed, such as scale."
                      user:
                        type: "string"
                        description: "Who made the write."
                      time:
                        type: "string"
                        format: "date-time"
                        description: "When it was accepted."
                      outcome:
                        type: "string"
                        enum: ["Dropped", "Lost", "PartlyLost", "Superseded"]
                        description: "Lost or PartlyLost: it conflicted with another side. Superseded: a later write of its own side replaced it. Dropped: it has no effect after the merge."
                      reason:
                        type: "string"
                        description: "Why it was not replayed. Contains no values of the object."
                  description: "Users' writes that were not replayed, the lost ones first."
                notReplayedOmitted:
                  type: "integer"
                  format: "int64"
                  description: "How many more there are."
                routineDropped:
                  type: "array"
                  x-kubernetes-list-type: "atomic"
                  items:
                    type: "object"
                    description: "A number of objects or writes of one kind."
                    properties:
                      kind:
                        type: "string"
                        description: "The kind of the objects."
                      namespace:
                        type: "string"
                        description: "Their namespace."
                      count:
                        type: "integer"
                        format: "int64"
                        description: "How many."
                  description: "How many writes of controllers and kubelets, and of statuses, were not replayed."
            description: "One item for each node whose writes were replayed."
          ranTwice:
            type: "array"
            x-kubernetes-list-type: "atomic"
            items:
              type: "object"
              description: "A workload that ran on two sides."
              properties:
                what:
                  type: "string"
                  enum: ["CronJob", "Job", "Lease", "Replicas", "StatefulSetPod"]
                  description: "Job: pods of a Job. CronJob: scheduled runs. StatefulSetPod: two pods with the same name. Replicas: replicas and their replacements. Lease: two holders."
                namespace:
                  type: "string"
                  description: "The workload's namespace."
                name:
                  type: "string"
                  description: "The name of the Job, CronJob, pod, ReplicaSet or Lease."
                instances:
                  type: "array"
                  x-kubernetes-list-type: "atomic"
                  items:
                    type: "string"
                  description: "The first of the pods, Jobs or holders."
                count:
                  type: "integer"
                  format: "int64"
                  description: "How many of those there are."
            description: "The workloads that ran on two sides."
          ranTwiceOmitted:
            type: "integer"
            format: "int64"
            description: "How many more there are."
          incomplete:
            type: "boolean"
            description: "Part of the history was pruned, or was too long to be reported."
          majorityLost:
            type: "boolean"
            description: "A side that acted as the majority without a quorum, by the witness or a taint, did not prevail. Its conditional writes and leader elections may have succeeded on another side too."

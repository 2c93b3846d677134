# Made by hack/gen-crds from api/; do not edit. katena serves this kind by itself.
apiVersion: "apiextensions.k8s.io/v1"
kind: "CustomResourceDefinition"
metadata:
  name: "works.katena.io"
spec:
  group: "katena.io"
  scope: "Namespaced"
  names:
    kind: "Work"
    plural: "works"
    singular: "work"
  versions:
  - name: "v1alpha1"
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: "Network"
      type: "string"
      jsonPath: ".spec.network"
    - name: "Phase"
      type: "string"
      jsonPath: ".status.phase"
    - name: "Age"
      type: "date"
      jsonPath: ".metadata.creationTimestamp"
    schema:
      openAPIV3Schema:
        type: "object"
        description: "A task for one member of a ComponentNetwork. If that member fails, another one continues it."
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
            required: ["network"]
            properties:
              network:
                type: "string"
                description: "A ComponentNetwork in the same namespace. Cannot be changed."
              data:
                x-kubernetes-preserve-unknown-fields: true
                description: "The contents of the member's file data: a string unchanged, anything else as JSON. Cannot be changed."
              retries:
                type: "integer"
                format: "int32"
                description: "How many times it may be reassigned."
                default: 3
              deadlineSeconds:
                type: "integer"
                format: "int32"
                description: "The time limit for all attempts together, counted from the first."
          status:
            type: "object"
            description: "The observed state."
            properties:
              phase:
                type: "string"
                enum: ["Assigned", "Failed", "Finished", "Pending", "Running"]
                description: "Assigned: a member was chosen. Running: the member has received the directory."
              component:
                type: "string"
                description: "The pod that it is, or was last, assigned to."
              componentUID:
                type: "string"
                description: "The uid of the pod."
              attempts:
                type: "integer"
                format: "int32"
                description: "How many times it has been assigned."
              checkpoints:
                type: "array"
                x-kubernetes-list-type: "atomic"
                items:
                  type: "object"
                  description: "A file that a member has put into the directory of its Work."
                  properties:
                    type:
                      type: "string"
                      description: "The name of the file."
                    digest:
                      type: "string"
                      description: "Its SHA-256."
                    size:
                      type: "integer"
                      format: "int64"
                      description: "In bytes."
                    time:
                      type: "string"
                      format: "date-time"
                      description: "When it was stored."
                    by:
                      type: "string"
                      description: "The pod that wrote it."
                description: "The checkpoints that the next member would receive, the newest last."
              copies:
                type: "array"
                x-kubernetes-list-type: "atomic"
                items:
                  type: "string"
                description: "The nodes that store the checkpoints."
              message:
                type: "string"
                description: "The last error, or what the Work is waiting for."
              result:
                type: "string"
                description: "The first 4 KiB of the file finished."
              startTime:
                type: "string"
                format: "date-time"
                description: "When it was first assigned."
              completionTime:
                type: "string"
                format: "date-time"
                description: "When it finished or failed."

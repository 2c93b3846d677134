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
        description: "A task for one member of a ComponentNetwork, which another goes on with when that one fails."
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
            required: ["network"]
            properties:
              network:
                type: "string"
                description: "A ComponentNetwork of the same namespace. It cannot be changed."
              data:
                x-kubernetes-preserve-unknown-fields: true
                description: "What the member finds in the file data: a text as it is, anything else as JSON. It cannot be changed."
              retries:
                type: "integer"
                format: "int32"
                description: "How often it is given out again."
                default: 3
              deadlineSeconds:
                type: "integer"
                format: "int32"
                description: "How long all attempts together may take, from the first on."
          status:
            type: "object"
            description: "What is, as the cluster sees it."
            properties:
              phase:
                type: "string"
                enum: ["Assigned", "Failed", "Finished", "Pending", "Running"]
                description: "Assigned: a member is chosen. Running: it has the folder."
              component:
                type: "string"
                description: "The pod that has it, or had it last."
              componentUID:
                type: "string"
                description: "That of the pod."
              attempts:
                type: "integer"
                format: "int32"
                description: "How often it has been given out."
              checkpoints:
                type: "array"
                x-kubernetes-list-type: "atomic"
                items:
                  type: "object"
                  description: "A file that a member has put into the folder of its Work."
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
                      description: "The pod that has written it."
                description: "What the next member would find, the newest last."
              copies:
                type: "array"
                x-kubernetes-list-type: "atomic"
                items:
                  type: "string"
                description: "The nodes that have the checkpoints."
              message:
                type: "string"
                description: "What has gone wrong, or what it waits for."
              result:
                type: "string"
                description: "The first 4 KiB of the file finished."
              startTime:
                type: "string"
                format: "date-time"
                description: "When it was first given out."
              completionTime:
                type: "string"
                format: "date-time"
                description: "When it has ended."

# Made by hack/gen-crds from api/; do not edit. katena serves this kind by itself.
apiVersion: "apiextensions.k8s.io/v1"
kind: "CustomResourceDefinition"
metadata:
  name: "moves.katena.io"
spec:
  group: "katena.io"
  scope: "Namespaced"
  names:
    kind: "Move"
    plural: "moves"
    singular: "move"
  versions:
  - name: "v1alpha1"
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: "Pod"
      type: "string"
      jsonPath: ".spec.pod"
    - name: "Phase"
      type: "string"
      jsonPath: ".status.phase"
    - name: "Age"
      type: "date"
      jsonPath: ".metadata.creationTimestamp"
    - name: "Reason"
      type: "string"
      jsonPath: ".status.reason"
      priority: 1
    schema:
      openAPIV3Schema:
        type: "object"
        description: "A live migration of a running pod to another node, with its memory or its files."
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
            required: ["pod"]
            properties:
              pod:
                type: "string"
                description: "The pod, in the Move's namespace."
              node:
                type: "string"
                description: "The target node. Default: the best node that fits."
              mode:
                type: "string"
                enum: ["Auto", "Files", "Memory", "Restart"]
                description: "What is migrated. Memory: the running processes and their files. Files: writable layers and emptyDir volumes. Restart: nothing. Auto: Memory if the pod and the nodes allow it, otherwise Files."
                default: "Auto"
              connections:
                type: "string"
                enum: ["Close", "Keep", "Refuse"]
                description: "Close: open TCP connections are closed. Keep: they are migrated with the pod's IP address; only in mode Memory. Refuse: a pod with open connections is not migrated."
                default: "Close"
              timeoutSeconds:
                type: "integer"
                format: "int32"
                description: "After this many seconds the migration is cancelled, unless the pod has already been handed over."
                default: 120
          status:
            type: "object"
            description: "The observed state."
            properties:
              phase:
                type: "string"
                enum: ["Failed", "Pending", "Preparing", "Resuming", "Saving", "Sending", "Succeeded"]
                description: "The current phase."
              reason:
                type: "string"
                description: "Why the migration failed."
              podUID:
                type: "string"
                description: "The uid of the migrated pod."
              from:
                type: "string"
                description: "The node that the pod is migrated from."
              to:
                type: "string"
                description: "The target node."
              mode:
                type: "string"
                enum: ["Files", "Memory", "Restart"]
                description: "What is migrated with the pod."
              savedMillis:
                type: "integer"
                format: "int64"
                description: "How long it took to freeze and checkpoint the pod."
              sentMillis:
                type: "integer"
                format: "int64"
                description: "How much longer it took until the target had received everything. Sending begins during the checkpoint."
              resumedMillis:
                type: "integer"
                format: "int64"
                description: "How long it took to restore the containers."
              awayMillis:
                type: "integer"
                format: "int64"
                description: "The pod's downtime in milliseconds."
              bytes:
                type: "integer"
                format: "int64"
                description: "The number of bytes that were sent, after compression."
              closedConnections:
                type: "integer"
                format: "int32"
                description: "The number of open TCP connections that the migration closed."
              keptConnections:
                type: "integer"
                format: "int32"
                description: "The number of connected TCP sockets that were migrated."
              completionTime:
                type: "string"
                format: "date-time"
                description: "When the migration ended. The Move is deleted an hour later, or once it and 20 later Moves of its pod have succeeded."
              bytesAhead:
                type: "integer"
                format: "int64"
                description: "The bytes of memory that were pre-copied while the pod was running. Absent if the source's kernel does not track dirty pages."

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
        description: "Takes a running pod to another node, with its memory or its files."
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
            description: "What is wanted."
            required: ["pod"]
            properties:
              pod:
                type: "string"
                description: "The pod, in the Move's namespace."
              node:
                type: "string"
                description: "Where it is to go. Left out: the best node that fits."
              mode:
                type: "string"
                enum: ["Auto", "Files", "Memory", "Restart"]
                description: "What goes along. Memory: the running programs and their files. Files: writable layers and emptyDir volumes. Restart: nothing. Auto: Memory where pod and nodes allow it, else Files."
                default: "Auto"
              connections:
                type: "string"
                enum: ["Close", "Keep", "Refuse"]
                description: "Close: open TCP connections end. Keep: they go along, and so does the address; in mode Memory. Refuse: a pod that has some stays."
                default: "Close"
              timeoutSeconds:
                type: "integer"
                format: "int32"
                description: "After so long the pod stays where it is, unless it has been handed over."
                default: 120
          status:
            type: "object"
            description: "What is, as the cluster sees it."
            properties:
              phase:
                type: "string"
                enum: ["Failed", "Pending", "Preparing", "Resuming", "Saving", "Sending", "Succeeded"]
                description: "How far it is."
              reason:
                type: "string"
                description: "Why it has failed."
              podUID:
                type: "string"
                description: "Which pod of that name it is about."
              from:
                type: "string"
                description: "The node that the pod leaves."
              to:
                type: "string"
                description: "The node that it goes to."
              mode:
                type: "string"
                enum: ["Files", "Memory", "Restart"]
                description: "What goes along."
              savedMillis:
                type: "integer"
                format: "int64"
                description: "How long it took to halt and save the pod."
              sentMillis:
                type: "integer"
                format: "int64"
                description: "How much longer it took until the target had all of that. Sending begins while the pod is saved."
              resumedMillis:
                type: "integer"
                format: "int64"
                description: "How long it took to bring the containers back."
              awayMillis:
                type: "integer"
                format: "int64"
                description: "How long the pod did not run."
              bytes:
                type: "integer"
                format: "int64"
                description: "How much was sent, compressed."
              closedConnections:
                type: "integer"
                format: "int32"
                description: "How many TCP connections were open, and ended by the move."
              keptConnections:
                type: "integer"
                format: "int32"
                description: "How many TCP sockets were connected, and went along."
              completionTime:
                type: "string"
                format: "date-time"
                description: "When it ended. It is deleted an hour later, or when it has succeeded and 20 later Moves of its pod have, too."
              bytesAhead:
                type: "integer"
                format: "int64"
                description: "How much memory was sent while the pod still ran. Absent where the source's kernel does not track written pages."

# Made by hack/gen-crds from api/; do not edit. katena serves this kind by itself.
apiVersion: "apiextensions.k8s.io/v1"
kind: "CustomResourceDefinition"
metadata:
  name: "claimsnapshots.katena.io"
spec:
  group: "katena.io"
  scope: "Namespaced"
  names:
    kind: "ClaimSnapshot"
    plural: "claimsnapshots"
    singular: "claimsnapshot"
  versions:
  - name: "v1alpha1"
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: "Claim"
      type: "string"
      jsonPath: ".spec.claim"
    - name: "Age"
      type: "date"
      jsonPath: ".metadata.creationTimestamp"
    - name: "Message"
      type: "string"
      jsonPath: ".status.message"
      priority: 1
    schema:
      openAPIV3Schema:
        type: "object"
        description: "A point-in-time snapshot of a local or replicated volume. A new claim refers to it in dataSourceRef."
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
            required: ["claim"]
            properties:
              claim:
                type: "string"
                description: "A PersistentVolumeClaim in the same namespace."
          status:
            type: "object"
            description: "The observed state."
            properties:
              readyToUse:
                type: "boolean"
                description: "Whether a claim can be created from the snapshot."
              message:
                type: "string"
                description: "Why the snapshot is not ready."
              creationTime:
                type: "string"
                format: "date-time"
                description: "When the snapshot was taken."
              restoreSize:
                x-kubernetes-int-or-string: true
                description: "The minimum size that a claim created from the snapshot must request."
              node:
                type: "string"
                description: "The node whose disk stores the snapshot."
              volume:
                type: "string"
                description: "The PersistentVolume that the snapshot was taken of."
              copy:
                type: "string"
                description: "The snapshot's name on that node, derived from its contents."

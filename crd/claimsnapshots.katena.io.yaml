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
        description: "The data of a local or kept volume at one moment. A new claim names it in dataSourceRef."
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
            required: ["claim"]
            properties:
              claim:
                type: "string"
                description: "A PersistentVolumeClaim in the same namespace."
          status:
            type: "object"
            description: "What is, as the cluster sees it."
            properties:
              readyToUse:
                type: "boolean"
                description: "Whether a claim can be made from it."
              message:
                type: "string"
                description: "Why it is not ready."
              creationTime:
                type: "string"
                format: "date-time"
                description: "When it was taken."
              restoreSize:
                x-kubernetes-int-or-string: true
                description: "What a claim that is made from it has to ask for at least."
              node:
                type: "string"
                description: "The node on whose disk it lies."
              volume:
                type: "string"
                description: "The PersistentVolume that it was taken of."
              copy:
                type: "string"
                description: "Its name on that node, which follows from its contents."

# Made by hack/gen-crds from api/; do not edit. katena serves this kind by itself.
apiVersion: "apiextensions.k8s.io/v1"
kind: "CustomResourceDefinition"
metadata:
  name: "linksubscriptions.katena.io"
spec:
  group: "katena.io"
  scope: "Namespaced"
  names:
    kind: "LinkSubscription"
    plural: "linksubscriptions"
    singular: "linksubscription"
  versions:
  - name: "v1alpha1"
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: "Link"
      type: "string"
      jsonPath: ".spec.link"
    - name: "Export"
      type: "string"
      jsonPath: ".spec.export"
    - name: "Age"
      type: "date"
      jsonPath: ".metadata.creationTimestamp"
    schema:
      openAPIV3Schema:
        type: "object"
        description: "Applies the objects that a linked cluster exports."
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
            required: ["link", "export", "serviceAccountName"]
            properties:
              link:
                type: "string"
                description: "The ClusterLink to the exporting cluster. It must have a URL."
              export:
                type: "string"
                description: "The LinkExport in that cluster, as NAMESPACE/NAME."
              serviceAccountName:
                type: "string"
                description: "The ServiceAccount of this namespace that applies the objects."
              prune:
                type: "boolean"
                description: "Whether objects that are no longer exported are deleted."
                default: true
          status:
            type: "object"
            description: "The observed state."
            properties:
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
                description: "Synced: whether the export is applied."
              observedGeneration:
                type: "integer"
                format: "int64"
                description: "The generation that the condition refers to."
              revision:
                type: "string"
                description: "Changes whenever the accepted content does."
              height:
                type: "integer"
                format: "int64"
                description: "The final block of the exporting cluster at which that content was proven."
              hash:
                type: "string"
                description: "The hash of that block."
              series:
                type: "string"
                description: "Identifies the history that the block belongs to."
              objects:
                type: "array"
                x-kubernetes-list-type: "atomic"
                items:
                  type: "object"
                  description: "An object that a subscription manages."
                  properties:
                    group:
                      type: "string"
                      description: "Its API group."
                    kind:
                      type: "string"
                      description: "Its kind."
                    namespace:
                      type: "string"
                      description: "Its namespace."
                    name:
                      type: "string"
                      description: "Its name."
                description: "The objects that the subscription manages."

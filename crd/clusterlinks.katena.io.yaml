# Made by hack/gen-crds from api/; do not edit. katena serves this kind by itself.
apiVersion: "apiextensions.k8s.io/v1"
kind: "CustomResourceDefinition"
metadata:
  name: "clusterlinks.katena.io"
spec:
  group: "katena.io"
  scope: "Cluster"
  names:
    kind: "ClusterLink"
    plural: "clusterlinks"
    singular: "clusterlink"
  versions:
  - name: "v1alpha1"
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: "Last Anchor"
      type: "date"
      jsonPath: ".status.anchorTime"
    - name: "Age"
      type: "date"
      jsonPath: ".metadata.creationTimestamp"
    schema:
      openAPIV3Schema:
        type: "object"
        description: "A link to another cluster. Each cluster records the other's final blocks, and may subscribe to its exports."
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
            required: ["identity"]
            properties:
              identity:
                type: "string"
                description: "The other cluster's public identity, as `katena link identity` prints it there."
              url:
                type: "string"
                description: "The other cluster's API server, as https://HOST:PORT. Without it, this cluster waits for the other one to connect."
              anchorInterval:
                type: "string"
                description: "The shortest time between two anchors, from 1s to 720h."
                default: "1h"
              pollInterval:
                type: "string"
                description: "How often the other cluster is contacted at the URL, from 1s to 24h."
                default: "30s"
              series:
                type: "integer"
                format: "int32"
                description: "Raising it accepts the other cluster's present history, and begins a new series of anchors. Earlier series are kept."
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
                description: "Connected, Anchored (this cluster records the other's blocks) and AnchoredByPeer."
              anchorHeight:
                type: "integer"
                format: "int64"
                description: "The height of the newest anchored block of the other cluster."
              anchorHash:
                type: "string"
                description: "The hash of that block."
              anchorTime:
                type: "string"
                format: "date-time"
                description: "When that block was anchored."
              peerPollSeconds:
                type: "integer"
                format: "int64"
                description: "How often the other cluster connects to this one."

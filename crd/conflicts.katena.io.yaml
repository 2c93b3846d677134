# Made by hack/gen-crds from api/; do not edit. katena serves this kind by itself.
apiVersion: "apiextensions.k8s.io/v1"
kind: "CustomResourceDefinition"
metadata:
  name: "conflicts.katena.io"
spec:
  group: "katena.io"
  scope: "Namespaced"
  names:
    kind: "Conflict"
    plural: "conflicts"
    singular: "conflict"
  versions:
  - name: "v1alpha1"
    served: true
    storage: true
    additionalPrinterColumns:
    - name: "Kind"
      type: "string"
      jsonPath: ".object.kind"
    - name: "Object"
      type: "string"
      jsonPath: ".object.name"
    - name: "User"
      type: "string"
      jsonPath: ".user"
    - name: "Outcome"
      type: "string"
      jsonPath: ".outcome"
    - name: "Age"
      type: "date"
      jsonPath: ".metadata.creationTimestamp"
    - name: "Reason"
      type: "string"
      jsonPath: ".reason"
      priority: 1
    - name: "Transaction"
      type: "string"
      jsonPath: ".transaction"
      priority: 1
    schema:
      openAPIV3Schema:
        type: "object"
        description: "A change that was lost, wholly or in part, when the sides of a network partition were merged, with its values and the values that were kept."
        properties:
          kind:
            type: "string"
            description: "What the object is, such as Pod."
          apiVersion:
            type: "string"
            description: "APIVersion defines in which group and version of the API this object is written."
          metadata:
            type: "object"
          object:
            type: "object"
            description: "The object that it changed."
            x-kubernetes-map-type: "atomic"
            properties:
              kind:
                type: "string"
                description: "What the object is, such as Pod."
              namespace:
                type: "string"
                description: "The namespace."
              name:
                type: "string"
                description: "The name."
              uid:
                type: "string"
                description: "A unique identifier of the object; set by the cluster."
              apiVersion:
                type: "string"
                description: "APIVersion defines in which group and version of the API this object is written."
              resourceVersion:
                type: "string"
                description: "The version of the stored object; changes with every write."
              fieldPath:
                type: "string"
                description: "The part of the object, such as spec.containers{web}."
          transaction:
            type: "string"
            description: "The id of the transaction that was lost. If part of it was kept, katena chain status shows the transaction that replaced it."
          user:
            type: "string"
            description: "Who made the change."
          verb:
            type: "string"
            description: "The verb of the request: create, update, patch, apply or delete."
          subresource:
            type: "string"
            description: "The part of the object that it changed, such as scale."
          time:
            type: "string"
            format: "date-time"
            description: "When the change was accepted."
          outcome:
            type: "string"
            enum: ["Lost", "Merged"]
            description: "Merged: the rest of the change was kept. Lost: the whole change was lost."
          reason:
            type: "string"
            description: "Why the whole change was lost."
          losses:
            type: "array"
            x-kubernetes-list-type: "atomic"
            items:
              type: "object"
              description: "One field in which the change was lost."
              properties:
                path:
                  type: "string"
                  description: "The field."
                winner:
                  type: "string"
                  description: "The value that was kept, as JSON. Absent if the field is not set."
                loser:
                  type: "string"
                  description: "The value that the change set, as JSON. Absent if it removed the field."
            description: "The fields in which the change was lost. If the outcome is Merged, its other fields were kept."

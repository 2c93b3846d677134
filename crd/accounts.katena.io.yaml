# Made by hack/gen-crds from api/; do not edit. katena serves this kind by itself.
apiVersion: "apiextensions.k8s.io/v1"
kind: "CustomResourceDefinition"
metadata:
  name: "accounts.katena.io"
spec:
  group: "katena.io"
  scope: "Cluster"
  names:
    kind: "Account"
    plural: "accounts"
    singular: "account"
  versions:
  - name: "v1alpha1"
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: "When Dry"
      type: "string"
      jsonPath: ".spec.whenDry"
    - name: "Age"
      type: "date"
      jsonPath: ".metadata.creationTimestamp"
    schema:
      openAPIV3Schema:
        type: "object"
        description: "The funds of an owner. Its name is the value of the label katena.io/owner on namespaces and nodes."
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
            properties:
              funds:
                type: "integer"
                format: "int64"
                description: "All deposits minus all withdrawals, in millionths of a credit. Raise it to top up."
              whenDry:
                type: "string"
                enum: ["Alert", "Refuse"]
                description: "Alert: a dry account only alerts. Refuse: new workloads in the owner's namespaces are refused too."
                default: "Alert"
          status:
            type: "object"
            description: "The observed state."
            properties:
              settledUntil:
                type: "string"
                format: "date-time"
                description: "The end of the last period that was paid."
              paid:
                type: "integer"
                format: "int64"
                description: "What the owner's namespaces have paid, after refunds."
              refunded:
                type: "integer"
                format: "int64"
                description: "What they were credited for breached objectives."
              earned:
                type: "integer"
                format: "int64"
                description: "What the owner's nodes have earned, after refunds."
              balance:
                type: "integer"
                format: "int64"
                description: "funds + earned - paid. A negative balance is a debt."
              reserved:
                type: "integer"
                format: "int64"
                description: "The part of the balance that the present workloads need for one interval."
              available:
                type: "integer"
                format: "int64"
                description: "balance - reserved."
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
                description: "Funded is False when the account has run dry."

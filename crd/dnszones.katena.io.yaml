# Made by hack/gen-crds from api/; do not edit. katena serves this kind by itself.
apiVersion: "apiextensions.k8s.io/v1"
kind: "CustomResourceDefinition"
metadata:
  name: "dnszones.katena.io"
spec:
  group: "katena.io"
  scope: "Cluster"
  names:
    kind: "DNSZone"
    plural: "dnszones"
    singular: "dnszone"
  versions:
  - name: "v1alpha1"
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: "Zone"
      type: "string"
      jsonPath: ".spec.zone"
    - name: "Server"
      type: "string"
      jsonPath: ".spec.server"
    - name: "Age"
      type: "date"
      jsonPath: ".metadata.creationTimestamp"
    schema:
      openAPIV3Schema:
        type: "object"
        description: "A zone on an external name server, in which the cluster publishes its nodes, Ingresses and load balancers by dynamic updates (RFC 2136)."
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
            required: ["zone", "server", "tsig"]
            properties:
              zone:
                type: "string"
                description: "The name of the zone, such as example.com."
              domain:
                type: "string"
                description: "Only this name and those below it are written. Default: the zone."
              server:
                type: "string"
                description: "The IP address or host name of the zone's primary server."
              port:
                type: "integer"
                format: "int32"
                description: "The server's TCP port."
                default: 53
              tsig:
                type: "object"
                description: "The key that signs requests and responses."
                required: ["keyName", "secretName"]
                properties:
                  keyName:
                    type: "string"
                    description: "The name of the key on the server."
                  algorithm:
                    type: "string"
                    enum: ["hmac-sha256", "hmac-sha512"]
                    description: "The key's algorithm."
                    default: "hmac-sha256"
                  secretName:
                    type: "string"
                    description: "A Secret in kube-system. Its entry tsig-secret has the key in base64, as the server's configuration does."
              clusterName:
                type: "string"
                description: "A name in the domain that gets the addresses of all nodes. Each node is also published below it, where the other nodes look for it. Default: nodes are not published."
              ttl:
                type: "integer"
                format: "int32"
                description: "The TTL of address records, in seconds."
                default: 60
              intervalSeconds:
                type: "integer"
                format: "int32"
                description: "How often the server is checked for changes by others. Changes in the cluster are published at once."
                default: 60
              namespaceSelector:
                type: "object"
                description: "The namespaces whose Ingresses and Services are published. Default: all."
                x-kubernetes-map-type: "atomic"
                properties:
                  matchLabels:
                    type: "object"
                    additionalProperties:
                      type: "string"
                    description: "Labels with the value that each must have."
                  matchExpressions:
                    type: "array"
                    x-kubernetes-list-type: "atomic"
                    items:
                      type: "object"
                      description: "A condition on a label."
                      required: ["key", "operator"]
                      properties:
                        key:
                          type: "string"
                          description: "The key."
                        operator:
                          type: "string"
                          description: "How key and values are compared."
                        values:
                          type: "array"
                          x-kubernetes-list-type: "atomic"
                          items:
                            type: "string"
                          description: "The values to compare with."
                    description: "Conditions on labels."
              ownerID:
                type: "string"
                description: "Identifies the records of this DNSZone. Set it to take over those of a cluster that no longer exists. Default: the UID of kube-system and the DNSZone's name."
          status:
            type: "object"
            description: "The observed state."
            properties:
              ownerID:
                type: "string"
                description: "The owner ID in use."
              nodes:
                type: "array"
                x-kubernetes-list-type: "atomic"
                items:
                  type: "object"
                  description: "The state of a host name or of a node in a zone."
                  required: ["name", "state"]
                  properties:
                    name:
                      type: "string"
                      description: "The host name, or the name of the node."
                    namespace:
                      type: "string"
                      description: "The namespace that holds the host name."
                    addresses:
                      type: "array"
                      x-kubernetes-list-type: "atomic"
                      items:
                        type: "string"
                      description: "The addresses that are published."
                    state:
                      type: "string"
                      description: "Published; Pending while there is no address; Ready for a node if there is no clusterName; or the reason of a problem."
                    message:
                      type: "string"
                      description: "The problem, if there is one."
                description: "What each node reports of its own records and of the server."
              records:
                type: "array"
                x-kubernetes-list-type: "atomic"
                items:
                  type: "object"
                  description: "The state of a host name or of a node in a zone."
                  required: ["name", "state"]
                  properties:
                    name:
                      type: "string"
                      description: "The host name, or the name of the node."
                    namespace:
                      type: "string"
                      description: "The namespace that holds the host name."
                    addresses:
                      type: "array"
                      x-kubernetes-list-type: "atomic"
                      items:
                        type: "string"
                      description: "The addresses that are published."
                    state:
                      type: "string"
                      description: "Published; Pending while there is no address; Ready for a node if there is no clusterName; or the reason of a problem."
                    message:
                      type: "string"
                      description: "The problem, if there is one."
                description: "Up to 100 names of Ingresses and Services, those with problems first."
              published:
                type: "integer"
                format: "int32"
                description: "How many names of Ingresses and Services are published."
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
                description: "Ready if no node fails to update the zone; Degraded if any entry of nodes or records has a problem."

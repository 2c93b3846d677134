# Made by hack/gen-crds from api/; do not edit. katena serves this kind by itself.
apiVersion: "apiextensions.k8s.io/v1"
kind: "CustomResourceDefinition"
metadata:
  name: "oracles.katena.io"
spec:
  group: "katena.io"
  scope: "Namespaced"
  names:
    kind: "Oracle"
    plural: "oracles"
    singular: "oracle"
  versions:
  - name: "v1alpha1"
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: "Age"
      type: "date"
      jsonPath: ".metadata.creationTimestamp"
    schema:
      openAPIV3Schema:
        type: "object"
        description: "Runs a container on several nodes, and publishes the median of the numbers that it prints, signed by those nodes."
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
            required: ["template"]
            properties:
              template:
                type: "object"
                description: "The pod. Its first container keeps running, and prints each reading as a line with one decimal number."
                properties:
                  metadata:
                    type: "object"
                  spec:
                    type: "object"
                    description: "The desired state."
                    required: ["containers"]
                    properties:
                      volumes:
                        type: "array"
                        x-kubernetes-list-type: "map"
                        x-kubernetes-list-map-keys: ["name"]
                        items:
                          type: "object"
                          description: "A directory or device that a pod's containers can use."
                          required: ["name"]
                          properties:
                            name:
                              type: "string"
                              description: "The name of the volume, unique in the pod."
                            :
                              type: "object"
                              properties:
                                hostPath:
                                  type: "object"
                                  description: "A file or directory of the node."
                                  required: ["path"]
                                  properties:
                                    path:
                                      type: "string"
                                      description: "The path."
                                    type:
                                      type: "string"
                                      enum: ["", "BlockDevice", "CharDevice", "Directory", "DirectoryOrCreate", "File", "FileOrCreate", "Socket"]
                                      description: "The expected type of the path, and whether it is created if missing."
                                emptyDir:
                                  type: "object"
                                  description: "An empty directory that exists as long as the pod."
                                  properties:
                                    medium:
                                      type: "string"
                                      description: "Memory for a tmpfs; empty for the node's disk."
                                    sizeLimit:
                                      x-kubernetes-int-or-string: true
                                      description: "How much may be stored in it."
                                gcePersistentDisk:
                                  type: "object"
                                  description: "A persistent disk of Google's cloud."
                                  required: ["pdName"]
                                  properties:
                                    pdName:
                                      type: "string"
                                      description: "The name of the disk."
                                    fsType:
                                      type: "string"
                                      description: "The file system."
                                    partition:
                                      type: "integer"
                                      format: "int32"
                                      description: "The number of the partition."
                                    readOnly:
                                      type: "boolean"
                                      description: "Whether it can only be read."
                                awsElasticBlockStore:
                                  type: "object"
                                  description: "A disk of Amazon's block store."
                                  required: ["volumeID"]
                                  properties:
                                    volumeID:
                                      type: "string"
                                      description: "The ID of the volume."
                                    fsType:
                                      type: "string"
                                      description: "The file system."
                                    partition:
                                      type: "integer"
                                      format: "int32"
                                      description: "The number of the partition."
                                    readOnly:
                                      type: "boolean"
                                      description: "Whether it can only be read."
                                gitRepo:
                                  type: "object"
                                  description: "A clone of a git repository; no longer supported."
                                  required: ["repository"]
                                  properties:
                                    repository:
                                      type: "string"
                                      description: "Where the repository is."
                                    revision:
                                      type: "string"
                                      description: "The number of the revision."
                                    directory:
                                      type: "string"
                                      description: "The directory to clone into."
                                secret:
                                  type: "object"
                                  description: "Take entries of a Secret."
                                  properties:
                                    secretName:
                                      type: "string"
                                      description: "The name of the Secret."
                                    items:
                                      type: "array"
                                      x-kubernetes-list-type: "atomic"
                                      items:
                                        type: "object"
                                        description: "Which entry becomes which file."
                                        required: ["key", "path"]
                                        properties:
                                          key:
                                            type: "string"
                                            description: "The key."
                                          path:
                                            type: "string"
                                            description: "The path."
                                          mode:
                                            type: "integer"
                                            format: "int32"
                                            description: "The permissions of the file."
                                      description: "Which entries become which files; all by default."
                                    defaultMode:
                                      type: "integer"
                                      format: "int32"
                                      description: "The permissions of the files, unless a file has its own."
                                      default: 420
                                    optional:
                                      type: "boolean"
                                      description: "Whether it may be missing."
                                nfs:
                                  type: "object"
                                  description: "A directory that is exported by an NFS server."
                                  required: ["server", "path"]
                                  properties:
                                    server:
                                      type: "string"
                                      description: "The name or address of the server."
                                    path:
                                      type: "string"
                                      description: "The path."
                                    readOnly:
                                      type: "boolean"
                                      description: "Whether it can only be read."
                                iscsi:
                                  type: "object"
                                  description: "A disk reached by iSCSI."
                                  required: ["targetPortal", "iqn", "lun"]
                                  properties:
                                    targetPortal:
                                      type: "string"
                                      description: "The address of the target."
                                    iqn:
                                      type: "string"
                                      description: "The qualified name of the target."
                                    lun:
                                      type: "integer"
                                      format: "int32"
                                      description: "The number of the logical unit."
                                    iscsiInterface:
                                      type: "string"
                                      description: "The interface to connect with."
                                      default: "default"
                                    fsType:
                                      type: "string"
                                      description: "The file system."
                                    readOnly:
                                      type: "boolean"
                                      description: "Whether it can only be read."
                                    portals:
                                      type: "array"
                                      x-kubernetes-list-type: "atomic"
                                      items:
                                        type: "string"
                                      description: "Further addresses of the target."
                                    chapAuthDiscovery:
                                      type: "boolean"
                                      description: "Whether discovery asks for a password."
                                    chapAuthSession:
                                      type: "boolean"
                                      description: "Whether sessions ask for a password."
                                    secretRef:
                                      type: "object"
                                      description: "Take all entries of a Secret."
                                      x-kubernetes-map-type: "atomic"
                                      properties:
                                        name:
                                          type: "string"
                                          description: "The name."
                                    initiatorName:
                                      type: "string"
                                      description: "The name of the initiator."
                                glusterfs:
                                  type: "object"
                                  description: "A GlusterFS volume."
                                  required: ["endpoints", "path"]
                                  properties:
                                    endpoints:
                                      type: "string"
                                      description: "The backends."
                                    path:
                                      type: "string"
                                      description: "The path."
                                    readOnly:
                                      type: "boolean"
                                      description: "Whether it can only be read."
                                persistentVolumeClaim:
                                  type: "object"
                                  description: "A volume that is provided by a PersistentVolumeClaim."
                                  required: ["claimName"]
                                  properties:
                                    claimName:
                                      type: "string"
                                      description: "The name of the claim in the same namespace."
                                    readOnly:
                                      type: "boolean"
                                      description: "Whether it can only be read."
                                rbd:
                                  type: "object"
                                  description: "A block device of Ceph."
                                  required: ["monitors", "image"]
                                  properties:
                                    monitors:
                                      type: "array"
                                      x-kubernetes-list-type: "atomic"
                                      items:
                                        type: "string"
                                      description: "The addresses of the monitors."
                                    image:
                                      type: "string"
                                      description: "The image."
                                    fsType:
                                      type: "string"
                                      description: "The file system."
                                    pool:
                                      type: "string"
                                      description: "The pool."
                                      default: "rbd"
                                    user:
                                      type: "string"
                                      description: "The user."
                                      default: "admin"
                                    keyring:
                                      type: "string"
                                      description: "The file with the keys."
                                      default: "/etc/ceph/keyring"
                                    secretRef:
                                      type: "object"
                                      description: "Take all entries of a Secret."
                                      x-kubernetes-map-type: "atomic"
                                      properties:
                                        name:
                                          type: "string"
                                          description: "The name."
                                    readOnly:
                                      type: "boolean"
                                      description: "Whether it can only be read."
                                flexVolume:
                                  type: "object"
                                  description: "A volume that is mounted by a FlexVolume driver on the node."
                                  required: ["driver"]
                                  properties:
                                    driver:
                                      type: "string"
                                      description: "The name of the driver."
                                    fsType:
                                      type: "string"
                                      description: "The file system."
                                    secretRef:
                                      type: "object"
                                      description: "Take all entries of a Secret."
                                      x-kubernetes-map-type: "atomic"
                                      properties:
                                        name:
                                          type: "string"
                                          description: "The name."
                                    readOnly:
                                      type: "boolean"
                                      description: "Whether it can only be read."
                                    options:
                                      type: "object"
                                      additionalProperties:
                                        type: "string"
                                      description: "Options of the resolver."
                                cinder:
                                  type: "object"
                                  description: "A disk of OpenStack's block storage."
                                  required: ["volumeID"]
                                  properties:
                                    volumeID:
                                      type: "string"
                                      description: "The ID of the volume."
                                    fsType:
                                      type: "string"
                                      description: "The file system."
                                    readOnly:
                                      type: "boolean"
                                      description: "Whether it can only be read."
                                    secretRef:
                                      type: "object"
                                      description: "Take all entries of a Secret."
                                      x-kubernetes-map-type: "atomic"
                                      properties:
                                        name:
                                          type: "string"
                                          description: "The name."
                                cephfs:
                                  type: "object"
                                  description: "A Ceph file system."
                                  required: ["monitors"]
                                  properties:
                                    monitors:
                                      type: "array"
                                      x-kubernetes-list-type: "atomic"
                                      items:
                                        type: "string"
                                      description: "The addresses of the monitors."
                                    path:
                                      type: "string"
                                      description: "The path."
                                    user:
                                      type: "string"
                                      description: "The user."
                                    secretFile:
                                      type: "string"
                                      description: "The file with the user's secret."
                                    secretRef:
                                      type: "object"
                                      description: "Take all entries of a Secret."
                                      x-kubernetes-map-type: "atomic"
                                      properties:
                                        name:
                                          type: "string"
                                          description: "The name."
                                    readOnly:
                                      type: "boolean"
                                      description: "Whether it can only be read."
                                flocker:
                                  type: "object"
                                  description: "A dataset of Flocker."
                                  properties:
                                    datasetName:
                                      type: "string"
                                      description: "The name of the dataset."
                                    datasetUUID:
                                      type: "string"
                                      description: "The UUID of the dataset."
                                downwardAPI:
                                  type: "object"
                                  description: "Information about the pod."
                                  properties:
                                    items:
                                      type: "array"
                                      x-kubernetes-list-type: "atomic"
                                      items:
                                        type: "object"
                                        description: "A file with information about the pod."
                                        required: ["path"]
                                        properties:
                                          path:
                                            type: "string"
                                            description: "The path."
                                          fieldRef:
                                            type: "object"
                                            description: "Take the value from a field of the pod."
                                            x-kubernetes-map-type: "atomic"
                                            required: ["fieldPath"]
                                            properties:
                                              apiVersion:
                                                type: "string"
                                                description: "APIVersion defines in which group and version of the API this object is written."
                                                default: "v1"
                                              fieldPath:
                                                type: "string"
                                                description: "The path of the field."
                                          resourceFieldRef:
                                            type: "object"
                                            description: "Take the value from a container's requests or limits."
                                            x-kubernetes-map-type: "atomic"
                                            required: ["resource"]
                                            properties:
                                              containerName:
                                                type: "string"
                                                description: "The name of the container."
                                              resource:
                                                type: "string"
                                                description: "The resource."
                                              divisor:
                                                x-kubernetes-int-or-string: true
                                                description: "The unit in which the value is given."
                                          mode:
                                            type: "integer"
                                            format: "int32"
                                            description: "The permissions of the file."
                                      description: "The files."
                                    defaultMode:
                                      type: "integer"
                                      format: "int32"
                                      description: "The permissions of the files, unless a file has its own."
                                      default: 420
                                fc:
                                  type: "object"
                                  description: "A disk on a Fibre Channel network."
                                  properties:
                                    targetWWNs:
                                      type: "array"
                                      x-kubernetes-list-type: "atomic"
                                      items:
                                        type: "string"
                                      description: "The world wide names of the target."
                                    lun:
                                      type: "integer"
                                      format: "int32"
                                      description: "The number of the logical unit."
                                    fsType:
                                      type: "string"
                                      description: "The file system."
                                    readOnly:
                                      type: "boolean"
                                      description: "Whether it can only be read."
                                    wwids:
                                      type: "array"
                                      x-kubernetes-list-type: "atomic"
                                      items:
                                        type: "string"
                                      description: "The world wide identifiers of the volume."
                                azureFile:
                                  type: "object"
                                  description: "A file share of Azure."
                                  required: ["secretName", "shareName"]
                                  properties:
                                    secretName:
                                      type: "string"
                                      description: "The name of the Secret."
                                    shareName:
                                      type: "string"
                                      description: "The name of the share."
                                    readOnly:
                                      type: "boolean"
                                      description: "Whether it can only be read."
                                configMap:
                                  type: "object"
                                  description: "Take entries of a ConfigMap."
                                  properties:
                                    :
                                      type: "object"
                                      x-kubernetes-map-type: "atomic"
                                      properties:
                                        name:
                                          type: "string"
                                          description: "The name."
                                    items:
                                      type: "array"
                                      x-kubernetes-list-type: "atomic"
                                      items:
                                        type: "object"
                                        description: "Which entry becomes which file."
                                        required: ["key", "path"]
                                        properties:
                                          key:
                                            type: "string"
                                            description: "The key."
                                          path:
                                            type: "string"
                                            description: "The path."
                                          mode:
                                            type: "integer"
                                            format: "int32"
                                            description: "The permissions of the file."
                                      description: "Which entries become which files; all by default."
                                    defaultMode:
                                      type: "integer"
                                      format: "int32"
                                      description: "The permissions of the files, unless a file has its own."
                                      default: 420
                                    optional:
                                      type: "boolean"
                                      description: "Whether it may be missing."
                                vsphereVolume:
                                  type: "object"
                                  description: "A disk of vSphere."
                                  required: ["volumePath"]
                                  properties:
                                    volumePath:
                                      type: "string"
                                      description: "The path of the volume."
                                    fsType:
                                      type: "string"
                                      description: "The file system."
                                    storagePolicyName:
                                      type: "string"
                                      description: "The name of the storage policy."
                                    storagePolicyID:
                                      type: "string"
                                      description: "The ID of the storage policy."
                                quobyte:
                                  type: "object"
                                  description: "A volume of Quobyte."
                                  required: ["registry", "volume"]
                                  properties:
                                    registry:
                                      type: "string"
                                      description: "The addresses of the registry."
                                    volume:
                                      type: "string"
                                      description: "The name of the volume."
                                    readOnly:
                                      type: "boolean"
                                      description: "Whether it can only be read."
                                    user:
                                      type: "string"
                                      description: "The user."
                                    group:
                                      type: "string"
                                      description: "The API group."
                                    tenant:
                                      type: "string"
                                      description: "The owner of the volume."
                                azureDisk:
                                  type: "object"
                                  description: "A data disk of Azure."
                                  required: ["diskName", "diskURI"]
                                  properties:
                                    diskName:
                                      type: "string"
                                      description: "The name of the disk."
                                    diskURI:
                                      type: "string"
                                      description: "Where the disk is."
                                    cachingMode:
                                      type: "string"
                                      enum: ["None", "ReadOnly", "ReadWrite"]
                                      description: "How reads and writes are cached."
                                      default: "ReadWrite"
                                    fsType:
                                      type: "string"
                                      description: "The file system."
                                      default: "ext4"
                                    readOnly:
                                      type: "boolean"
                                      description: "Whether it can only be read."
                                      default: false
                                    kind:
                                      type: "string"
                                      enum: ["Dedicated", "Managed", "Shared"]
                                      description: "What the object is, such as Pod."
                                      default: "Shared"
                                photonPersistentDisk:
                                  type: "object"
                                  description: "A disk of Photon."
                                  required: ["pdID"]
                                  properties:
                                    pdID:
                                      type: "string"
                                      description: "The ID of the disk."
                                    fsType:
                                      type: "string"
                                      description: "The file system."
                                projected:
                                  type: "object"
                                  description: "Several sources that are projected into one directory."
                                  properties:
                                    sources:
                                      type: "array"
                                      x-kubernetes-list-type: "atomic"
                                      items:
                                        type: "object"
                                        description: "One source of a projected volume."
                                        properties:
                                          secret:
                                            type: "object"
                                            description: "Take entries of a Secret."
                                            properties:
                                              :
                                                type: "object"
                                                x-kubernetes-map-type: "atomic"
                                                properties:
                                                  name:
                                                    type: "string"
                                                    description: "The name."
                                              items:
                                                type: "array"
                                                x-kubernetes-list-type: "atomic"
                                                items:
                                                  type: "object"
                                                  description: "Which entry becomes which file."
                                                  required: ["key", "path"]
                                                  properties:
                                                    key:
                                                      type: "string"
                                                      description: "The key."
                                                    path:
                                                      type: "string"
                                                      description: "The path."
                                                    mode:
                                                      type: "integer"
                                                      format: "int32"
                                                      description: "The permissions of the file."
                                                description: "Which entries become which files; all by default."
                                              optional:
                                                type: "boolean"
                                                description: "Whether it may be missing."
                                          downwardAPI:
                                            type: "object"
                                            description: "Information about the pod."
                                            properties:
                                              items:
                                                type: "array"
                                                x-kubernetes-list-type: "atomic"
                                                items:
                                                  type: "object"
                                                  description: "A file with information about the pod."
                                                  required: ["path"]
                                                  properties:
                                                    path:
                                                      type: "string"
                                                      description: "The path."
                                                    fieldRef:
                                                      type: "object"
                                                      description: "Take the value from a field of the pod."
                                                      x-kubernetes-map-type: "atomic"
                                                      required: ["fieldPath"]
                                                      properties:
                                                        apiVersion:
                                                          type: "string"
                                                          description: "APIVersion defines in which group and version of the API this object is written."
                                                          default: "v1"
                                                        fieldPath:
                                                          type: "string"
                                                          description: "The path of the field."
                                                    resourceFieldRef:
                                                      type: "object"
                                                      description: "Take the value from a container's requests or limits."
                                                      x-kubernetes-map-type: "atomic"
                                                      required: ["resource"]
                                                      properties:
                                                        containerName:
                                                          type: "string"
                                                          description: "The name of the container."
                                                        resource:
                                                          type: "string"
                                                          description: "The resource."
                                                        divisor:
                                                          x-kubernetes-int-or-string: true
                                                          description: "The unit in which the value is given."
                                                    mode:
                                                      type: "integer"
                                                      format: "int32"
                                                      description: "The permissions of the file."
                                                description: "The files."
                                          configMap:
                                            type: "object"
                                            description: "Take entries of a ConfigMap."
                                            properties:
                                              :
                                                type: "object"
                                                x-kubernetes-map-type: "atomic"
                                                properties:
                                                  name:
                                                    type: "string"
                                                    description: "The name."
                                              items:
                                                type: "array"
                                                x-kubernetes-list-type: "atomic"
                                                items:
                                                  type: "object"
                                                  description: "Which entry becomes which file."
                                                  required: ["key", "path"]
                                                  properties:
                                                    key:
                                                      type: "string"
                                                      description: "The key."
                                                    path:
                                                      type: "string"
                                                      description: "The path."
                                                    mode:
                                                      type: "integer"
                                                      format: "int32"
                                                      description: "The permissions of the file."
                                                description: "Which entries become which files; all by default."
                                              optional:
                                                type: "boolean"
                                                description: "Whether it may be missing."
                                          serviceAccountToken:
                                            type: "object"
                                            description: "A token of the pod's service account."
                                            required: ["path"]
                                            properties:
                                              audience:
                                                type: "string"
                                                description: "The intended audience of the token."
                                              expirationSeconds:
                                                type: "integer"
                                                format: "int64"
                                                description: "The lifetime of the token in seconds."
                                                default: 3600
                                              path:
                                                type: "string"
                                                description: "The path."
                                          clusterTrustBundle:
                                            type: "object"
                                            description: "Certificates that the cluster trusts."
                                            required: ["path"]
                                            properties:
                                              name:
                                                type: "string"
                                                description: "The name."
                                              signerName:
                                                type: "string"
                                                description: "Who signs."
                                              labelSelector:
                                                type: "object"
                                                description: "Only objects whose labels match."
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
                                              optional:
                                                type: "boolean"
                                                description: "Whether it may be missing."
                                              path:
                                                type: "string"
                                                description: "The path."
                                          podCertificate:
                                            type: "object"
                                            description: "A certificate for the pod."
                                            required: ["signerName", "keyType"]
                                            properties:
                                              signerName:
                                                type: "string"
                                                description: "Who signs."
                                              keyType:
                                                type: "string"
                                                description: "What kind of key to make."
                                              maxExpirationSeconds:
                                                type: "integer"
                                                format: "int32"
                                                description: "The maximum lifetime of the certificate."
                                              credentialBundlePath:
                                                type: "string"
                                                description: "The file for key and certificates together."
                                              keyPath:
                                                type: "string"
                                                description: "The file for the key."
                                              certificateChainPath:
                                                type: "string"
                                                description: "The file for the certificates."
                                              userAnnotations:
                                                type: "object"
                                                additionalProperties:
                                                  type: "string"
                                                description: "Annotations that are passed on to the signer."
                                      description: "The sources."
                                    defaultMode:
                                      type: "integer"
                                      format: "int32"
                                      description: "The permissions of the files, unless a file has its own."
                                      default: 420
                                portworxVolume:
                                  type: "object"
                                  description: "A volume of Portworx."
                                  required: ["volumeID"]
                                  properties:
                                    volumeID:
                                      type: "string"
                                      description: "The ID of the volume."
                                    fsType:
                                      type: "string"
                                      description: "The file system."
                                    readOnly:
                                      type: "boolean"
                                      description: "Whether it can only be read."
                                scaleIO:
                                  type: "object"
                                  description: "A volume of ScaleIO."
                                  required: ["gateway", "system", "secretRef"]
                                  properties:
                                    gateway:
                                      type: "string"
                                      description: "The address of the gateway."
                                    system:
                                      type: "string"
                                      description: "The name of the storage system."
                                    secretRef:
                                      type: "object"
                                      description: "Take all entries of a Secret."
                                      x-kubernetes-map-type: "atomic"
                                      properties:
                                        name:
                                          type: "string"
                                          description: "The name."
                                    sslEnabled:
                                      type: "boolean"
                                      description: "Whether to talk to the gateway by TLS."
                                    protectionDomain:
                                      type: "string"
                                      description: "The protection domain."
                                    storagePool:
                                      type: "string"
                                      description: "The storage pool."
                                    storageMode:
                                      type: "string"
                                      description: "How the volume is provisioned."
                                      default: "ThinProvisioned"
                                    volumeName:
                                      type: "string"
                                      description: "The name of the volume."
                                    fsType:
                                      type: "string"
                                      description: "The file system."
                                      default: "xfs"
                                    readOnly:
                                      type: "boolean"
                                      description: "Whether it can only be read."
                                storageos:
                                  type: "object"
                                  description: "A volume of StorageOS."
                                  properties:
                                    volumeName:
                                      type: "string"
                                      description: "The name of the volume."
                                    volumeNamespace:
                                      type: "string"
                                      description: "The namespace of the volume."
                                    fsType:
                                      type: "string"
                                      description: "The file system."
                                    readOnly:
                                      type: "boolean"
                                      description: "Whether it can only be read."
                                    secretRef:
                                      type: "object"
                                      description: "Take all entries of a Secret."
                                      x-kubernetes-map-type: "atomic"
                                      properties:
                                        name:
                                          type: "string"
                                          description: "The name."
                                csi:
                                  type: "object"
                                  description: "A volume from a CSI driver."
                                  required: ["driver"]
                                  properties:
                                    driver:
                                      type: "string"
                                      description: "The name of the driver."
                                    readOnly:
                                      type: "boolean"
                                      description: "Whether it can only be read."
                                    fsType:
                                      type: "string"
                                      description: "The file system."
                                    volumeAttributes:
                                      type: "object"
                                      additionalProperties:
                                        type: "string"
                                      description: "Settings for the driver."
                                    nodePublishSecretRef:
                                      type: "object"
                                      description: "The secret that the driver gets."
                                      x-kubernetes-map-type: "atomic"
                                      properties:
                                        name:
                                          type: "string"
                                          description: "The name."
                                ephemeral:
                                  type: "object"
                                  description: "A volume whose claim is created for the pod."
                                  properties:
                                    volumeClaimTemplate:
                                      type: "object"
                                      description: "The template of the claim to create."
                                      required: ["spec"]
                                      properties:
                                        metadata:
                                          type: "object"
                                        spec:
                                          type: "object"
                                          description: "The desired state."
                                          properties:
                                            accessModes:
                                              type: "array"
                                              x-kubernetes-list-type: "atomic"
                                              items:
                                                type: "string"
                                                enum: ["ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod"]
                                              description: "How the storage will be mounted: by one node or several, for reading or writing."
                                            selector:
                                              type: "object"
                                              description: "The label selector for the pods."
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
                                            resources:
                                              type: "object"
                                              description: "How much storage is needed."
                                              properties:
                                                limits:
                                                  type: "object"
                                                  additionalProperties:
                                                    x-kubernetes-int-or-string: true
                                                  description: "The most of each resource that may be used."
                                                requests:
                                                  type: "object"
                                                  additionalProperties:
                                                    x-kubernetes-int-or-string: true
                                                  description: "How much of each resource is set aside."
                                            volumeName:
                                              type: "string"
                                              description: "The name of the volume."
                                            storageClassName:
                                              type: "string"
                                              description: "The name of the StorageClass."
                                            volumeMode:
                                              type: "string"
                                              enum: ["Block", "Filesystem"]
                                              description: "Whether it is a file system or a raw device."
                                              default: "Filesystem"
                                            dataSource:
                                              type: "object"
                                              description: "What to fill the storage with."
                                              x-kubernetes-map-type: "atomic"
                                              required: ["kind", "name"]
                                              properties:
                                                apiGroup:
                                                  type: "string"
                                                  description: "The API group of the object referred to; empty for the core group."
                                                kind:
                                                  type: "string"
                                                  description: "What the object is, such as Pod."
                                                name:
                                                  type: "string"
                                                  description: "The name."
                                            dataSourceRef:
                                              type: "object"
                                              description: "What to fill the storage with."
                                              required: ["kind", "name"]
                                              properties:
                                                apiGroup:
                                                  type: "string"
                                                  description: "The API group of the object referred to; empty for the core group."
                                                kind:
                                                  type: "string"
                                                  description: "What the object is, such as Pod."
                                                name:
                                                  type: "string"
                                                  description: "The name."
                                                namespace:
                                                  type: "string"
                                                  description: "The namespace."
                                            volumeAttributesClassName:
                                              type: "string"
                                              description: "The name of the VolumeAttributesClass."
                                image:
                                  type: "object"
                                  description: "An image mounted as a volume."
                                  properties:
                                    reference:
                                      type: "string"
                                      description: "The name of the image."
                                    pullPolicy:
                                      type: "string"
                                      enum: ["Always", "IfNotPresent", "Never"]
                                      description: "When to pull the image."
                        description: "Volumes that the containers can use."
                      initContainers:
                        type: "array"
                        x-kubernetes-list-type: "map"
                        x-kubernetes-list-map-keys: ["name"]
                        items:
                          type: "object"
                          description: "A container to run in a pod."
                          required: ["name"]
                          properties:
                            name:
                              type: "string"
                              description: "The name of the container, unique in the pod."
                            image:
                              type: "string"
                              description: "The image to run."
                            command:
                              type: "array"
                              x-kubernetes-list-type: "atomic"
                              items:
                                type: "string"
                              description: "The command to run, in place of the image's entrypoint."
                            args:
                              type: "array"
                              x-kubernetes-list-type: "atomic"
                              items:
                                type: "string"
                              description: "The arguments of the command, in place of the image's."
                            workingDir:
                              type: "string"
                              description: "The working directory of the command."
                            ports:
                              type: "array"
                              x-kubernetes-list-type: "map"
                              x-kubernetes-list-map-keys: ["containerPort", "protocol"]
                              items:
                                type: "object"
                                description: "A port on which a container listens."
                                required: ["containerPort"]
                                properties:
                                  name:
                                    type: "string"
                                    description: "A name for the port, unique in the pod."
                                  hostPort:
                                    type: "integer"
                                    format: "int32"
                                    description: "The port on the node that is forwarded to this one."
                                  containerPort:
                                    type: "integer"
                                    format: "int32"
                                    description: "The number of the port."
                                  protocol:
                                    type: "string"
                                    enum: ["SCTP", "TCP", "UDP"]
                                    description: "TCP, UDP or SCTP."
                                    default: "TCP"
                                  hostIP:
                                    type: "string"
                                    description: "The address of the node to bind the port to."
                              description: "Ports on which the container listens; for information."
                            envFrom:
                              type: "array"
                              x-kubernetes-list-type: "atomic"
                              items:
                                type: "object"
                                description: "A source whose entries all become environment variables."
                                properties:
                                  prefix:
                                    type: "string"
                                    description: "What is put in front of each name."
                                  configMapRef:
                                    type: "object"
                                    description: "Take all entries of a ConfigMap."
                                    properties:
                                      :
                                        type: "object"
                                        x-kubernetes-map-type: "atomic"
                                        properties:
                                          name:
                                            type: "string"
                                            description: "The name."
                                      optional:
                                        type: "boolean"
                                        description: "Whether it may be missing."
                                  secretRef:
                                    type: "object"
                                    description: "Take all entries of a Secret."
                                    properties:
                                      :
                                        type: "object"
                                        x-kubernetes-map-type: "atomic"
                                        properties:
                                          name:
                                            type: "string"
                                            description: "The name."
                                      optional:
                                        type: "boolean"
                                        description: "Whether it may be missing."
                              description: "Sources whose entries all become environment variables; env wins over them."
                            env:
                              type: "array"
                              x-kubernetes-list-type: "map"
                              x-kubernetes-list-map-keys: ["name"]
                              items:
                                type: "object"
                                description: "An environment variable of a container."
                                required: ["name"]
                                properties:
                                  name:
                                    type: "string"
                                    description: "The name of the variable."
                                  value:
                                    type: "string"
                                    description: "The value."
                                  valueFrom:
                                    type: "object"
                                    description: "Where the value comes from."
                                    properties:
                                      fieldRef:
                                        type: "object"
                                        description: "Take the value from a field of the pod."
                                        x-kubernetes-map-type: "atomic"
                                        required: ["fieldPath"]
                                        properties:
                                          apiVersion:
                                            type: "string"
                                            description: "APIVersion defines in which group and version of the API this object is written."
                                            default: "v1"
                                          fieldPath:
                                            type: "string"
                                            description: "The path of the field."
                                      resourceFieldRef:
                                        type: "object"
                                        description: "Take the value from a container's requests or limits."
                                        x-kubernetes-map-type: "atomic"
                                        required: ["resource"]
                                        properties:
                                          containerName:
                                            type: "string"
                                            description: "The name of the container."
                                          resource:
                                            type: "string"
                                            description: "The resource."
                                          divisor:
                                            x-kubernetes-int-or-string: true
                                            description: "The unit in which the value is given."
                                      configMapKeyRef:
                                        type: "object"
                                        description: "Take the value from a ConfigMap."
                                        x-kubernetes-map-type: "atomic"
                                        required: ["key"]
                                        properties:
                                          :
                                            type: "object"
                                            x-kubernetes-map-type: "atomic"
                                            properties:
                                              name:
                                                type: "string"
                                                description: "The name."
                                          key:
                                            type: "string"
                                            description: "The key."
                                          optional:
                                            type: "boolean"
                                            description: "Whether it may be missing."
                                      secretKeyRef:
                                        type: "object"
                                        description: "Take the value from a Secret."
                                        x-kubernetes-map-type: "atomic"
                                        required: ["key"]
                                        properties:
                                          :
                                            type: "object"
                                            x-kubernetes-map-type: "atomic"
                                            properties:
                                              name:
                                                type: "string"
                                                description: "The name."
                                          key:
                                            type: "string"
                                            description: "The key."
                                          optional:
                                            type: "boolean"
                                            description: "Whether it may be missing."
                                      fileKeyRef:
                                        type: "object"
                                        description: "Take the value from a file in a volume."
                                        x-kubernetes-map-type: "atomic"
                                        required: ["volumeName", "path", "key"]
                                        properties:
                                          volumeName:
                                            type: "string"
                                            description: "The name of the volume."
                                          path:
                                            type: "string"
                                            description: "The path."
                                          key:
                                            type: "string"
                                            description: "The key."
                                          optional:
                                            type: "boolean"
                                            description: "Whether it may be missing."
                                            default: false
                              description: "Environment variables."
                            resources:
                              type: "object"
                              description: "How much of each resource the container needs and may use."
                              properties:
                                limits:
                                  type: "object"
                                  additionalProperties:
                                    x-kubernetes-int-or-string: true
                                  description: "The most of each resource that may be used."
                                requests:
                                  type: "object"
                                  additionalProperties:
                                    x-kubernetes-int-or-string: true
                                  description: "How much of each resource is set aside."
                                claims:
                                  type: "array"
                                  x-kubernetes-list-type: "map"
                                  x-kubernetes-list-map-keys: ["name"]
                                  items:
                                    type: "object"
                                    description: "A claim of the pod that a container uses."
                                    required: ["name"]
                                    properties:
                                      name:
                                        type: "string"
                                        description: "The name."
                                      request:
                                        type: "string"
                                        description: "The request of the claim that is used; all by default."
                                  description: "Claims of the pod that the container uses."
                            resizePolicy:
                              type: "array"
                              x-kubernetes-list-type: "atomic"
                              items:
                                type: "object"
                                description: "Whether a container restarts when its resources change."
                                required: ["resourceName", "restartPolicy"]
                                properties:
                                  resourceName:
                                    type: "string"
                                    description: "The name of the resource."
                                  restartPolicy:
                                    type: "string"
                                    description: "When exited containers are restarted: Always, OnFailure or Never."
                              description: "Whether the container restarts when its resources change."
                            restartPolicy:
                              type: "string"
                              description: "When exited containers are restarted: Always, OnFailure or Never."
                            restartPolicyRules:
                              type: "array"
                              x-kubernetes-list-type: "atomic"
                              items:
                                type: "object"
                                description: "What to do when a container exits in a certain way."
                                required: ["action"]
                                properties:
                                  action:
                                    type: "string"
                                    description: "What to do, such as Restart."
                                  exitCodes:
                                    type: "object"
                                    description: "The exit codes to which the rule applies."
                                    required: ["operator"]
                                    properties:
                                      operator:
                                        type: "string"
                                        description: "How key and values are compared."
                                      values:
                                        type: "array"
                                        x-kubernetes-list-type: "set"
                                        items:
                                          type: "integer"
                                          format: "int32"
                                        description: "The values to compare with."
                              description: "Rules that say more about restarting."
                            volumeMounts:
                              type: "array"
                              x-kubernetes-list-type: "map"
                              x-kubernetes-list-map-keys: ["mountPath"]
                              items:
                                type: "object"
                                description: "Where a container has a volume in its file system."
                                required: ["name", "mountPath"]
                                properties:
                                  name:
                                    type: "string"
                                    description: "The name of the volume."
                                  readOnly:
                                    type: "boolean"
                                    description: "Whether it can only be read."
                                  recursiveReadOnly:
                                    type: "string"
                                    description: "Whether mounts inside can only be read, too."
                                  mountPath:
                                    type: "string"
                                    description: "Where it is mounted in the container."
                                  subPath:
                                    type: "string"
                                    description: "The directory or file of the volume to mount."
                                  mountPropagation:
                                    type: "string"
                                    enum: ["Bidirectional", "HostToContainer", "None"]
                                    description: "Whether mounts made later are passed between node and container."
                                  subPathExpr:
                                    type: "string"
                                    description: "As subPath, with environment variables put in."
                              description: "Where the container has volumes in its file system."
                            volumeDevices:
                              type: "array"
                              x-kubernetes-list-type: "map"
                              x-kubernetes-list-map-keys: ["devicePath"]
                              items:
                                type: "object"
                                description: "A volume that a container uses as a raw device."
                                required: ["name", "devicePath"]
                                properties:
                                  name:
                                    type: "string"
                                    description: "The name."
                                  devicePath:
                                    type: "string"
                                    description: "The path of the device."
                              description: "Volumes that the container uses as raw devices."
                            livenessProbe:
                              type: "object"
                              description: "The check that restarts the container when it fails."
                              properties:
                                :
                                  type: "object"
                                  properties:
                                    exec:
                                      type: "object"
                                      description: "Run a command."
                                      properties:
                                        command:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "string"
                                          description: "The command and its arguments; it succeeds with exit code 0."
                                    httpGet:
                                      type: "object"
                                      description: "Make an HTTP request; it succeeds with a status from 200 to 399."
                                      required: ["port"]
                                      properties:
                                        path:
                                          type: "string"
                                          description: "The path."
                                          default: "/"
                                        port:
                                          x-kubernetes-int-or-string: true
                                          description: "The port."
                                        host:
                                          type: "string"
                                          description: "The host to connect to; the pod itself by default."
                                        scheme:
                                          type: "string"
                                          enum: ["HTTP", "HTTPS"]
                                          description: "HTTP or HTTPS."
                                          default: "HTTP"
                                        httpHeaders:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "object"
                                            description: "A header of an HTTP request."
                                            required: ["name", "value"]
                                            properties:
                                              name:
                                                type: "string"
                                                description: "The name."
                                              value:
                                                type: "string"
                                                description: "The value."
                                          description: "Headers to send."
                                    tcpSocket:
                                      type: "object"
                                      description: "Open a connection."
                                      required: ["port"]
                                      properties:
                                        port:
                                          x-kubernetes-int-or-string: true
                                          description: "The port."
                                        host:
                                          type: "string"
                                          description: "The host to connect to; the pod itself by default."
                                    grpc:
                                      type: "object"
                                      description: "Ask the gRPC health service."
                                      required: ["port"]
                                      properties:
                                        port:
                                          type: "integer"
                                          format: "int32"
                                          description: "The port."
                                        service:
                                          type: "string"
                                          description: "The name of the service to ask about."
                                initialDelaySeconds:
                                  type: "integer"
                                  format: "int32"
                                  description: "How long to wait before the first check."
                                timeoutSeconds:
                                  type: "integer"
                                  format: "int32"
                                  description: "After how many seconds to give up."
                                  default: 1
                                periodSeconds:
                                  type: "integer"
                                  format: "int32"
                                  description: "How often to check."
                                  default: 10
                                successThreshold:
                                  type: "integer"
                                  format: "int32"
                                  description: "After how many successes in a row the check counts as passed."
                                  default: 1
                                failureThreshold:
                                  type: "integer"
                                  format: "int32"
                                  description: "After how many failures in a row the check counts as failed."
                                  default: 3
                                terminationGracePeriodSeconds:
                                  type: "integer"
                                  format: "int64"
                                  description: "How long the pod may take to terminate gracefully."
                            readinessProbe:
                              type: "object"
                              description: "The check that says whether the container can serve."
                              properties:
                                :
                                  type: "object"
                                  properties:
                                    exec:
                                      type: "object"
                                      description: "Run a command."
                                      properties:
                                        command:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "string"
                                          description: "The command and its arguments; it succeeds with exit code 0."
                                    httpGet:
                                      type: "object"
                                      description: "Make an HTTP request; it succeeds with a status from 200 to 399."
                                      required: ["port"]
                                      properties:
                                        path:
                                          type: "string"
                                          description: "The path."
                                          default: "/"
                                        port:
                                          x-kubernetes-int-or-string: true
                                          description: "The port."
                                        host:
                                          type: "string"
                                          description: "The host to connect to; the pod itself by default."
                                        scheme:
                                          type: "string"
                                          enum: ["HTTP", "HTTPS"]
                                          description: "HTTP or HTTPS."
                                          default: "HTTP"
                                        httpHeaders:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "object"
                                            description: "A header of an HTTP request."
                                            required: ["name", "value"]
                                            properties:
                                              name:
                                                type: "string"
                                                description: "The name."
                                              value:
                                                type: "string"
                                                description: "The value."
                                          description: "Headers to send."
                                    tcpSocket:
                                      type: "object"
                                      description: "Open a connection."
                                      required: ["port"]
                                      properties:
                                        port:
                                          x-kubernetes-int-or-string: true
                                          description: "The port."
                                        host:
                                          type: "string"
                                          description: "The host to connect to; the pod itself by default."
                                    grpc:
                                      type: "object"
                                      description: "Ask the gRPC health service."
                                      required: ["port"]
                                      properties:
                                        port:
                                          type: "integer"
                                          format: "int32"
                                          description: "The port."
                                        service:
                                          type: "string"
                                          description: "The name of the service to ask about."
                                initialDelaySeconds:
                                  type: "integer"
                                  format: "int32"
                                  description: "How long to wait before the first check."
                                timeoutSeconds:
                                  type: "integer"
                                  format: "int32"
                                  description: "After how many seconds to give up."
                                  default: 1
                                periodSeconds:
                                  type: "integer"
                                  format: "int32"
                                  description: "How often to check."
                                  default: 10
                                successThreshold:
                                  type: "integer"
                                  format: "int32"
                                  description: "After how many successes in a row the check counts as passed."
                                  default: 1
                                failureThreshold:
                                  type: "integer"
                                  format: "int32"
                                  description: "After how many failures in a row the check counts as failed."
                                  default: 3
                                terminationGracePeriodSeconds:
                                  type: "integer"
                                  format: "int64"
                                  description: "How long the pod may take to terminate gracefully."
                            startupProbe:
                              type: "object"
                              description: "The check that must succeed once before the others begin."
                              properties:
                                :
                                  type: "object"
                                  properties:
                                    exec:
                                      type: "object"
                                      description: "Run a command."
                                      properties:
                                        command:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "string"
                                          description: "The command and its arguments; it succeeds with exit code 0."
                                    httpGet:
                                      type: "object"
                                      description: "Make an HTTP request; it succeeds with a status from 200 to 399."
                                      required: ["port"]
                                      properties:
                                        path:
                                          type: "string"
                                          description: "The path."
                                          default: "/"
                                        port:
                                          x-kubernetes-int-or-string: true
                                          description: "The port."
                                        host:
                                          type: "string"
                                          description: "The host to connect to; the pod itself by default."
                                        scheme:
                                          type: "string"
                                          enum: ["HTTP", "HTTPS"]
                                          description: "HTTP or HTTPS."
                                          default: "HTTP"
                                        httpHeaders:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "object"
                                            description: "A header of an HTTP request."
                                            required: ["name", "value"]
                                            properties:
                                              name:
                                                type: "string"
                                                description: "The name."
                                              value:
                                                type: "string"
                                                description: "The value."
                                          description: "Headers to send."
                                    tcpSocket:
                                      type: "object"
                                      description: "Open a connection."
                                      required: ["port"]
                                      properties:
                                        port:
                                          x-kubernetes-int-or-string: true
                                          description: "The port."
                                        host:
                                          type: "string"
                                          description: "The host to connect to; the pod itself by default."
                                    grpc:
                                      type: "object"
                                      description: "Ask the gRPC health service."
                                      required: ["port"]
                                      properties:
                                        port:
                                          type: "integer"
                                          format: "int32"
                                          description: "The port."
                                        service:
                                          type: "string"
                                          description: "The name of the service to ask about."
                                initialDelaySeconds:
                                  type: "integer"
                                  format: "int32"
                                  description: "How long to wait before the first check."
                                timeoutSeconds:
                                  type: "integer"
                                  format: "int32"
                                  description: "After how many seconds to give up."
                                  default: 1
                                periodSeconds:
                                  type: "integer"
                                  format: "int32"
                                  description: "How often to check."
                                  default: 10
                                successThreshold:
                                  type: "integer"
                                  format: "int32"
                                  description: "After how many successes in a row the check counts as passed."
                                  default: 1
                                failureThreshold:
                                  type: "integer"
                                  format: "int32"
                                  description: "After how many failures in a row the check counts as failed."
                                  default: 3
                                terminationGracePeriodSeconds:
                                  type: "integer"
                                  format: "int64"
                                  description: "How long the pod may take to terminate gracefully."
                            lifecycle:
                              type: "object"
                              description: "What to do after starting and before stopping."
                              properties:
                                postStart:
                                  type: "object"
                                  description: "What to do right after starting."
                                  properties:
                                    exec:
                                      type: "object"
                                      description: "Run a command."
                                      properties:
                                        command:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "string"
                                          description: "The command and its arguments; it succeeds with exit code 0."
                                    httpGet:
                                      type: "object"
                                      description: "Make an HTTP request; it succeeds with a status from 200 to 399."
                                      required: ["port"]
                                      properties:
                                        path:
                                          type: "string"
                                          description: "The path."
                                          default: "/"
                                        port:
                                          x-kubernetes-int-or-string: true
                                          description: "The port."
                                        host:
                                          type: "string"
                                          description: "The host to connect to; the pod itself by default."
                                        scheme:
                                          type: "string"
                                          enum: ["HTTP", "HTTPS"]
                                          description: "HTTP or HTTPS."
                                          default: "HTTP"
                                        httpHeaders:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "object"
                                            description: "A header of an HTTP request."
                                            required: ["name", "value"]
                                            properties:
                                              name:
                                                type: "string"
                                                description: "The name."
                                              value:
                                                type: "string"
                                                description: "The value."
                                          description: "Headers to send."
                                    tcpSocket:
                                      type: "object"
                                      description: "Open a connection."
                                      required: ["port"]
                                      properties:
                                        port:
                                          x-kubernetes-int-or-string: true
                                          description: "The port."
                                        host:
                                          type: "string"
                                          description: "The host to connect to; the pod itself by default."
                                    sleep:
                                      type: "object"
                                      description: "Pause for a time."
                                      required: ["seconds"]
                                      properties:
                                        seconds:
                                          type: "integer"
                                          format: "int64"
                                          description: "How many seconds."
                                preStop:
                                  type: "object"
                                  description: "What to do before stopping."
                                  properties:
                                    exec:
                                      type: "object"
                                      description: "Run a command."
                                      properties:
                                        command:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "string"
                                          description: "The command and its arguments; it succeeds with exit code 0."
                                    httpGet:
                                      type: "object"
                                      description: "Make an HTTP request; it succeeds with a status from 200 to 399."
                                      required: ["port"]
                                      properties:
                                        path:
                                          type: "string"
                                          description: "The path."
                                          default: "/"
                                        port:
                                          x-kubernetes-int-or-string: true
                                          description: "The port."
                                        host:
                                          type: "string"
                                          description: "The host to connect to; the pod itself by default."
                                        scheme:
                                          type: "string"
                                          enum: ["HTTP", "HTTPS"]
                                          description: "HTTP or HTTPS."
                                          default: "HTTP"
                                        httpHeaders:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "object"
                                            description: "A header of an HTTP request."
                                            required: ["name", "value"]
                                            properties:
                                              name:
                                                type: "string"
                                                description: "The name."
                                              value:
                                                type: "string"
                                                description: "The value."
                                          description: "Headers to send."
                                    tcpSocket:
                                      type: "object"
                                      description: "Open a connection."
                                      required: ["port"]
                                      properties:
                                        port:
                                          x-kubernetes-int-or-string: true
                                          description: "The port."
                                        host:
                                          type: "string"
                                          description: "The host to connect to; the pod itself by default."
                                    sleep:
                                      type: "object"
                                      description: "Pause for a time."
                                      required: ["seconds"]
                                      properties:
                                        seconds:
                                          type: "integer"
                                          format: "int64"
                                          description: "How many seconds."
                                stopSignal:
                                  type: "string"
                                  enum: ["SIGABRT", "SIGALRM", "SIGBUS", "SIGCHLD", "SIGCLD", "SIGCONT", "SIGFPE", "SIGHUP", "SIGILL", "SIGINT", "SIGIO", "SIGIOT", "SIGKILL", "SIGPIPE", "SIGPOLL", "SIGPROF", "SIGPWR", "SIGQUIT", "SIGRTMAX", "SIGRTMAX-1", "SIGRTMAX-10", "SIGRTMAX-11", "SIGRTMAX-12", "SIGRTMAX-13", "SIGRTMAX-14", "SIGRTMAX-2", "SIGRTMAX-3", "SIGRTMAX-4", "SIGRTMAX-5", "SIGRTMAX-6", "SIGRTMAX-7", "SIGRTMAX-8", "SIGRTMAX-9", "SIGRTMIN", "SIGRTMIN+1", "SIGRTMIN+10", "SIGRTMIN+11", "SIGRTMIN+12", "SIGRTMIN+13", "SIGRTMIN+14", "SIGRTMIN+15", "SIGRTMIN+2", "SIGRTMIN+3", "SIGRTMIN+4", "SIGRTMIN+5", "SIGRTMIN+6", "SIGRTMIN+7", "SIGRTMIN+8", "SIGRTMIN+9", "SIGSEGV", "SIGSTKFLT", "SIGSTOP", "SIGSYS", "SIGTERM", "SIGTRAP", "SIGTSTP", "SIGTTIN", "SIGTTOU", "SIGURG", "SIGUSR1", "SIGUSR2", "SIGVTALRM", "SIGWINCH", "SIGXCPU", "SIGXFSZ"]
                                  description: "The signal that stops the container."
                            terminationMessagePath:
                              type: "string"
                              description: "The file whose contents become the container's termination message."
                              default: "/dev/termination-log"
                            terminationMessagePolicy:
                              type: "string"
                              enum: ["FallbackToLogsOnError", "File"]
                              description: "File: the message is in that file; FallbackToLogsOnError: else the end of the log."
                              default: "File"
                            imagePullPolicy:
                              type: "string"
                              enum: ["Always", "IfNotPresent", "Never"]
                              description: "When to pull the image: Always, IfNotPresent or Never."
                            securityContext:
                              type: "object"
                              description: "Security settings."
                              properties:
                                capabilities:
                                  type: "object"
                                  description: "Linux capabilities to add or drop."
                                  properties:
                                    add:
                                      type: "array"
                                      x-kubernetes-list-type: "atomic"
                                      items:
                                        type: "string"
                                      description: "Capabilities to add."
                                    drop:
                                      type: "array"
                                      x-kubernetes-list-type: "atomic"
                                      items:
                                        type: "string"
                                      description: "Capabilities to take away."
                                privileged:
                                  type: "boolean"
                                  description: "Whether the container has the rights of root on the node."
                                seLinuxOptions:
                                  type: "object"
                                  description: "The SELinux label."
                                  properties:
                                    user:
                                      type: "string"
                                      description: "The SELinux user."
                                    role:
                                      type: "string"
                                      description: "The SELinux role."
                                    type:
                                      type: "string"
                                      description: "The type."
                                    level:
                                      type: "string"
                                      description: "The SELinux level."
                                windowsOptions:
                                  type: "object"
                                  description: "Settings on Windows."
                                  properties:
                                    gmsaCredentialSpecName:
                                      type: "string"
                                      description: "The name of the group managed account."
                                    gmsaCredentialSpec:
                                      type: "string"
                                      description: "The group managed account, as text."
                                    runAsUserName:
                                      type: "string"
                                      description: "The name of the user to run as on Windows."
                                    hostProcess:
                                      type: "boolean"
                                      description: "Whether to run as a process of the host on Windows."
                                runAsUser:
                                  type: "integer"
                                  format: "int64"
                                  description: "The user ID to run as."
                                runAsGroup:
                                  type: "integer"
                                  format: "int64"
                                  description: "The group ID to run as."
                                runAsNonRoot:
                                  type: "boolean"
                                  description: "Whether to refuse to run as root."
                                readOnlyRootFilesystem:
                                  type: "boolean"
                                  description: "Whether the container cannot write to its own file system."
                                allowPrivilegeEscalation:
                                  type: "boolean"
                                  description: "Whether a process may get more privileges than its parent has."
                                procMount:
                                  type: "string"
                                  enum: ["Default", "Unmasked"]
                                  description: "How /proc is shown in the container."
                                seccompProfile:
                                  type: "object"
                                  description: "Which system calls may be used."
                                  required: ["type"]
                                  properties:
                                    type:
                                      type: "string"
                                      enum: ["Localhost", "RuntimeDefault", "Unconfined"]
                                      description: "The type."
                                    localhostProfile:
                                      type: "string"
                                      description: "The profile's name on the node, when type is Localhost."
                                appArmorProfile:
                                  type: "object"
                                  description: "The AppArmor profile to run under."
                                  required: ["type"]
                                  properties:
                                    type:
                                      type: "string"
                                      enum: ["Localhost", "RuntimeDefault", "Unconfined"]
                                      description: "The type."
                                    localhostProfile:
                                      type: "string"
                                      description: "The profile's name on the node, when type is Localhost."
                            stdin:
                              type: "boolean"
                              description: "Whether to keep the standard input open."
                            stdinOnce:
                              type: "boolean"
                              description: "Whether the standard input is closed when the first client leaves."
                            tty:
                              type: "boolean"
                              description: "Whether the container gets a terminal."
                        description: "Containers that run one after another, before the others start."
                      containers:
                        type: "array"
                        x-kubernetes-list-type: "map"
                        x-kubernetes-list-map-keys: ["name"]
                        items:
                          type: "object"
                          description: "A container to run in a pod."
                          required: ["name"]
                          properties:
                            name:
                              type: "string"
                              description: "The name of the container, unique in the pod."
                            image:
                              type: "string"
                              description: "The image to run."
                            command:
                              type: "array"
                              x-kubernetes-list-type: "atomic"
                              items:
                                type: "string"
                              description: "The command to run, in place of the image's entrypoint."
                            args:
                              type: "array"
                              x-kubernetes-list-type: "atomic"
                              items:
                                type: "string"
                              description: "The arguments of the command, in place of the image's."
                            workingDir:
                              type: "string"
                              description: "The working directory of the command."
                            ports:
                              type: "array"
                              x-kubernetes-list-type: "map"
                              x-kubernetes-list-map-keys: ["containerPort", "protocol"]
                              items:
                                type: "object"
                                description: "A port on which a container listens."
                                required: ["containerPort"]
                                properties:
                                  name:
                                    type: "string"
                                    description: "A name for the port, unique in the pod."
                                  hostPort:
                                    type: "integer"
                                    format: "int32"
                                    description: "The port on the node that is forwarded to this one."
                                  containerPort:
                                    type: "integer"
                                    format: "int32"
                                    description: "The number of the port."
                                  protocol:
                                    type: "string"
                                    enum: ["SCTP", "TCP", "UDP"]
                                    description: "TCP, UDP or SCTP."
                                    default: "TCP"
                                  hostIP:
                                    type: "string"
                                    description: "The address of the node to bind the port to."
                              description: "Ports on which the container listens; for information."
                            envFrom:
                              type: "array"
                              x-kubernetes-list-type: "atomic"
                              items:
                                type: "object"
                                description: "A source whose entries all become environment variables."
                                properties:
                                  prefix:
                                    type: "string"
                                    description: "What is put in front of each name."
                                  configMapRef:
                                    type: "object"
                                    description: "Take all entries of a ConfigMap."
                                    properties:
                                      :
                                        type: "object"
                                        x-kubernetes-map-type: "atomic"
                                        properties:
                                          name:
                                            type: "string"
                                            description: "The name."
                                      optional:
                                        type: "boolean"
                                        description: "Whether it may be missing."
                                  secretRef:
                                    type: "object"
                                    description: "Take all entries of a Secret."
                                    properties:
                                      :
                                        type: "object"
                                        x-kubernetes-map-type: "atomic"
                                        properties:
                                          name:
                                            type: "string"
                                            description: "The name."
                                      optional:
                                        type: "boolean"
                                        description: "Whether it may be missing."
                              description: "Sources whose entries all become environment variables; env wins over them."
                            env:
                              type: "array"
                              x-kubernetes-list-type: "map"
                              x-kubernetes-list-map-keys: ["name"]
                              items:
                                type: "object"
                                description: "An environment variable of a container."
                                required: ["name"]
                                properties:
                                  name:
                                    type: "string"
                                    description: "The name of the variable."
                                  value:
                                    type: "string"
                                    description: "The value."
                                  valueFrom:
                                    type: "object"
                                    description: "Where the value comes from."
                                    properties:
                                      fieldRef:
                                        type: "object"
                                        description: "Take the value from a field of the pod."
                                        x-kubernetes-map-type: "atomic"
                                        required: ["fieldPath"]
                                        properties:
                                          apiVersion:
                                            type: "string"
                                            description: "APIVersion defines in which group and version of the API this object is written."
                                            default: "v1"
                                          fieldPath:
                                            type: "string"
                                            description: "The path of the field."
                                      resourceFieldRef:
                                        type: "object"
                                        description: "Take the value from a container's requests or limits."
                                        x-kubernetes-map-type: "atomic"
                                        required: ["resource"]
                                        properties:
                                          containerName:
                                            type: "string"
                                            description: "The name of the container."
                                          resource:
                                            type: "string"
                                            description: "The resource."
                                          divisor:
                                            x-kubernetes-int-or-string: true
                                            description: "The unit in which the value is given."
                                      configMapKeyRef:
                                        type: "object"
                                        description: "Take the value from a ConfigMap."
                                        x-kubernetes-map-type: "atomic"
                                        required: ["key"]
                                        properties:
                                          :
                                            type: "object"
                                            x-kubernetes-map-type: "atomic"
                                            properties:
                                              name:
                                                type: "string"
                                                description: "The name."
                                          key:
                                            type: "string"
                                            description: "The key."
                                          optional:
                                            type: "boolean"
                                            description: "Whether it may be missing."
                                      secretKeyRef:
                                        type: "object"
                                        description: "Take the value from a Secret."
                                        x-kubernetes-map-type: "atomic"
                                        required: ["key"]
                                        properties:
                                          :
                                            type: "object"
                                            x-kubernetes-map-type: "atomic"
                                            properties:
                                              name:
                                                type: "string"
                                                description: "The name."
                                          key:
                                            type: "string"
                                            description: "The key."
                                          optional:
                                            type: "boolean"
                                            description: "Whether it may be missing."
                                      fileKeyRef:
                                        type: "object"
                                        description: "Take the value from a file in a volume."
                                        x-kubernetes-map-type: "atomic"
                                        required: ["volumeName", "path", "key"]
                                        properties:
                                          volumeName:
                                            type: "string"
                                            description: "The name of the volume."
                                          path:
                                            type: "string"
                                            description: "The path."
                                          key:
                                            type: "string"
                                            description: "The key."
                                          optional:
                                            type: "boolean"
                                            description: "Whether it may be missing."
                                            default: false
                              description: "Environment variables."
                            resources:
                              type: "object"
                              description: "How much of each resource the container needs and may use."
                              properties:
                                limits:
                                  type: "object"
                                  additionalProperties:
                                    x-kubernetes-int-or-string: true
                                  description: "The most of each resource that may be used."
                                requests:
                                  type: "object"
                                  additionalProperties:
                                    x-kubernetes-int-or-string: true
                                  description: "How much of each resource is set aside."
                                claims:
                                  type: "array"
                                  x-kubernetes-list-type: "map"
                                  x-kubernetes-list-map-keys: ["name"]
                                  items:
                                    type: "object"
                                    description: "A claim of the pod that a container uses."
                                    required: ["name"]
                                    properties:
                                      name:
                                        type: "string"
                                        description: "The name."
                                      request:
                                        type: "string"
                                        description: "The request of the claim that is used; all by default."
                                  description: "Claims of the pod that the container uses."
                            resizePolicy:
                              type: "array"
                              x-kubernetes-list-type: "atomic"
                              items:
                                type: "object"
                                description: "Whether a container restarts when its resources change."
                                required: ["resourceName", "restartPolicy"]
                                properties:
                                  resourceName:
                                    type: "string"
                                    description: "The name of the resource."
                                  restartPolicy:
                                    type: "string"
                                    description: "When exited containers are restarted: Always, OnFailure or Never."
                              description: "Whether the container restarts when its resources change."
                            restartPolicy:
                              type: "string"
                              description: "When exited containers are restarted: Always, OnFailure or Never."
                            restartPolicyRules:
                              type: "array"
                              x-kubernetes-list-type: "atomic"
                              items:
                                type: "object"
                                description: "What to do when a container exits in a certain way."
                                required: ["action"]
                                properties:
                                  action:
                                    type: "string"
                                    description: "What to do, such as Restart."
                                  exitCodes:
                                    type: "object"
                                    description: "The exit codes to which the rule applies."
                                    required: ["operator"]
                                    properties:
                                      operator:
                                        type: "string"
                                        description: "How key and values are compared."
                                      values:
                                        type: "array"
                                        x-kubernetes-list-type: "set"
                                        items:
                                          type: "integer"
                                          format: "int32"
                                        description: "The values to compare with."
                              description: "Rules that say more about restarting."
                            volumeMounts:
                              type: "array"
                              x-kubernetes-list-type: "map"
                              x-kubernetes-list-map-keys: ["mountPath"]
                              items:
                                type: "object"
                                description: "Where a container has a volume in its file system."
                                required: ["name", "mountPath"]
                                properties:
                                  name:
                                    type: "string"
                                    description: "The name of the volume."
                                  readOnly:
                                    type: "boolean"
                                    description: "Whether it can only be read."
                                  recursiveReadOnly:
                                    type: "string"
                                    description: "Whether mounts inside can only be read, too."
                                  mountPath:
                                    type: "string"
                                    description: "Where it is mounted in the container."
                                  subPath:
                                    type: "string"
                                    description: "The directory or file of the volume to mount."
                                  mountPropagation:
                                    type: "string"
                                    enum: ["Bidirectional", "HostToContainer", "None"]
                                    description: "Whether mounts made later are passed between node and container."
                                  subPathExpr:
                                    type: "string"
                                    description: "As subPath, with environment variables put in."
                              description: "Where the container has volumes in its file system."
                            volumeDevices:
                              type: "array"
                              x-kubernetes-list-type: "map"
                              x-kubernetes-list-map-keys: ["devicePath"]
                              items:
                                type: "object"
                                description: "A volume that a container uses as a raw device."
                                required: ["name", "devicePath"]
                                properties:
                                  name:
                                    type: "string"
                                    description: "The name."
                                  devicePath:
                                    type: "string"
                                    description: "The path of the device."
                              description: "Volumes that the container uses as raw devices."
                            livenessProbe:
                              type: "object"
                              description: "The check that restarts the container when it fails."
                              properties:
                                :
                                  type: "object"
                                  properties:
                                    exec:
                                      type: "object"
                                      description: "Run a command."
                                      properties:
                                        command:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "string"
                                          description: "The command and its arguments; it succeeds with exit code 0."
                                    httpGet:
                                      type: "object"
                                      description: "Make an HTTP request; it succeeds with a status from 200 to 399."
                                      required: ["port"]
                                      properties:
                                        path:
                                          type: "string"
                                          description: "The path."
                                          default: "/"
                                        port:
                                          x-kubernetes-int-or-string: true
                                          description: "The port."
                                        host:
                                          type: "string"
                                          description: "The host to connect to; the pod itself by default."
                                        scheme:
                                          type: "string"
                                          enum: ["HTTP", "HTTPS"]
                                          description: "HTTP or HTTPS."
                                          default: "HTTP"
                                        httpHeaders:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "object"
                                            description: "A header of an HTTP request."
                                            required: ["name", "value"]
                                            properties:
                                              name:
                                                type: "string"
                                                description: "The name."
                                              value:
                                                type: "string"
                                                description: "The value."
                                          description: "Headers to send."
                                    tcpSocket:
                                      type: "object"
                                      description: "Open a connection."
                                      required: ["port"]
                                      properties:
                                        port:
                                          x-kubernetes-int-or-string: true
                                          description: "The port."
                                        host:
                                          type: "string"
                                          description: "The host to connect to; the pod itself by default."
                                    grpc:
                                      type: "object"
                                      description: "Ask the gRPC health service."
                                      required: ["port"]
                                      properties:
                                        port:
                                          type: "integer"
                                          format: "int32"
                                          description: "The port."
                                        service:
                                          type: "string"
                                          description: "The name of the service to ask about."
                                initialDelaySeconds:
                                  type: "integer"
                                  format: "int32"
                                  description: "How long to wait before the first check."
                                timeoutSeconds:
                                  type: "integer"
                                  format: "int32"
                                  description: "After how many seconds to give up."
                                  default: 1
                                periodSeconds:
                                  type: "integer"
                                  format: "int32"
                                  description: "How often to check."
                                  default: 10
                                successThreshold:
                                  type: "integer"
                                  format: "int32"
                                  description: "After how many successes in a row the check counts as passed."
                                  default: 1
                                failureThreshold:
                                  type: "integer"
                                  format: "int32"
                                  description: "After how many failures in a row the check counts as failed."
                                  default: 3
                                terminationGracePeriodSeconds:
                                  type: "integer"
                                  format: "int64"
                                  description: "How long the pod may take to terminate gracefully."
                            readinessProbe:
                              type: "object"
                              description: "The check that says whether the container can serve."
                              properties:
                                :
                                  type: "object"
                                  properties:
                                    exec:
                                      type: "object"
                                      description: "Run a command."
                                      properties:
                                        command:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "string"
                                          description: "The command and its arguments; it succeeds with exit code 0."
                                    httpGet:
                                      type: "object"
                                      description: "Make an HTTP request; it succeeds with a status from 200 to 399."
                                      required: ["port"]
                                      properties:
                                        path:
                                          type: "string"
                                          description: "The path."
                                          default: "/"
                                        port:
                                          x-kubernetes-int-or-string: true
                                          description: "The port."
                                        host:
                                          type: "string"
                                          description: "The host to connect to; the pod itself by default."
                                        scheme:
                                          type: "string"
                                          enum: ["HTTP", "HTTPS"]
                                          description: "HTTP or HTTPS."
                                          default: "HTTP"
                                        httpHeaders:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "object"
                                            description: "A header of an HTTP request."
                                            required: ["name", "value"]
                                            properties:
                                              name:
                                                type: "string"
                                                description: "The name."
                                              value:
                                                type: "string"
                                                description: "The value."
                                          description: "Headers to send."
                                    tcpSocket:
                                      type: "object"
                                      description: "Open a connection."
                                      required: ["port"]
                                      properties:
                                        port:
                                          x-kubernetes-int-or-string: true
                                          description: "The port."
                                        host:
                                          type: "string"
                                          description: "The host to connect to; the pod itself by default."
                                    grpc:
                                      type: "object"
                                      description: "Ask the gRPC health service."
                                      required: ["port"]
                                      properties:
                                        port:
                                          type: "integer"
                                          format: "int32"
                                          description: "The port."
                                        service:
                                          type: "string"
                                          description: "The name of the service to ask about."
                                initialDelaySeconds:
                                  type: "integer"
                                  format: "int32"
                                  description: "How long to wait before the first check."
                                timeoutSeconds:
                                  type: "integer"
                                  format: "int32"
                                  description: "After how many seconds to give up."
                                  default: 1
                                periodSeconds:
                                  type: "integer"
                                  format: "int32"
                                  description: "How often to check."
                                  default: 10
                                successThreshold:
                                  type: "integer"
                                  format: "int32"
                                  description: "After how many successes in a row the check counts as passed."
                                  default: 1
                                failureThreshold:
                                  type: "integer"
                                  format: "int32"
                                  description: "After how many failures in a row the check counts as failed."
                                  default: 3
                                terminationGracePeriodSeconds:
                                  type: "integer"
                                  format: "int64"
                                  description: "How long the pod may take to terminate gracefully."
                            startupProbe:
                              type: "object"
                              description: "The check that must succeed once before the others begin."
                              properties:
                                :
                                  type: "object"
                                  properties:
                                    exec:
                                      type: "object"
                                      description: "Run a command."
                                      properties:
                                        command:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "string"
                                          description: "The command and its arguments; it succeeds with exit code 0."
                                    httpGet:
                                      type: "object"
                                      description: "Make an HTTP request; it succeeds with a status from 200 to 399."
                                      required: ["port"]
                                      properties:
                                        path:
                                          type: "string"
                                          description: "The path."
                                          default: "/"
                                        port:
                                          x-kubernetes-int-or-string: true
                                          description: "The port."
                                        host:
                                          type: "string"
                                          description: "The host to connect to; the pod itself by default."
                                        scheme:
                                          type: "string"
                                          enum: ["HTTP", "HTTPS"]
                                          description: "HTTP or HTTPS."
                                          default: "HTTP"
                                        httpHeaders:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "object"
                                            description: "A header of an HTTP request."
                                            required: ["name", "value"]
                                            properties:
                                              name:
                                                type: "string"
                                                description: "The name."
                                              value:
                                                type: "string"
                                                description: "The value."
                                          description: "Headers to send."
                                    tcpSocket:
                                      type: "object"
                                      description: "Open a connection."
                                      required: ["port"]
                                      properties:
                                        port:
                                          x-kubernetes-int-or-string: true
                                          description: "The port."
                                        host:
                                          type: "string"
                                          description: "The host to connect to; the pod itself by default."
                                    grpc:
                                      type: "object"
                                      description: "Ask the gRPC health service."
                                      required: ["port"]
                                      properties:
                                        port:
                                          type: "integer"
                                          format: "int32"
                                          description: "The port."
                                        service:
                                          type: "string"
                                          description: "The name of the service to ask about."
                                initialDelaySeconds:
                                  type: "integer"
                                  format: "int32"
                                  description: "How long to wait before the first check."
                                timeoutSeconds:
                                  type: "integer"
                                  format: "int32"
                                  description: "After how many seconds to give up."
                                  default: 1
                                periodSeconds:
                                  type: "integer"
                                  format: "int32"
                                  description: "How often to check."
                                  default: 10
                                successThreshold:
                                  type: "integer"
                                  format: "int32"
                                  description: "After how many successes in a row the check counts as passed."
                                  default: 1
                                failureThreshold:
                                  type: "integer"
                                  format: "int32"
                                  description: "After how many failures in a row the check counts as failed."
                                  default: 3
                                terminationGracePeriodSeconds:
                                  type: "integer"
                                  format: "int64"
                                  description: "How long the pod may take to terminate gracefully."
                            lifecycle:
                              type: "object"
                              description: "What to do after starting and before stopping."
                              properties:
                                postStart:
                                  type: "object"
                                  description: "What to do right after starting."
                                  properties:
                                    exec:
                                      type: "object"
                                      description: "Run a command."
                                      properties:
                                        command:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "string"
                                          description: "The command and its arguments; it succeeds with exit code 0."
                                    httpGet:
                                      type: "object"
                                      description: "Make an HTTP request; it succeeds with a status from 200 to 399."
                                      required: ["port"]
                                      properties:
                                        path:
                                          type: "string"
                                          description: "The path."
                                          default: "/"
                                        port:
                                          x-kubernetes-int-or-string: true
                                          description: "The port."
                                        host:
                                          type: "string"
                                          description: "The host to connect to; the pod itself by default."
                                        scheme:
                                          type: "string"
                                          enum: ["HTTP", "HTTPS"]
                                          description: "HTTP or HTTPS."
                                          default: "HTTP"
                                        httpHeaders:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "object"
                                            description: "A header of an HTTP request."
                                            required: ["name", "value"]
                                            properties:
                                              name:
                                                type: "string"
                                                description: "The name."
                                              value:
                                                type: "string"
                                                description: "The value."
                                          description: "Headers to send."
                                    tcpSocket:
                                      type: "object"
                                      description: "Open a connection."
                                      required: ["port"]
                                      properties:
                                        port:
                                          x-kubernetes-int-or-string: true
                                          description: "The port."
                                        host:
                                          type: "string"
                                          description: "The host to connect to; the pod itself by default."
                                    sleep:
                                      type: "object"
                                      description: "Pause for a time."
                                      required: ["seconds"]
                                      properties:
                                        seconds:
                                          type: "integer"
                                          format: "int64"
                                          description: "How many seconds."
                                preStop:
                                  type: "object"
                                  description: "What to do before stopping."
                                  properties:
                                    exec:
                                      type: "object"
                                      description: "Run a command."
                                      properties:
                                        command:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "string"
                                          description: "The command and its arguments; it succeeds with exit code 0."
                                    httpGet:
                                      type: "object"
                                      description: "Make an HTTP request; it succeeds with a status from 200 to 399."
                                      required: ["port"]
                                      properties:
                                        path:
                                          type: "string"
                                          description: "The path."
                                          default: "/"
                                        port:
                                          x-kubernetes-int-or-string: true
                                          description: "The port."
                                        host:
                                          type: "string"
                                          description: "The host to connect to; the pod itself by default."
                                        scheme:
                                          type: "string"
                                          enum: ["HTTP", "HTTPS"]
                                          description: "HTTP or HTTPS."
                                          default: "HTTP"
                                        httpHeaders:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "object"
                                            description: "A header of an HTTP request."
                                            required: ["name", "value"]
                                            properties:
                                              name:
                                                type: "string"
                                                description: "The name."
                                              value:
                                                type: "string"
                                                description: "The value."
                                          description: "Headers to send."
                                    tcpSocket:
                                      type: "object"
                                      description: "Open a connection."
                                      required: ["port"]
                                      properties:
                                        port:
                                          x-kubernetes-int-or-string: true
                                          description: "The port."
                                        host:
                                          type: "string"
                                          description: "The host to connect to; the pod itself by default."
                                    sleep:
                                      type: "object"
                                      description: "Pause for a time."
                                      required: ["seconds"]
                                      properties:
                                        seconds:
                                          type: "integer"
                                          format: "int64"
                                          description: "How many seconds."
                                stopSignal:
                                  type: "string"
                                  enum: ["SIGABRT", "SIGALRM", "SIGBUS", "SIGCHLD", "SIGCLD", "SIGCONT", "SIGFPE", "SIGHUP", "SIGILL", "SIGINT", "SIGIO", "SIGIOT", "SIGKILL", "SIGPIPE", "SIGPOLL", "SIGPROF", "SIGPWR", "SIGQUIT", "SIGRTMAX", "SIGRTMAX-1", "SIGRTMAX-10", "SIGRTMAX-11", "SIGRTMAX-12", "SIGRTMAX-13", "SIGRTMAX-14", "SIGRTMAX-2", "SIGRTMAX-3", "SIGRTMAX-4", "SIGRTMAX-5", "SIGRTMAX-6", "SIGRTMAX-7", "SIGRTMAX-8", "SIGRTMAX-9", "SIGRTMIN", "SIGRTMIN+1", "SIGRTMIN+10", "SIGRTMIN+11", "SIGRTMIN+12", "SIGRTMIN+13", "SIGRTMIN+14", "SIGRTMIN+15", "SIGRTMIN+2", "SIGRTMIN+3", "SIGRTMIN+4", "SIGRTMIN+5", "SIGRTMIN+6", "SIGRTMIN+7", "SIGRTMIN+8", "SIGRTMIN+9", "SIGSEGV", "SIGSTKFLT", "SIGSTOP", "SIGSYS", "SIGTERM", "SIGTRAP", "SIGTSTP", "SIGTTIN", "SIGTTOU", "SIGURG", "SIGUSR1", "SIGUSR2", "SIGVTALRM", "SIGWINCH", "SIGXCPU", "SIGXFSZ"]
                                  description: "The signal that stops the container."
                            terminationMessagePath:
                              type: "string"
                              description: "The file whose contents become the container's termination message."
                              default: "/dev/termination-log"
                            terminationMessagePolicy:
                              type: "string"
                              enum: ["FallbackToLogsOnError", "File"]
                              description: "File: the message is in that file; FallbackToLogsOnError: else the end of the log."
                              default: "File"
                            imagePullPolicy:
                              type: "string"
                              enum: ["Always", "IfNotPresent", "Never"]
                              description: "When to pull the image: Always, IfNotPresent or Never."
                            securityContext:
                              type: "object"
                              description: "Security settings."
                              properties:
                                capabilities:
                                  type: "object"
                                  description: "Linux capabilities to add or drop."
                                  properties:
                                    add:
                                      type: "array"
                                      x-kubernetes-list-type: "atomic"
                                      items:
                                        type: "string"
                                      description: "Capabilities to add."
                                    drop:
                                      type: "array"
                                      x-kubernetes-list-type: "atomic"
                                      items:
                                        type: "string"
                                      description: "Capabilities to take away."
                                privileged:
                                  type: "boolean"
                                  description: "Whether the container has the rights of root on the node."
                                seLinuxOptions:
                                  type: "object"
                                  description: "The SELinux label."
                                  properties:
                                    user:
                                      type: "string"
                                      description: "The SELinux user."
                                    role:
                                      type: "string"
                                      description: "The SELinux role."
                                    type:
                                      type: "string"
                                      description: "The type."
                                    level:
                                      type: "string"
                                      description: "The SELinux level."
                                windowsOptions:
                                  type: "object"
                                  description: "Settings on Windows."
                                  properties:
                                    gmsaCredentialSpecName:
                                      type: "string"
                                      description: "The name of the group managed account."
                                    gmsaCredentialSpec:
                                      type: "string"
                                      description: "The group managed account, as text."
                                    runAsUserName:
                                      type: "string"
                                      description: "The name of the user to run as on Windows."
                                    hostProcess:
                                      type: "boolean"
                                      description: "Whether to run as a process of the host on Windows."
                                runAsUser:
                                  type: "integer"
                                  format: "int64"
                                  description: "The user ID to run as."
                                runAsGroup:
                                  type: "integer"
                                  format: "int64"
                                  description: "The group ID to run as."
                                runAsNonRoot:
                                  type: "boolean"
                                  description: "Whether to refuse to run as root."
                                readOnlyRootFilesystem:
                                  type: "boolean"
                                  description: "Whether the container cannot write to its own file system."
                                allowPrivilegeEscalation:
                                  type: "boolean"
                                  description: "Whether a process may get more privileges than its parent has."
                                procMount:
                                  type: "string"
                                  enum: ["Default", "Unmasked"]
                                  description: "How /proc is shown in the container."
                                seccompProfile:
                                  type: "object"
                                  description: "Which system calls may be used."
                                  required: ["type"]
                                  properties:
                                    type:
                                      type: "string"
                                      enum: ["Localhost", "RuntimeDefault", "Unconfined"]
                                      description: "The type."
                                    localhostProfile:
                                      type: "string"
                                      description: "The profile's name on the node, when type is Localhost."
                                appArmorProfile:
                                  type: "object"
                                  description: "The AppArmor profile to run under."
                                  required: ["type"]
                                  properties:
                                    type:
                                      type: "string"
                                      enum: ["Localhost", "RuntimeDefault", "Unconfined"]
                                      description: "The type."
                                    localhostProfile:
                                      type: "string"
                                      description: "The profile's name on the node, when type is Localhost."
                            stdin:
                              type: "boolean"
                              description: "Whether to keep the standard input open."
                            stdinOnce:
                              type: "boolean"
                              description: "Whether the standard input is closed when the first client leaves."
                            tty:
                              type: "boolean"
                              description: "Whether the container gets a terminal."
                        description: "The containers of the pod; there is at least one."
                      ephemeralContainers:
                        type: "array"
                        x-kubernetes-list-type: "map"
                        x-kubernetes-list-map-keys: ["name"]
                        items:
                          type: "object"
                          description: "A container that is added to a running pod for debugging."
                          properties:
                            :
                              type: "object"
                              required: ["name"]
                              properties:
                                name:
                                  type: "string"
                                  description: "The name."
                                image:
                                  type: "string"
                                  description: "The image."
                                command:
                                  type: "array"
                                  x-kubernetes-list-type: "atomic"
                                  items:
                                    type: "string"
                                  description: "The command to run, in place of the image's entrypoint."
                                args:
                                  type: "array"
                                  x-kubernetes-list-type: "atomic"
                                  items:
                                    type: "string"
                                  description: "The arguments of the command, in place of the image's."
                                workingDir:
                                  type: "string"
                                  description: "The working directory of the command."
                                ports:
                                  type: "array"
                                  x-kubernetes-list-type: "map"
                                  x-kubernetes-list-map-keys: ["containerPort", "protocol"]
                                  items:
                                    type: "object"
                                    description: "A port on which a container listens."
                                    required: ["containerPort"]
                                    properties:
                                      name:
                                        type: "string"
                                        description: "A name for the port, unique in the pod."
                                      hostPort:
                                        type: "integer"
                                        format: "int32"
                                        description: "The port on the node that is forwarded to this one."
                                      containerPort:
                                        type: "integer"
                                        format: "int32"
                                        description: "The number of the port."
                                      protocol:
                                        type: "string"
                                        enum: ["SCTP", "TCP", "UDP"]
                                        description: "TCP, UDP or SCTP."
                                        default: "TCP"
                                      hostIP:
                                        type: "string"
                                        description: "The address of the node to bind the port to."
                                  description: "The ports."
                                envFrom:
                                  type: "array"
                                  x-kubernetes-list-type: "atomic"
                                  items:
                                    type: "object"
                                    description: "A source whose entries all become environment variables."
                                    properties:
                                      prefix:
                                        type: "string"
                                        description: "What is put in front of each name."
                                      configMapRef:
                                        type: "object"
                                        description: "Take all entries of a ConfigMap."
                                        properties:
                                          :
                                            type: "object"
                                            x-kubernetes-map-type: "atomic"
                                            properties:
                                              name:
                                                type: "string"
                                                description: "The name."
                                          optional:
                                            type: "boolean"
                                            description: "Whether it may be missing."
                                      secretRef:
                                        type: "object"
                                        description: "Take all entries of a Secret."
                                        properties:
                                          :
                                            type: "object"
                                            x-kubernetes-map-type: "atomic"
                                            properties:
                                              name:
                                                type: "string"
                                                description: "The name."
                                          optional:
                                            type: "boolean"
                                            description: "Whether it may be missing."
                                  description: "Sources whose entries all become environment variables; env wins over them."
                                env:
                                  type: "array"
                                  x-kubernetes-list-type: "map"
                                  x-kubernetes-list-map-keys: ["name"]
                                  items:
                                    type: "object"
                                    description: "An environment variable of a container."
                                    required: ["name"]
                                    properties:
                                      name:
                                        type: "string"
                                        description: "The name of the variable."
                                      value:
                                        type: "string"
                                        description: "The value."
                                      valueFrom:
                                        type: "object"
                                        description: "Where the value comes from."
                                        properties:
                                          fieldRef:
                                            type: "object"
                                            description: "Take the value from a field of the pod."
                                            x-kubernetes-map-type: "atomic"
                                            required: ["fieldPath"]
                                            properties:
                                              apiVersion:
                                                type: "string"
                                                description: "APIVersion defines in which group and version of the API this object is written."
                                                default: "v1"
                                              fieldPath:
                                                type: "string"
                                                description: "The path of the field."
                                          resourceFieldRef:
                                            type: "object"
                                            description: "Take the value from a container's requests or limits."
                                            x-kubernetes-map-type: "atomic"
                                            required: ["resource"]
                                            properties:
                                              containerName:
                                                type: "string"
                                                description: "The name of the container."
                                              resource:
                                                type: "string"
                                                description: "The resource."
                                              divisor:
                                                x-kubernetes-int-or-string: true
                                                description: "The unit in which the value is given."
                                          configMapKeyRef:
                                            type: "object"
                                            description: "Take the value from a ConfigMap."
                                            x-kubernetes-map-type: "atomic"
                                            required: ["key"]
                                            properties:
                                              :
                                                type: "object"
                                                x-kubernetes-map-type: "atomic"
                                                properties:
                                                  name:
                                                    type: "string"
                                                    description: "The name."
                                              key:
                                                type: "string"
                                                description: "The key."
                                              optional:
                                                type: "boolean"
                                                description: "Whether it may be missing."
                                          secretKeyRef:
                                            type: "object"
                                            description: "Take the value from a Secret."
                                            x-kubernetes-map-type: "atomic"
                                            required: ["key"]
                                            properties:
                                              :
                                                type: "object"
                                                x-kubernetes-map-type: "atomic"
                                                properties:
                                                  name:
                                                    type: "string"
                                                    description: "The name."
                                              key:
                                                type: "string"
                                                description: "The key."
                                              optional:
                                                type: "boolean"
                                                description: "Whether it may be missing."
                                          fileKeyRef:
                                            type: "object"
                                            description: "Take the value from a file in a volume."
                                            x-kubernetes-map-type: "atomic"
                                            required: ["volumeName", "path", "key"]
                                            properties:
                                              volumeName:
                                                type: "string"
                                                description: "The name of the volume."
                                              path:
                                                type: "string"
                                                description: "The path."
                                              key:
                                                type: "string"
                                                description: "The key."
                                              optional:
                                                type: "boolean"
                                                description: "Whether it may be missing."
                                                default: false
                                  description: "Environment variables."
                                resources:
                                  type: "object"
                                  description: "The resources; * stands for all."
                                  properties:
                                    limits:
                                      type: "object"
                                      additionalProperties:
                                        x-kubernetes-int-or-string: true
                                      description: "The most of each resource that may be used."
                                    requests:
                                      type: "object"
                                      additionalProperties:
                                        x-kubernetes-int-or-string: true
                                      description: "How much of each resource is set aside."
                                    claims:
                                      type: "array"
                                      x-kubernetes-list-type: "map"
                                      x-kubernetes-list-map-keys: ["name"]
                                      items:
                                        type: "object"
                                        description: "A claim of the pod that a container uses."
                                        required: ["name"]
                                        properties:
                                          name:
                                            type: "string"
                                            description: "The name."
                                          request:
                                            type: "string"
                                            description: "The request of the claim that is used; all by default."
                                      description: "Claims of the pod that the container uses."
                                resizePolicy:
                                  type: "array"
                                  x-kubernetes-list-type: "atomic"
                                  items:
                                    type: "object"
                                    description: "Whether a container restarts when its resources change."
                                    required: ["resourceName", "restartPolicy"]
                                    properties:
                                      resourceName:
                                        type: "string"
                                        description: "The name of the resource."
                                      restartPolicy:
                                        type: "string"
                                        description: "When exited containers are restarted: Always, OnFailure or Never."
                                  description: "Whether the container restarts when its resources change."
                                restartPolicy:
                                  type: "string"
                                  description: "When exited containers are restarted: Always, OnFailure or Never."
                                restartPolicyRules:
                                  type: "array"
                                  x-kubernetes-list-type: "atomic"
                                  items:
                                    type: "object"
                                    description: "What to do when a container exits in a certain way."
                                    required: ["action"]
                                    properties:
                                      action:
                                        type: "string"
                                        description: "What to do, such as Restart."
                                      exitCodes:
                                        type: "object"
                                        description: "The exit codes to which the rule applies."
                                        required: ["operator"]
                                        properties:
                                          operator:
                                            type: "string"
                                            description: "How key and values are compared."
                                          values:
                                            type: "array"
                                            x-kubernetes-list-type: "set"
                                            items:
                                              type: "integer"
                                              format: "int32"
                                            description: "The values to compare with."
                                  description: "Rules that say more about restarting."
                                volumeMounts:
                                  type: "array"
                                  x-kubernetes-list-type: "map"
                                  x-kubernetes-list-map-keys: ["mountPath"]
                                  items:
                                    type: "object"
                                    description: "Where a container has a volume in its file system."
                                    required: ["name", "mountPath"]
                                    properties:
                                      name:
                                        type: "string"
                                        description: "The name of the volume."
                                      readOnly:
                                        type: "boolean"
                                        description: "Whether it can only be read."
                                      recursiveReadOnly:
                                        type: "string"
                                        description: "Whether mounts inside can only be read, too."
                                      mountPath:
                                        type: "string"
                                        description: "Where it is mounted in the container."
                                      subPath:
                                        type: "string"
                                        description: "The directory or file of the volume to mount."
                                      mountPropagation:
                                        type: "string"
                                        enum: ["Bidirectional", "HostToContainer", "None"]
                                        description: "Whether mounts made later are passed between node and container."
                                      subPathExpr:
                                        type: "string"
                                        description: "As subPath, with environment variables put in."
                                  description: "Where the container has volumes in its file system."
                                volumeDevices:
                                  type: "array"
                                  x-kubernetes-list-type: "map"
                                  x-kubernetes-list-map-keys: ["devicePath"]
                                  items:
                                    type: "object"
                                    description: "A volume that a container uses as a raw device."
                                    required: ["name", "devicePath"]
                                    properties:
                                      name:
                                        type: "string"
                                        description: "The name."
                                      devicePath:
                                        type: "string"
                                        description: "The path of the device."
                                  description: "Volumes that the container uses as raw devices."
                                livenessProbe:
                                  type: "object"
                                  description: "The check that restarts the container when it fails."
                                  properties:
                                    :
                                      type: "object"
                                      properties:
                                        exec:
                                          type: "object"
                                          description: "Run a command."
                                          properties:
                                            command:
                                              type: "array"
                                              x-kubernetes-list-type: "atomic"
                                              items:
                                                type: "string"
                                              description: "The command and its arguments; it succeeds with exit code 0."
                                        httpGet:
                                          type: "object"
                                          description: "Make an HTTP request; it succeeds with a status from 200 to 399."
                                          required: ["port"]
                                          properties:
                                            path:
                                              type: "string"
                                              description: "The path."
                                              default: "/"
                                            port:
                                              x-kubernetes-int-or-string: true
                                              description: "The port."
                                            host:
                                              type: "string"
                                              description: "The host to connect to; the pod itself by default."
                                            scheme:
                                              type: "string"
                                              enum: ["HTTP", "HTTPS"]
                                              description: "HTTP or HTTPS."
                                              default: "HTTP"
                                            httpHeaders:
                                              type: "array"
                                              x-kubernetes-list-type: "atomic"
                                              items:
                                                type: "object"
                                                description: "A header of an HTTP request."
                                                required: ["name", "value"]
                                                properties:
                                                  name:
                                                    type: "string"
                                                    description: "The name."
                                                  value:
                                                    type: "string"
                                                    description: "The value."
                                              description: "Headers to send."
                                        tcpSocket:
                                          type: "object"
                                          description: "Open a connection."
                                          required: ["port"]
                                          properties:
                                            port:
                                              x-kubernetes-int-or-string: true
                                              description: "The port."
                                            host:
                                              type: "string"
                                              description: "The host to connect to; the pod itself by default."
                                        grpc:
                                          type: "object"
                                          description: "Ask the gRPC health service."
                                          required: ["port"]
                                          properties:
                                            port:
                                              type: "integer"
                                              format: "int32"
                                              description: "The port."
                                            service:
                                              type: "string"
                                              description: "The name of the service to ask about."
                                    initialDelaySeconds:
                                      type: "integer"
                                      format: "int32"
                                      description: "How long to wait before the first check."
                                    timeoutSeconds:
                                      type: "integer"
                                      format: "int32"
                                      description: "After how many seconds to give up."
                                      default: 1
                                    periodSeconds:
                                      type: "integer"
                                      format: "int32"
                                      description: "How often to check."
                                      default: 10
                                    successThreshold:
                                      type: "integer"
                                      format: "int32"
                                      description: "After how many successes in a row the check counts as passed."
                                      default: 1
                                    failureThreshold:
                                      type: "integer"
                                      format: "int32"
                                      description: "After how many failures in a row the check counts as failed."
                                      default: 3
                                    terminationGracePeriodSeconds:
                                      type: "integer"
                                      format: "int64"
                                      description: "How long the pod may take to terminate gracefully."
                                readinessProbe:
                                  type: "object"
                                  description: "The check that says whether the container can serve."
                                  properties:
                                    :
                                      type: "object"
                                      properties:
                                        exec:
                                          type: "object"
                                          description: "Run a command."
                                          properties:
                                            command:
                                              type: "array"
                                              x-kubernetes-list-type: "atomic"
                                              items:
                                                type: "string"
                                              description: "The command and its arguments; it succeeds with exit code 0."
                                        httpGet:
                                          type: "object"
                                          description: "Make an HTTP request; it succeeds with a status from 200 to 399."
                                          required: ["port"]
                                          properties:
                                            path:
                                              type: "string"
                                              description: "The path."
                                              default: "/"
                                            port:
                                              x-kubernetes-int-or-string: true
                                              description: "The port."
                                            host:
                                              type: "string"
                                              description: "The host to connect to; the pod itself by default."
                                            scheme:
                                              type: "string"
                                              enum: ["HTTP", "HTTPS"]
                                              description: "HTTP or HTTPS."
                                              default: "HTTP"
                                            httpHeaders:
                                              type: "array"
                                              x-kubernetes-list-type: "atomic"
                                              items:
                                                type: "object"
                                                description: "A header of an HTTP request."
                                                required: ["name", "value"]
                                                properties:
                                                  name:
                                                    type: "string"
                                                    description: "The name."
                                                  value:
                                                    type: "string"
                                                    description: "The value."
                                              description: "Headers to send."
                                        tcpSocket:
                                          type: "object"
                                          description: "Open a connection."
                                          required: ["port"]
                                          properties:
                                            port:
                                              x-kubernetes-int-or-string: true
                                              description: "The port."
                                            host:
                                              type: "string"
                                              description: "The host to connect to; the pod itself by default."
                                        grpc:
                                          type: "object"
                                          description: "Ask the gRPC health service."
                                          required: ["port"]
                                          properties:
                                            port:
                                              type: "integer"
                                              format: "int32"
                                              description: "The port."
                                            service:
                                              type: "string"
                                              description: "The name of the service to ask about."
                                    initialDelaySeconds:
                                      type: "integer"
                                      format: "int32"
                                      description: "How long to wait before the first check."
                                    timeoutSeconds:
                                      type: "integer"
                                      format: "int32"
                                      description: "After how many seconds to give up."
                                      default: 1
                                    periodSeconds:
                                      type: "integer"
                                      format: "int32"
                                      description: "How often to check."
                                      default: 10
                                    successThreshold:
                                      type: "integer"
                                      format: "int32"
                                      description: "After how many successes in a row the check counts as passed."
                                      default: 1
                                    failureThreshold:
                                      type: "integer"
                                      format: "int32"
                                      description: "After how many failures in a row the check counts as failed."
                                      default: 3
                                    terminationGracePeriodSeconds:
                                      type: "integer"
                                      format: "int64"
                                      description: "How long the pod may take to terminate gracefully."
                                startupProbe:
                                  type: "object"
                                  description: "The check that must succeed once before the others begin."
                                  properties:
                                    :
                                      type: "object"
                                      properties:
                                        exec:
                                          type: "object"
                                          description: "Run a command."
                                          properties:
                                            command:
                                              type: "array"
                                              x-kubernetes-list-type: "atomic"
                                              items:
                                                type: "string"
                                              description: "The command and its arguments; it succeeds with exit code 0."
                                        httpGet:
                                          type: "object"
                                          description: "Make an HTTP request; it succeeds with a status from 200 to 399."
                                          required: ["port"]
                                          properties:
                                            path:
                                              type: "string"
                                              description: "The path."
                                              default: "/"
                                            port:
                                              x-kubernetes-int-or-string: true
                                              description: "The port."
                                            host:
                                              type: "string"
                                              description: "The host to connect to; the pod itself by default."
                                            scheme:
                                              type: "string"
                                              enum: ["HTTP", "HTTPS"]
                                              description: "HTTP or HTTPS."
                                              default: "HTTP"
                                            httpHeaders:
                                              type: "array"
                                              x-kubernetes-list-type: "atomic"
                                              items:
                                                type: "object"
                                                description: "A header of an HTTP request."
                                                required: ["name", "value"]
                                                properties:
                                                  name:
                                                    type: "string"
                                                    description: "The name."
                                                  value:
                                                    type: "string"
                                                    description: "The value."
                                              description: "Headers to send."
                                        tcpSocket:
                                          type: "object"
                                          description: "Open a connection."
                                          required: ["port"]
                                          properties:
                                            port:
                                              x-kubernetes-int-or-string: true
                                              description: "The port."
                                            host:
                                              type: "string"
                                              description: "The host to connect to; the pod itself by default."
                                        grpc:
                                          type: "object"
                                          description: "Ask the gRPC health service."
                                          required: ["port"]
                                          properties:
                                            port:
                                              type: "integer"
                                              format: "int32"
                                              description: "The port."
                                            service:
                                              type: "string"
                                              description: "The name of the service to ask about."
                                    initialDelaySeconds:
                                      type: "integer"
                                      format: "int32"
                                      description: "How long to wait before the first check."
                                    timeoutSeconds:
                                      type: "integer"
                                      format: "int32"
                                      description: "After how many seconds to give up."
                                      default: 1
                                    periodSeconds:
                                      type: "integer"
                                      format: "int32"
                                      description: "How often to check."
                                      default: 10
                                    successThreshold:
                                      type: "integer"
                                      format: "int32"
                                      description: "After how many successes in a row the check counts as passed."
                                      default: 1
                                    failureThreshold:
                                      type: "integer"
                                      format: "int32"
                                      description: "After how many failures in a row the check counts as failed."
                                      default: 3
                                    terminationGracePeriodSeconds:
                                      type: "integer"
                                      format: "int64"
                                      description: "How long the pod may take to terminate gracefully."
                                lifecycle:
                                  type: "object"
                                  description: "What to do after starting and before stopping."
                                  properties:
                                    postStart:
                                      type: "object"
                                      description: "What to do right after starting."
                                      properties:
                                        exec:
                                          type: "object"
                                          description: "Run a command."
                                          properties:
                                            command:
                                              type: "array"
                                              x-kubernetes-list-type: "atomic"
                                              items:
                                                type: "string"
                                              description: "The command and its arguments; it succeeds with exit code 0."
                                        httpGet:
                                          type: "object"
                                          description: "Make an HTTP request; it succeeds with a status from 200 to 399."
                                          required: ["port"]
                                          properties:
                                            path:
                                              type: "string"
                                              description: "The path."
                                              default: "/"
                                            port:
                                              x-kubernetes-int-or-string: true
                                              description: "The port."
                                            host:
                                              type: "string"
                                              description: "The host to connect to; the pod itself by default."
                                            scheme:
                                              type: "string"
                                              enum: ["HTTP", "HTTPS"]
                                              description: "HTTP or HTTPS."
                                              default: "HTTP"
                                            httpHeaders:
                                              type: "array"
                                              x-kubernetes-list-type: "atomic"
                                              items:
                                                type: "object"
                                                description: "A header of an HTTP request."
                                                required: ["name", "value"]
                                                properties:
                                                  name:
                                                    type: "string"
                                                    description: "The name."
                                                  value:
                                                    type: "string"
                                                    description: "The value."
                                              description: "Headers to send."
                                        tcpSocket:
                                          type: "object"
                                          description: "Open a connection."
                                          required: ["port"]
                                          properties:
                                            port:
                                              x-kubernetes-int-or-string: true
                                              description: "The port."
                                            host:
                                              type: "string"
                                              description: "The host to connect to; the pod itself by default."
                                        sleep:
                                          type: "object"
                                          description: "Pause for a time."
                                          required: ["seconds"]
                                          properties:
                                            seconds:
                                              type: "integer"
                                              format: "int64"
                                              description: "How many seconds."
                                    preStop:
                                      type: "object"
                                      description: "What to do before stopping."
                                      properties:
                                        exec:
                                          type: "object"
                                          description: "Run a command."
                                          properties:
                                            command:
                                              type: "array"
                                              x-kubernetes-list-type: "atomic"
                                              items:
                                                type: "string"
                                              description: "The command and its arguments; it succeeds with exit code 0."
                                        httpGet:
                                          type: "object"
                                          description: "Make an HTTP request; it succeeds with a status from 200 to 399."
                                          required: ["port"]
                                          properties:
                                            path:
                                              type: "string"
                                              description: "The path."
                                              default: "/"
                                            port:
                                              x-kubernetes-int-or-string: true
                                              description: "The port."
                                            host:
                                              type: "string"
                                              description: "The host to connect to; the pod itself by default."
                                            scheme:
                                              type: "string"
                                              enum: ["HTTP", "HTTPS"]
                                              description: "HTTP or HTTPS."
                                              default: "HTTP"
                                            httpHeaders:
                                              type: "array"
                                              x-kubernetes-list-type: "atomic"
                                              items:
                                                type: "object"
                                                description: "A header of an HTTP request."
                                                required: ["name", "value"]
                                                properties:
                                                  name:
                                                    type: "string"
                                                    description: "The name."
                                                  value:
                                                    type: "string"
                                                    description: "The value."
                                              description: "Headers to send."
                                        tcpSocket:
                                          type: "object"
                                          description: "Open a connection."
                                          required: ["port"]
                                          properties:
                                            port:
                                              x-kubernetes-int-or-string: true
                                              description: "The port."
                                            host:
                                              type: "string"
                                              description: "The host to connect to; the pod itself by default."
                                        sleep:
                                          type: "object"
                                          description: "Pause for a time."
                                          required: ["seconds"]
                                          properties:
                                            seconds:
                                              type: "integer"
                                              format: "int64"
                                              description: "How many seconds."
                                    stopSignal:
                                      type: "string"
                                      enum: ["SIGABRT", "SIGALRM", "SIGBUS", "SIGCHLD", "SIGCLD", "SIGCONT", "SIGFPE", "SIGHUP", "SIGILL", "SIGINT", "SIGIO", "SIGIOT", "SIGKILL", "SIGPIPE", "SIGPOLL", "SIGPROF", "SIGPWR", "SIGQUIT", "SIGRTMAX", "SIGRTMAX-1", "SIGRTMAX-10", "SIGRTMAX-11", "SIGRTMAX-12", "SIGRTMAX-13", "SIGRTMAX-14", "SIGRTMAX-2", "SIGRTMAX-3", "SIGRTMAX-4", "SIGRTMAX-5", "SIGRTMAX-6", "SIGRTMAX-7", "SIGRTMAX-8", "SIGRTMAX-9", "SIGRTMIN", "SIGRTMIN+1", "SIGRTMIN+10", "SIGRTMIN+11", "SIGRTMIN+12", "SIGRTMIN+13", "SIGRTMIN+14", "SIGRTMIN+15", "SIGRTMIN+2", "SIGRTMIN+3", "SIGRTMIN+4", "SIGRTMIN+5", "SIGRTMIN+6", "SIGRTMIN+7", "SIGRTMIN+8", "SIGRTMIN+9", "SIGSEGV", "SIGSTKFLT", "SIGSTOP", "SIGSYS", "SIGTERM", "SIGTRAP", "SIGTSTP", "SIGTTIN", "SIGTTOU", "SIGURG", "SIGUSR1", "SIGUSR2", "SIGVTALRM", "SIGWINCH", "SIGXCPU", "SIGXFSZ"]
                                      description: "The signal that stops the container."
                                terminationMessagePath:
                                  type: "string"
                                  description: "The file whose contents become the container's termination message."
                                  default: "/dev/termination-log"
                                terminationMessagePolicy:
                                  type: "string"
                                  enum: ["FallbackToLogsOnError", "File"]
                                  description: "File: the message is in that file; FallbackToLogsOnError: else the end of the log."
                                  default: "File"
                                imagePullPolicy:
                                  type: "string"
                                  enum: ["Always", "IfNotPresent", "Never"]
                                  description: "When to pull the image: Always, IfNotPresent or Never."
                                securityContext:
                                  type: "object"
                                  description: "Security settings."
                                  properties:
                                    capabilities:
                                      type: "object"
                                      description: "Linux capabilities to add or drop."
                                      properties:
                                        add:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "string"
                                          description: "Capabilities to add."
                                        drop:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "string"
                                          description: "Capabilities to take away."
                                    privileged:
                                      type: "boolean"
                                      description: "Whether the container has the rights of root on the node."
                                    seLinuxOptions:
                                      type: "object"
                                      description: "The SELinux label."
                                      properties:
                                        user:
                                          type: "string"
                                          description: "The SELinux user."
                                        role:
                                          type: "string"
                                          description: "The SELinux role."
                                        type:
                                          type: "string"
                                          description: "The type."
                                        level:
                                          type: "string"
                                          description: "The SELinux level."
                                    windowsOptions:
                                      type: "object"
                                      description: "Settings on Windows."
                                      properties:
                                        gmsaCredentialSpecName:
                                          type: "string"
                                          description: "The name of the group managed account."
                                        gmsaCredentialSpec:
                                          type: "string"
                                          description: "The group managed account, as text."
                                        runAsUserName:
                                          type: "string"
                                          description: "The name of the user to run as on Windows."
                                        hostProcess:
                                          type: "boolean"
                                          description: "Whether to run as a process of the host on Windows."
                                    runAsUser:
                                      type: "integer"
                                      format: "int64"
                                      description: "The user ID to run as."
                                    runAsGroup:
                                      type: "integer"
                                      format: "int64"
                                      description: "The group ID to run as."
                                    runAsNonRoot:
                                      type: "boolean"
                                      description: "Whether to refuse to run as root."
                                    readOnlyRootFilesystem:
                                      type: "boolean"
                                      description: "Whether the container cannot write to its own file system."
                                    allowPrivilegeEscalation:
                                      type: "boolean"
                                      description: "Whether a process may get more privileges than its parent has."
                                    procMount:
                                      type: "string"
                                      enum: ["Default", "Unmasked"]
                                      description: "How /proc is shown in the container."
                                    seccompProfile:
                                      type: "object"
                                      description: "Which system calls may be used."
                                      required: ["type"]
                                      properties:
                                        type:
                                          type: "string"
                                          enum: ["Localhost", "RuntimeDefault", "Unconfined"]
                                          description: "The type."
                                        localhostProfile:
                                          type: "string"
                                          description: "The profile's name on the node, when type is Localhost."
                                    appArmorProfile:
                                      type: "object"
                                      description: "The AppArmor profile to run under."
                                      required: ["type"]
                                      properties:
                                        type:
                                          type: "string"
                                          enum: ["Localhost", "RuntimeDefault", "Unconfined"]
                                          description: "The type."
                                        localhostProfile:
                                          type: "string"
                                          description: "The profile's name on the node, when type is Localhost."
                                stdin:
                                  type: "boolean"
                                  description: "Whether to keep the standard input open."
                                stdinOnce:
                                  type: "boolean"
                                  description: "Whether the standard input is closed when the first client leaves."
                                tty:
                                  type: "boolean"
                                  description: "Whether the container gets a terminal."
                            targetContainerName:
                              type: "string"
                              description: "The container whose processes it sees."
                        description: "Containers that were added to debug the running pod."
                      restartPolicy:
                        type: "string"
                        enum: ["Always", "Never", "OnFailure"]
                        description: "When exited containers are restarted: Always, OnFailure or Never."
                        default: "Always"
                      terminationGracePeriodSeconds:
                        type: "integer"
                        format: "int64"
                        description: "How long the pod may take to terminate gracefully."
                        default: 30
                      activeDeadlineSeconds:
                        type: "integer"
                        format: "int64"
                        description: "After how many seconds of running the pod is terminated and marked as failed."
                      dnsPolicy:
                        type: "string"
                        enum: ["ClusterFirst", "ClusterFirstWithHostNet", "Default", "None"]
                        description: "Where name resolution is configured from."
                        default: "ClusterFirst"
                      nodeSelector:
                        type: "object"
                        additionalProperties:
                          type: "string"
                        description: "Labels that the node must have."
                      serviceAccountName:
                        type: "string"
                        description: "The service account as which the pod acts."
                      serviceAccount:
                        type: "string"
                        description: "The older name of serviceAccountName."
                      automountServiceAccountToken:
                        type: "boolean"
                        description: "Whether the service account's token is mounted into pods automatically."
                      nodeName:
                        type: "string"
                        description: "The node that runs the pod; set by the scheduler."
                      hostNetwork:
                        type: "boolean"
                        description: "Whether to use the node's network namespace."
                      hostPID:
                        type: "boolean"
                        description: "Whether to see the node's processes."
                      hostIPC:
                        type: "boolean"
                        description: "Whether to share the node's inter-process communication."
                      shareProcessNamespace:
                        type: "boolean"
                        description: "Whether the containers see each other's processes."
                      securityContext:
                        type: "object"
                        description: "Security settings."
                        properties:
                          seLinuxOptions:
                            type: "object"
                            description: "The SELinux label."
                            properties:
                              user:
                                type: "string"
                                description: "The SELinux user."
                              role:
                                type: "string"
                                description: "The SELinux role."
                              type:
                                type: "string"
                                description: "The type."
                              level:
                                type: "string"
                                description: "The SELinux level."
                          windowsOptions:
                            type: "object"
                            description: "Settings on Windows."
                            properties:
                              gmsaCredentialSpecName:
                                type: "string"
                                description: "The name of the group managed account."
                              gmsaCredentialSpec:
                                type: "string"
                                description: "The group managed account, as text."
                              runAsUserName:
                                type: "string"
                                description: "The name of the user to run as on Windows."
                              hostProcess:
                                type: "boolean"
                                description: "Whether to run as a process of the host on Windows."
                          runAsUser:
                            type: "integer"
                            format: "int64"
                            description: "The user ID to run as."
                          runAsGroup:
                            type: "integer"
                            format: "int64"
                            description: "The group ID to run as."
                          runAsNonRoot:
                            type: "boolean"
                            description: "Whether to refuse to run as root."
                          supplementalGroups:
                            type: "array"
                            x-kubernetes-list-type: "atomic"
                            items:
                              type: "integer"
                              format: "int64"
                            description: "Further groups to run with."
                          supplementalGroupsPolicy:
                            type: "string"
                            enum: ["Merge", "Strict"]
                            description: "Whether the image's groups count, too."
                          fsGroup:
                            type: "integer"
                            format: "int64"
                            description: "The group to which the volumes' files belong."
                          sysctls:
                            type: "array"
                            x-kubernetes-list-type: "atomic"
                            items:
                              type: "object"
                              description: "A setting of the kernel."
                              required: ["name", "value"]
                              properties:
                                name:
                                  type: "string"
                                  description: "The name."
                                value:
                                  type: "string"
                                  description: "The value."
                            description: "Settings of the kernel."
                          fsGroupChangePolicy:
                            type: "string"
                            enum: ["Always", "OnRootMismatch"]
                            description: "Whether the files' group is set always, or only when that of the root directory is wrong."
                          seccompProfile:
                            type: "object"
                            description: "Which system calls may be used."
                            required: ["type"]
                            properties:
                              type:
                                type: "string"
                                enum: ["Localhost", "RuntimeDefault", "Unconfined"]
                                description: "The type."
                              localhostProfile:
                                type: "string"
                                description: "The profile's name on the node, when type is Localhost."
                          appArmorProfile:
                            type: "object"
                            description: "The AppArmor profile to run under."
                            required: ["type"]
                            properties:
                              type:
                                type: "string"
                                enum: ["Localhost", "RuntimeDefault", "Unconfined"]
                                description: "The type."
                              localhostProfile:
                                type: "string"
                                description: "The profile's name on the node, when type is Localhost."
                          seLinuxChangePolicy:
                            type: "string"
                            description: "How SELinux labels of volumes are set."
                        default: {}
                      imagePullSecrets:
                        type: "array"
                        x-kubernetes-list-type: "map"
                        x-kubernetes-list-map-keys: ["name"]
                        items:
                          type: "object"
                          description: "An object of the same namespace, by its name."
                          x-kubernetes-map-type: "atomic"
                          properties:
                            name:
                              type: "string"
                              description: "The name."
                        description: "Secrets with credentials for pulling images."
                      hostname:
                        type: "string"
                        description: "The pod's host name; by default its name."
                      subdomain:
                        type: "string"
                        description: "The domain of the pod below the namespace's."
                      affinity:
                        type: "object"
                        description: "Where the pod may or should be placed."
                        properties:
                          nodeAffinity:
                            type: "object"
                            description: "On which nodes the pod must or should run."
                            properties:
                              requiredDuringSchedulingIgnoredDuringExecution:
                                type: "object"
                                description: "Requirements that must be met when the pod is scheduled."
                                x-kubernetes-map-type: "atomic"
                                required: ["nodeSelectorTerms"]
                                properties:
                                  nodeSelectorTerms:
                                    type: "array"
                                    x-kubernetes-list-type: "atomic"
                                    items:
                                      type: "object"
                                      description: "Requirements on a node, all of which must be met."
                                      x-kubernetes-map-type: "atomic"
                                      properties:
                                        matchExpressions:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "object"
                                            description: "A condition on a label or field of a node."
                                            required: ["key", "operator"]
                                            properties:
                                              key:
                                                type: "string"
                                                description: "The key."
                                              operator:
                                                type: "string"
                                                enum: ["DoesNotExist", "Exists", "Gt", "In", "Lt", "NotIn"]
                                                description: "How key and values are compared."
                                              values:
                                                type: "array"
                                                x-kubernetes-list-type: "atomic"
                                                items:
                                                  type: "string"
                                                description: "The values to compare with."
                                          description: "Conditions on labels."
                                        matchFields:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "object"
                                            description: "A condition on a label or field of a node."
                                            required: ["key", "operator"]
                                            properties:
                                              key:
                                                type: "string"
                                                description: "The key."
                                              operator:
                                                type: "string"
                                                enum: ["DoesNotExist", "Exists", "Gt", "In", "Lt", "NotIn"]
                                                description: "How key and values are compared."
                                              values:
                                                type: "array"
                                                x-kubernetes-list-type: "atomic"
                                                items:
                                                  type: "string"
                                                description: "The values to compare with."
                                          description: "Conditions on fields."
                                    description: "The terms, one of which must match."
                              preferredDuringSchedulingIgnoredDuringExecution:
                                type: "array"
                                x-kubernetes-list-type: "atomic"
                                items:
                                  type: "object"
                                  description: "Nodes that are preferred, with the weight of the preference."
                                  required: ["weight", "preference"]
                                  properties:
                                    weight:
                                      type: "integer"
                                      format: "int32"
                                      description: "How much it counts, from 1 to 100."
                                    preference:
                                      type: "object"
                                      description: "The nodes that are preferred."
                                      x-kubernetes-map-type: "atomic"
                                      properties:
                                        matchExpressions:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "object"
                                            description: "A condition on a label or field of a node."
                                            required: ["key", "operator"]
                                            properties:
                                              key:
                                                type: "string"
                                                description: "The key."
                                              operator:
                                                type: "string"
                                                enum: ["DoesNotExist", "Exists", "Gt", "In", "Lt", "NotIn"]
                                                description: "How key and values are compared."
                                              values:
                                                type: "array"
                                                x-kubernetes-list-type: "atomic"
                                                items:
                                                  type: "string"
                                                description: "The values to compare with."
                                          description: "Conditions on labels."
                                        matchFields:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "object"
                                            description: "A condition on a label or field of a node."
                                            required: ["key", "operator"]
                                            properties:
                                              key:
                                                type: "string"
                                                description: "The key."
                                              operator:
                                                type: "string"
                                                enum: ["DoesNotExist", "Exists", "Gt", "In", "Lt", "NotIn"]
                                                description: "How key and values are compared."
                                              values:
                                                type: "array"
                                                x-kubernetes-list-type: "atomic"
                                                items:
                                                  type: "string"
                                                description: "The values to compare with."
                                          description: "Conditions on fields."
                                description: "Weighted preferences that apply when the pod is scheduled."
                          podAffinity:
                            type: "object"
                            description: "Near which pods it must or should run."
                            properties:
                              requiredDuringSchedulingIgnoredDuringExecution:
                                type: "array"
                                x-kubernetes-list-type: "atomic"
                                items:
                                  type: "object"
                                  description: "Selects pods, and the topology domain within which they count as co-located."
                                  required: ["topologyKey"]
                                  properties:
                                    labelSelector:
                                      type: "object"
                                      description: "The pods that count."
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
                                    namespaces:
                                      type: "array"
                                      x-kubernetes-list-type: "atomic"
                                      items:
                                        type: "string"
                                      description: "The namespaces whose pods count."
                                    topologyKey:
                                      type: "string"
                                      description: "The node label whose values define the topology domains."
                                    namespaceSelector:
                                      type: "object"
                                      description: "Selects the namespaces whose pods are considered."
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
                                    matchLabelKeys:
                                      type: "array"
                                      x-kubernetes-list-type: "atomic"
                                      items:
                                        type: "string"
                                      description: "Labels whose values must be those of the new pod."
                                    mismatchLabelKeys:
                                      type: "array"
                                      x-kubernetes-list-type: "atomic"
                                      items:
                                        type: "string"
                                      description: "Labels whose values must not be those of the new pod."
                                description: "Requirements that must be met when the pod is scheduled."
                              preferredDuringSchedulingIgnoredDuringExecution:
                                type: "array"
                                x-kubernetes-list-type: "atomic"
                                items:
                                  type: "object"
                                  description: "A preferred pod affinity term with its weight."
                                  required: ["weight", "podAffinityTerm"]
                                  properties:
                                    weight:
                                      type: "integer"
                                      format: "int32"
                                      description: "How much it counts, from 1 to 100."
                                    podAffinityTerm:
                                      type: "object"
                                      description: "The pods and the topology domain."
                                      required: ["topologyKey"]
                                      properties:
                                        labelSelector:
                                          type: "object"
                                          description: "The pods that count."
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
                                        namespaces:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "string"
                                          description: "The namespaces whose pods count."
                                        topologyKey:
                                          type: "string"
                                          description: "The node label whose values define the topology domains."
                                        namespaceSelector:
                                          type: "object"
                                          description: "Selects the namespaces whose pods are considered."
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
                                        matchLabelKeys:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "string"
                                          description: "Labels whose values must be those of the new pod."
                                        mismatchLabelKeys:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "string"
                                          description: "Labels whose values must not be those of the new pod."
                                description: "Weighted preferences that apply when the pod is scheduled."
                          podAntiAffinity:
                            type: "object"
                            description: "From which pods it must or should stay away."
                            properties:
                              requiredDuringSchedulingIgnoredDuringExecution:
                                type: "array"
                                x-kubernetes-list-type: "atomic"
                                items:
                                  type: "object"
                                  description: "Selects pods, and the topology domain within which they count as co-located."
                                  required: ["topologyKey"]
                                  properties:
                                    labelSelector:
                                      type: "object"
                                      description: "The pods that count."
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
                                    namespaces:
                                      type: "array"
                                      x-kubernetes-list-type: "atomic"
                                      items:
                                        type: "string"
                                      description: "The namespaces whose pods count."
                                    topologyKey:
                                      type: "string"
                                      description: "The node label whose values define the topology domains."
                                    namespaceSelector:
                                      type: "object"
                                      description: "Selects the namespaces whose pods are considered."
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
                                    matchLabelKeys:
                                      type: "array"
                                      x-kubernetes-list-type: "atomic"
                                      items:
                                        type: "string"
                                      description: "Labels whose values must be those of the new pod."
                                    mismatchLabelKeys:
                                      type: "array"
                                      x-kubernetes-list-type: "atomic"
                                      items:
                                        type: "string"
                                      description: "Labels whose values must not be those of the new pod."
                                description: "Requirements that must be met when the pod is scheduled."
                              preferredDuringSchedulingIgnoredDuringExecution:
                                type: "array"
                                x-kubernetes-list-type: "atomic"
                                items:
                                  type: "object"
                                  description: "A preferred pod affinity term with its weight."
                                  required: ["weight", "podAffinityTerm"]
                                  properties:
                                    weight:
                                      type: "integer"
                                      format: "int32"
                                      description: "How much it counts, from 1 to 100."
                                    podAffinityTerm:
                                      type: "object"
                                      description: "The pods and the topology domain."
                                      required: ["topologyKey"]
                                      properties:
                                        labelSelector:
                                          type: "object"
                                          description: "The pods that count."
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
                                        namespaces:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "string"
                                          description: "The namespaces whose pods count."
                                        topologyKey:
                                          type: "string"
                                          description: "The node label whose values define the topology domains."
                                        namespaceSelector:
                                          type: "object"
                                          description: "Selects the namespaces whose pods are considered."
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
                                        matchLabelKeys:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "string"
                                          description: "Labels whose values must be those of the new pod."
                                        mismatchLabelKeys:
                                          type: "array"
                                          x-kubernetes-list-type: "atomic"
                                          items:
                                            type: "string"
                                          description: "Labels whose values must not be those of the new pod."
                                description: "Weighted preferences that apply when the pod is scheduled."
                      schedulerName:
                        type: "string"
                        description: "The scheduler that places the pod."
                        default: "default-scheduler"
                      tolerations:
                        type: "array"
                        x-kubernetes-list-type: "atomic"
                        items:
                          type: "object"
                          description: "A taint that a pod tolerates."
                          properties:
                            key:
                              type: "string"
                              description: "The key."
                            operator:
                              type: "string"
                              enum: ["Equal", "Exists", "Gt", "Lt"]
                              description: "How key and values are compared."
                            value:
                              type: "string"
                              description: "The value."
                            effect:
                              type: "string"
                              enum: ["NoExecute", "NoSchedule", "PreferNoSchedule"]
                              description: "What happens to pods: NoSchedule, PreferNoSchedule or NoExecute."
                            tolerationSeconds:
                              type: "integer"
                              format: "int64"
                              description: "For how long a NoExecute taint is tolerated."
                        description: "Taints that the pod tolerates."
                      hostAliases:
                        type: "array"
                        x-kubernetes-list-type: "map"
                        x-kubernetes-list-map-keys: ["ip"]
                        items:
                          type: "object"
                          description: "A line of the pod's hosts file."
                          required: ["ip"]
                          properties:
                            ip:
                              type: "string"
                              description: "The address."
                            hostnames:
                              type: "array"
                              x-kubernetes-list-type: "atomic"
                              items:
                                type: "string"
                              description: "The names of the address."
                        description: "Lines for the pod's hosts file."
                      priorityClassName:
                        type: "string"
                        description: "The name of the PriorityClass."
                      priority:
                        type: "integer"
                        format: "int32"
                        description: "The priority; higher values come first."
                      dnsConfig:
                        type: "object"
                        description: "Settings of name resolution, added to those of dnsPolicy."
                        properties:
                          nameservers:
                            type: "array"
                            x-kubernetes-list-type: "atomic"
                            items:
                              type: "string"
                            description: "Addresses of name servers."
                          searches:
                            type: "array"
                            x-kubernetes-list-type: "atomic"
                            items:
                              type: "string"
                            description: "Domains to search for short names."
                          options:
                            type: "array"
                            x-kubernetes-list-type: "atomic"
                            items:
                              type: "object"
                              description: "An option of the resolver."
                              properties:
                                name:
                                  type: "string"
                                  description: "The name."
                                value:
                                  type: "string"
                                  description: "The value."
                            description: "Options of the resolver."
                      readinessGates:
                        type: "array"
                        x-kubernetes-list-type: "atomic"
                        items:
                          type: "object"
                          description: "A further condition for a pod to be ready."
                          required: ["conditionType"]
                          properties:
                            conditionType:
                              type: "string"
                              description: "The type of the pod condition that must be true."
                        description: "Further conditions for the pod to be ready."
                      runtimeClassName:
                        type: "string"
                        description: "The name of the RuntimeClass."
                      enableServiceLinks:
                        type: "boolean"
                        description: "Whether services of the namespace appear as environment variables."
                      preemptionPolicy:
                        type: "string"
                        enum: ["Never", "PreemptLowerPriority"]
                        description: "Whether this pod may preempt pods of lower priority."
                      overhead:
                        type: "object"
                        additionalProperties:
                          x-kubernetes-int-or-string: true
                        description: "The resources that running the pod takes in addition to its containers."
                      topologySpreadConstraints:
                        type: "array"
                        x-kubernetes-list-type: "map"
                        x-kubernetes-list-map-keys: ["topologyKey", "whenUnsatisfiable"]
                        items:
                          type: "object"
                          description: "How evenly pods should be spread across topology domains."
                          required: ["maxSkew", "topologyKey", "whenUnsatisfiable"]
                          properties:
                            maxSkew:
                              type: "integer"
                              format: "int32"
                              description: "The maximum difference in the number of pods between topology domains."
                            topologyKey:
                              type: "string"
                              description: "The node label whose values define the topology domains."
                            whenUnsatisfiable:
                              type: "string"
                              enum: ["DoNotSchedule", "ScheduleAnyway"]
                              description: "DoNotSchedule waits, ScheduleAnyway does its best."
                            labelSelector:
                              type: "object"
                              description: "The pods that are counted."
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
                            minDomains:
                              type: "integer"
                              format: "int32"
                              description: "The minimum number of topology domains."
                            nodeAffinityPolicy:
                              type: "string"
                              enum: ["Honor", "Ignore"]
                              description: "Whether the pod's node affinity limits the nodes that count."
                            nodeTaintsPolicy:
                              type: "string"
                              enum: ["Honor", "Ignore"]
                              description: "Whether nodes with taints that the pod does not tolerate count."
                            matchLabelKeys:
                              type: "array"
                              x-kubernetes-list-type: "atomic"
                              items:
                                type: "string"
                              description: "Labels whose values must be those of the new pod."
                        description: "How evenly pods should be spread."
                      setHostnameAsFQDN:
                        type: "boolean"
                        description: "Whether the host name is the full domain name."
                      os:
                        type: "object"
                        description: "The operating system that the pod is for."
                        required: ["name"]
                        properties:
                          name:
                            type: "string"
                            description: "The name."
                      hostUsers:
                        type: "boolean"
                        description: "Whether to use the node's user namespace; false gives the pod its own."
                      schedulingGates:
                        type: "array"
                        x-kubernetes-list-type: "map"
                        x-kubernetes-list-map-keys: ["name"]
                        items:
                          type: "object"
                          description: "Something that must be removed before a pod is scheduled."
                          required: ["name"]
                          properties:
                            name:
                              type: "string"
                              description: "The name."
                        description: "What must be removed before the pod is scheduled."
                      resourceClaims:
                        type: "array"
                        x-kubernetes-list-type: "map"
                        x-kubernetes-list-map-keys: ["name"]
                        items:
                          type: "object"
                          description: "A claim of devices for a pod."
                          required: ["name"]
                          properties:
                            name:
                              type: "string"
                              description: "The name."
                            resourceClaimName:
                              type: "string"
                              description: "The name of the claim."
                            resourceClaimTemplateName:
                              type: "string"
                              description: "The template from which a claim is created."
                        description: "Claims of devices."
                      resources:
                        type: "object"
                        description: "How much of each resource the whole pod needs and may use."
                        properties:
                          limits:
                            type: "object"
                            additionalProperties:
                              x-kubernetes-int-or-string: true
                            description: "The most of each resource that may be used."
                          requests:
                            type: "object"
                            additionalProperties:
                              x-kubernetes-int-or-string: true
                            description: "How much of each resource is set aside."
                          claims:
                            type: "array"
                            x-kubernetes-list-type: "map"
                            x-kubernetes-list-map-keys: ["name"]
                            items:
                              type: "object"
                              description: "A claim of the pod that a container uses."
                              required: ["name"]
                              properties:
                                name:
                                  type: "string"
                                  description: "The name."
                                request:
                                  type: "string"
                                  description: "The request of the claim that is used; all by default."
                            description: "Claims of the pod that the container uses."
                      hostnameOverride:
                        type: "string"
                        description: "The pod's host name; overrides all other settings."
                      workloadRef:
                        type: "object"
                        description: "The workload that the pod belongs to."
                        required: ["name", "podGroup"]
                        properties:
                          name:
                            type: "string"
                            description: "The name."
                          podGroup:
                            type: "string"
                            description: "The group of pods."
                          podGroupReplicaKey:
                            type: "string"
                            description: "Which replica of the group the pod belongs to."
              witnesses:
                type: "integer"
                format: "int32"
                description: "On how many nodes the pod runs, from 1 to 7."
                default: 3
              everySeconds:
                type: "integer"
                format: "int32"
                description: "The interval between readings, from 5 to 3600."
                default: 60
              unit:
                type: "string"
                description: "The unit of the value, for display."
              minChange:
                type: "string"
                description: "A decimal number. A smaller change of the value is not written."
              tolerance:
                type: "string"
                description: "A decimal number: how far the remaining readings may differ while some are missing. Default: a tenth of the value."
              author:
                type: "object"
                description: "The user who last changed the spec. Set by the API server."
                properties:
                  username:
                    type: "string"
                    description: "The name of the user."
                  groups:
                    type: "array"
                    x-kubernetes-list-type: "atomic"
                    items:
                      type: "string"
                    description: "The groups that the user had then."
          status:
            type: "object"
            description: "The observed state."
            properties:
              value:
                type: "string"
                description: "The median of the readings, as a decimal number."
              time:
                type: "string"
                format: "date-time"
                description: "When it was read."
              record:
                type: "object"
                description: "The signed observations. Every node verifies them before it accepts a change."
                required: ["seed"]
                properties:
                  seed:
                    type: "string"
                    description: "The chain's seed when observation began, from which the witnesses are drawn."
                  latest:
                    type: "object"
                    description: "The newest observation that was written."
                    required: ["cluster", "specHash", "slot"]
                    properties:
                      cluster:
                        type: "string"
                        description: "The ID of the chain."
                      specHash:
                        type: "string"
                        description: "The hash of the spec that was observed."
                      slot:
                        type: "integer"
                        format: "int64"
                        description: "The start of the interval, in Unix time."
                      nodes:
                        type: "array"
                        x-kubernetes-list-type: "atomic"
                        items:
                          type: "string"
                        description: "The nodes that had the Service's pods, or that run the Oracle's pods."
                      tolerances:
                        type: "array"
                        x-kubernetes-list-type: "atomic"
                        items:
                          type: "integer"
                          format: "int64"
                        description: "For each value, how far the missing witnesses may be able to move its median. Default: a tenth of the value."
                      values:
                        type: "array"
                        x-kubernetes-list-type: "atomic"
                        items:
                          type: "integer"
                          format: "int64"
                        description: "The medians. Of an Oracle: the reading in millionths. Of a ServiceObjective: 1 for up or 0 for down, and then the day's observed seconds, failed seconds, responses, and sum of latencies in microseconds."
                      signatures:
                        type: "array"
                        x-kubernetes-list-type: "atomic"
                        items:
                          type: "object"
                          description: "The values of one witness."
                          required: ["node", "key", "signature"]
                          properties:
                            node:
                              type: "string"
                              description: "The name of the witness."
                            key:
                              type: "string"
                              description: "Its Ed25519 public key, in hexadecimal."
                            values:
                              type: "array"
                              x-kubernetes-list-type: "atomic"
                              items:
                                type: "integer"
                                format: "int64"
                              description: "What it has observed."
                            signature:
                              type: "string"
                              description: "In hexadecimal."
                        description: "What each witness has signed."
                  changes:
                    type: "array"
                    x-kubernetes-list-type: "atomic"
                    items:
                      type: "object"
                      description: "What a majority of the witnesses have signed for one slot."
                      required: ["cluster", "specHash", "slot"]
                      properties:
                        cluster:
                          type: "string"
                          description: "The ID of the chain."
                        specHash:
                          type: "string"
                          description: "The hash of the spec that was observed."
                        slot:
                          type: "integer"
                          format: "int64"
                          description: "The start of the interval, in Unix time."
                        nodes:
                          type: "array"
                          x-kubernetes-list-type: "atomic"
                          items:
                            type: "string"
                          description: "The nodes that had the Service's pods, or that run the Oracle's pods."
                        tolerances:
                          type: "array"
                          x-kubernetes-list-type: "atomic"
                          items:
                            type: "integer"
                            format: "int64"
                          description: "For each value, how far the missing witnesses may be able to move its median. Default: a tenth of the value."
                        values:
                          type: "array"
                          x-kubernetes-list-type: "atomic"
                          items:
                            type: "integer"
                            format: "int64"
                          description: "The medians. Of an Oracle: the reading in millionths. Of a ServiceObjective: 1 for up or 0 for down, and then the day's observed seconds, failed seconds, responses, and sum of latencies in microseconds."
                        signatures:
                          type: "array"
                          x-kubernetes-list-type: "atomic"
                          items:
                            type: "object"
                            description: "The values of one witness."
                            required: ["node", "key", "signature"]
                            properties:
                              node:
                                type: "string"
                                description: "The name of the witness."
                              key:
                                type: "string"
                                description: "Its Ed25519 public key, in hexadecimal."
                              values:
                                type: "array"
                                x-kubernetes-list-type: "atomic"
                                items:
                                  type: "integer"
                                  format: "int64"
                                description: "What it has observed."
                              signature:
                                type: "string"
                                description: "In hexadecimal."
                          description: "What each witness has signed."
                    description: "Of a ServiceObjective: the last 32 changes between up and down, oldest first."
                  days:
                    type: "array"
                    x-kubernetes-list-type: "atomic"
                    items:
                      type: "object"
                      description: "What a majority of the witnesses have signed for one slot."
                      required: ["cluster", "specHash", "slot"]
                      properties:
                        cluster:
                          type: "string"
                          description: "The ID of the chain."
                        specHash:
                          type: "string"
                          description: "The hash of the spec that was observed."
                        slot:
                          type: "integer"
                          format: "int64"
                          description: "The start of the interval, in Unix time."
                        nodes:
                          type: "array"
                          x-kubernetes-list-type: "atomic"
                          items:
                            type: "string"
                          description: "The nodes that had the Service's pods, or that run the Oracle's pods."
                        tolerances:
                          type: "array"
                          x-kubernetes-list-type: "atomic"
                          items:
                            type: "integer"
                            format: "int64"
                          description: "For each value, how far the missing witnesses may be able to move its median. Default: a tenth of the value."
                        values:
                          type: "array"
                          x-kubernetes-list-type: "atomic"
                          items:
                            type: "integer"
                            format: "int64"
                          description: "The medians. Of an Oracle: the reading in millionths. Of a ServiceObjective: 1 for up or 0 for down, and then the day's observed seconds, failed seconds, responses, and sum of latencies in microseconds."
                        signatures:
                          type: "array"
                          x-kubernetes-list-type: "atomic"
                          items:
                            type: "object"
                            description: "The values of one witness."
                            required: ["node", "key", "signature"]
                            properties:
                              node:
                                type: "string"
                                description: "The name of the witness."
                              key:
                                type: "string"
                                description: "Its Ed25519 public key, in hexadecimal."
                              values:
                                type: "array"
                                x-kubernetes-list-type: "atomic"
                                items:
                                  type: "integer"
                                  format: "int64"
                                description: "What it has observed."
                              signature:
                                type: "string"
                                description: "In hexadecimal."
                          description: "What each witness has signed."
                    description: "Of a ServiceObjective: the last observation of each of 30 earlier days, oldest first."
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
                description: "Witnessed: a majority has signed the last reading. Degraded: a witness is missing."

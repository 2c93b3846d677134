# What the tests of StorageVersionMigrations share. The functions print manifests.

# crate_definition STORAGE-VERSION VERSION...
crate_definition() {
    jq -n --arg storage "$1" --arg group "$NS.test" '{apiVersion: "apiextensions.k8s.io/v1", kind: "CustomResourceDefinition",
        metadata: {name: "crates.\($group)"}, spec: {group: $group, scope: "Cluster", names: {kind: "Crate", plural: "crates"},
        versions: [$ARGS.positional[] | {name: ., served: true, storage: (. == $storage),
            schema: {openAPIV3Schema: {type: "object", "x-kubernetes-preserve-unknown-fields": true}}}]}}' --args "${@:2}"
}

# crates NAME...
crates() {
    printf -- "---\n{apiVersion: $NS.test/v1, kind: Crate, metadata: {name: %s}}\n" "$@"
}

# migration NAME GROUP RESOURCE
migration() {
    echo "---
{apiVersion: storagemigration.k8s.io/v1, kind: StorageVersionMigration, metadata: {name: $1}, spec: {resource: {group: '$2', resource: $3}}}"
}

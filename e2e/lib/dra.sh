# What the tests of ResourceClaims share. The functions print manifests.
DRA='apiVersion: resource.k8s.io/v1'
mkdir -p /run/cdi
mount -t tmpfs none /run/cdi

# dra_offer NAME WHERE: a pool with the devices NAME1 and NAME2.
dra_offer() {
    echo "---
{$DRA, kind: DeviceClass, metadata: {name: $1}, spec: {selectors: [{cel: {expression: 'device.attributes[\"test.io\"].sort == \"$1\"'}}]}}
---
{$DRA, kind: ResourceSlice, metadata: {name: $1}, spec: {driver: test.io, $2, pool: {name: $1, generation: 1, resourceSliceCount: 1},
 devices: [{name: ${1}1, attributes: {sort: {string: $1}, size: {int: 1}}}, {name: ${1}2, attributes: {sort: {string: $1}, size: {int: 2}}}]}}"
}

# dra_claim NAME REQUEST
dra_claim() {
    echo "---
{$DRA, kind: ResourceClaim, metadata: {name: $1}, spec: {devices: {requests: [{name: r, exactly: {$2}}]}}}"
}

# dra_template NAME: for the device NAME2.
dra_template() {
    echo "---
{$DRA, kind: ResourceClaimTemplate, metadata: {name: $1}, spec: {spec: {devices: {requests: [{name: r,
 exactly: {deviceClassName: $1, selectors: [{cel: {expression: 'device.attributes[\"test.io\"].size > 1'}}]}}]}}}}"
}

# dra_pod NAME SOURCE THEN [MORE]: it prints the name of its device.
dra_pod() {
    echo "---
{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {restartPolicy: Never, resourceClaims: [{name: thing, $2}],
 containers: [{name: c, image: 'katena.local/busybox:1', resources: {claims: [{name: thing}]},
  command: [sh, -c, 'trap exit TERM; [ -c /dev/\$GIVEN ] && echo \$GIVEN; $3']}], ${4:-}}}"
}

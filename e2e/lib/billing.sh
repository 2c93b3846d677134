# For the tests of usage and billing. The first three print objects.

# price_list INTERVAL: a core costs one credit a second. Without an interval it has the default.
price_list() {
    echo "{apiVersion: katena.io/v1alpha1, kind: PriceList, metadata: {name: default}, spec: {cpuHour: 3600000000${1:+, interval: $1}}}"
}

# account NAME CREDITS [WHEN_DRY]
account() {
    echo "{apiVersion: katena.io/v1alpha1, kind: Account, metadata: {name: $1}, spec: {funds: $(($2 * 1000000))${3:+, whenDry: $3}}}"
}

# pod_on NODE NAME: it requests a tenth of a core.
pod_on() {
    echo "{apiVersion: v1, kind: Pod, metadata: {name: $2}, spec: {nodeSelector: {kubernetes.io/hostname: $1}, terminationGracePeriodSeconds: 1,
        containers: [{name: c, image: 'katena.local/busybox:1', command: [sleep, '3600'], resources: {requests: {cpu: 100m}}}]}}"
}

# farms_begin: on member 1, farm-a has a pod with one core on a Node of farm-b. No kubelet runs it.
farms_begin() {
    mk 1 create namespace shop
    mk 1 label namespace shop katena.io/owner=farm-a
    mk 1 create -f - <<<'{apiVersion: v1, kind: Node, metadata: {name: member-1, labels: {katena.io/owner: farm-b}}}'
    mk 1 -n shop create -f - <<<'{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}},
        template: {metadata: {labels: {app: web}}, spec: {nodeName: member-1, tolerations: [{operator: Exists}],
        containers: [{name: c, image: web, resources: {requests: {cpu: 1}}}]}}}}'
    wait_contains 60 web- mk 1 -n shop get pods
}

# holds FILTER COMMAND...: the jq filter is true of the command's JSON.
holds() { "${@:2}" -o json | jq -e "$1" >/dev/null; }

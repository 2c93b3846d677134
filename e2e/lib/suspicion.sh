# What the tests of evictions from unreachable nodes share: a cluster with containers, and workloads that prefer a node.
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
NET_OPTIONS=(--disable ingress --node-monitor-grace-period 2s)

# cluster COUNT [OPTION...]: the options are for the first node.
cluster() {
    net_begin "$1"
    net_cluster_start "${@:2}"
}

# workload KIND NAME NODE [JQ FILTER OF THE POD'S SPEC]: its manifest.
workload() {
    jq -n --arg kind "$1" --arg name "$2" --arg node "node$3" '
      ({terminationGracePeriodSeconds: 1,
        tolerations: [{key: "node.kubernetes.io/unreachable", operator: "Exists", effect: "NoExecute", tolerationSeconds: 1}],
        affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100,
          preference: {matchExpressions: [{key: "kubernetes.io/hostname", operator: "In", values: [$node]}]}}]}},
        containers: [{name: "c", image: "katena.local/busybox:1", command: ["sleep", "86428"]}]} | '"${4:-.}"') as $spec |
      {kind: $kind, metadata: {name: $name, labels: {app: $name}}} +
      if $kind == "Pod" then {apiVersion: "v1", spec: $spec}
      else {apiVersion: "apps/v1", spec: {selector: {matchLabels: {app: $name}}, template: {metadata: {labels: {app: $name}}, spec: $spec}}} end'
}

# serving I [SELECTOR]: the ready pods that node I knows, with their containers.
serving() {
    nk "$1" get pods -l "${2:-app}" -o json | jq -r '.items[] |
      select(.metadata.deletionTimestamp == null and any(.status.conditions[]?; .type == "Ready" and .status == "True")) |
      [.metadata.name, .metadata.uid, .spec.nodeName, .status.containerStatuses[0].containerID,
       (.status.conditions[] | select(.type == "DisruptionTarget") | .type)] | join(" ")' | sort
}
serving_count() { serving "$@" | wc -l; }
pod_count() { nk "$1" get pods -o name | wc -l; }
# node_of I NAME: where the ready pod of a workload is.
node_of() { serving "$1" "app=$2" | cut -d' ' -f3; }
replaced() { [[ $(node_of "$1" "$2") = node[!$3] ]]; } # I NAME FORMER_NODE
evicted() { nk "$1" get pod "$2" -o json | jq -e .metadata.deletionTimestamp; }
processes() { pgrep -xfc "sleep 86428"; }

# is_back BEFORE: these pods serve with these containers, as every node sees it, and nothing else is there or runs.
is_back() {
    local i count
    count=$(wc -l <<<"$1")
    for i in $(seq "$NET_COUNT"); do wait_equal 120 "$1" serving "$i"; done
    wait_equal 60 "$count" pod_count 1
    wait_equal 60 "$count" processes
    check_equal "$(serving 1)" "$1"
}

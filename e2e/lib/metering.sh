# For the tests of what nodes report for billing. The last node is an agent. A core and a GiB each cost one credit a second.
. "$ROOT/e2e/lib/billing.sh"
. "$ROOT/e2e/lib/agents.sh"
# shellcheck disable=SC2034 # netns.sh's
NET_OPTIONS=(--disable ingress)
trap net_finish EXIT
k() { nk 1 "$@"; }
usage() { "$KATENA" usage "$@" --data-dir "$(net_dir "${AT:-1}")"; }

# metering_begin NODES
metering_begin() {
    net_begin "$1"
    NET_COUNT=$(($1 - 1)) net_cluster_start
    net_give_busybox "$1"
    net_agent_start "$1"
    price_list 2s | sed 's/cpuHour/gibHour: 3600000000, &/' | k create -f -
}
set_prices() { k patch pricelist default --type merge -p "spec: {$1}"; }

# tenant NAME NODE MIB RESOURCES: a namespace with a pod that holds so much memory.
tenant() {
    k create namespace "$1"
    k label namespace "$1" "katena.io/owner=$1"
    wait_for 60 k -n "$1" get serviceaccount default
    k -n "$1" create -f - <<<"{apiVersion: v1, kind: Pod, metadata: {name: app}, spec: {nodeName: $2, terminationGracePeriodSeconds: 0, containers:
        [{name: c, image: 'katena.local/busybox:1', command: [sh, -c, 'dd if=/dev/zero bs=$3M count=1 | sleep 3600'], resources: {$4}}]}}"
    k -n "$1" wait --for=condition=Ready pod/app --timeout 120s
}

# figure NAMESPACE FILTER [OPTION...]: of its row in the report. It fails if that is false or null.
figure() { usage -n "$1" "${@:3}" -o json | jq -e ".rows[0] | $2"; }
# is_near NAMESPACE FILTER EXPECTED [OPTION...]: within 2%.
is_near() { figure "$1" "[$2, $3] | debug | .[0] / .[1] - 1 | fabs <= 0.02" "${@:4}"; }

# cgroup_files NAMESPACE NAME...: prints those that the container's cgroup has, in either version of cgroups.
cgroup_files() {
    local id dir name
    id=$(k -n "$1" get pod app -o 'jsonpath={..containerStatuses[0].containerID}')
    for dir in $(realpath -eq /sys/fs/cgroup/{,cpuacct/,memory/}katena/"${id#*//}"); do
        for name in "${@:2}"; do [ ! -f "$dir/$name" ] || cat "$dir/$name"; done
    done
}
cpu_seconds() { cgroup_files "$1" cpuacct.usage cpu.stat | awk 'NF == 1 {print $1 / 1e9} $1 == "usage_usec" {print $2 / 1e6}'; }
working_set_mib() {
    cgroup_files "$1" memory.{usage_in_bytes,current,stat} | awk 'NF == 1 {n += $1} $1 == "inactive_file" {n -= $2} END {print n / 2^20}'
}
compute() { k -n "$1" exec app -- sh -c 'dd if=/dev/zero bs=1M count=150 | sha256sum'; }

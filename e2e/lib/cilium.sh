# Cilium, by its own chart, on the two nodes of replacing.sh.
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/replacing.sh"
. "$ROOT/e2e/lib/plugins.sh"

# Prepares the nodes. Cilium takes the kernel for its own: it changes settings that have no namespace, and hooks into the
# sockets of all below the root of control groups. So node I has the group $CILIUM_CGROUPS/I, which it takes for that root,
# and may only read the settings.
cilium_begin() {
    local root i
    replacing_begin 2 cilium
    replacing_own_hosts
    root=$(findmnt -nf -t cgroup2 -o TARGET)
    CILIUM_CGROUPS=$root/${E2E_DIR##*/}
    trap 'replacing_finish $?; find "$CILIUM_CGROUPS" -depth -type d -delete' EXIT
    for i in 1 2; do
        mkdir -p "$CILIUM_CGROUPS/$i"
        sed 's/[^ ]\+/+&/g' "$CILIUM_CGROUPS/cgroup.controllers" >"$CILIUM_CGROUPS/cgroup.subtree_control"
        in_net "$i" mount --mkdir --bind "$CILIUM_CGROUPS/$i" /run/groups
        in_net "$i" mount --bind "$CILIUM_CGROUPS/$i" "$root"
        in_net "$i" mount --bind -o ro /proc/sys/kernel /proc/sys/kernel
    done
}

cilium_values() {
    cat <<'Y'
ipam: {mode: kubernetes}
defaultLBServiceIPAM: none
# The rest is for the test. Its image has no Envoy, its nodes are not the hosts of process 1, and it may lack SYS_RESOURCE.
image: {override: katena.local/cilium:1}
operator: {image: {override: katena.local/cilium:1}, replicas: 1}
envoy: {nodeSelector: {runs: nowhere}}
cgroup: {autoMount: {enabled: false}, hostRoot: /run/groups}
sysctlfix: {enabled: false}
securityContext:
  capabilities:
    ciliumAgent: [CHOWN, KILL, NET_ADMIN, NET_RAW, IPC_LOCK, SYS_ADMIN, DAC_OVERRIDE, FOWNER, SETGID, SETUID, SYSLOG]
    cleanCiliumState: [NET_ADMIN, SYS_ADMIN]
rollOutCiliumPods: true
Y
}

# cilium_deploy [OPTION OF HELM...]
cilium_deploy() {
    cilium_values | replacing_helm upgrade --install cilium "$REPLACEMENTS/cilium/install/kubernetes/cilium" \
        -n kube-system -f - "$@" >/dev/null
    nk 1 -n kube-system rollout status daemonset/cilium deployment/cilium-operator --timeout 15m
}

# cilium_agent I COMMAND...: in the agent of node I.
cilium_agent() {
    nk 1 -n kube-system exec -c cilium-agent \
        "$(nk 1 -n kube-system get pods -l k8s-app=cilium --field-selector "spec.nodeName=node$1" -o name)" -- "${@:2}"
}

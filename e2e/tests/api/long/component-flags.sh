# Each flag that Kubernetes' own programs list in their help has a row in katena's table.
#
# Tier: release
# Areas: api, node
# Tools: kubernetes
programs=${KUBERNETES:-$TOOLS/kubernetes/bin}
[ -x "$programs/kubelet" ] || skip "it needs the programs of Kubernetes"
for program in kube-apiserver kubelet kube-controller-manager kube-scheduler kube-proxy; do
    "$programs/$program" --help 2>&1 | sed -nE 's/^ +(-., )?--([a-z0-9-]+).*/\2=other/p' >flags
    (($(wc -l <flags) > 50)) || fail "the help of $program was not understood"
    echo "$program-arg: [$(paste -sd, flags)]" >config.yaml
    "$KATENA" takes-port --config config.yaml 2>said || true
    check_contains "$(<said)" "is ignored"
    check_output_lacks "is not a flag" cat said
done

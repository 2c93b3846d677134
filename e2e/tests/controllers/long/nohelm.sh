# The HelmCharts of a node without Helm, or with `--disable helm`, are installed, and removed, by a node that has it.
#
# Tier: long
# Areas: controllers
trap members_finish EXIT
mkdir -p chart/templates bin-1 bin-2
printf 'apiVersion: v2\nname: demo\nversion: 0.1.0\n' >chart/Chart.yaml
printf 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: {{ .Release.Name }}}\n' >chart/templates/all.yaml
ln -s "$HELM" bin-2/helm
for i in 1 2; do
    printf '#!/bin/sh\nPATH=%s exec %s "$@"\n' "$TEST_DIR/bin-$i" "$KATENA" >"katena-$i" && chmod +x "katena-$i"
done
KATENA=$TEST_DIR/katena-1 member_start 1
KATENA=$TEST_DIR/katena-2 member_join 2 1

install_chart() {
    mk 1 create -f - <<YAML
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: demo-$count}
spec: {chartContent: $(tar cz chart | base64 -w0)}
YAML
    mk 1 wait "helmchart/demo-$count" --for=condition=Ready --timeout=120s
}

# Until one of them has fallen to the first node.
count=0
until grep -q NoHelm "$(member_log 1)"; do
    [ $((++count)) -le 30 ] || fail "no chart is the first node's"
    install_chart
done
check_equal "$(mk 1 get helmchart "demo-$count" -o 'jsonpath={.status.node}')" member-2
mk 1 get configmap "demo-$count"
mk 1 delete helmchart "demo-$count" --timeout=60s
check_fails NotFound mk 1 get configmap "demo-$count"

member_end 1 TERM
member_start 1 --disable helm
install_chart
check_equal "$(mk 1 get helmchart "demo-$count" -o 'jsonpath={.status.node}')" member-2

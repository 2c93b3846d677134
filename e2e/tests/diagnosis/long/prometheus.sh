# Debian's Prometheus with the files of deploy/monitoring: each panel has data, and a node that goes is noticed.
#
# Tier: release
# Areas: diagnosis
# Tools: prometheus
trap 'kill $(jobs -p); members_finish' EXIT
member_start 1
member_join 2 1
cp "$ROOT"/deploy/monitoring/* "$(member_dir 1)/pki/ca.crt" .
mk 1 apply -f access.yaml
mk 1 -n kube-system wait secret/katena-metrics '--for=jsonpath={.data.token}'
mk 1 -n kube-system get secret katena-metrics -o 'jsonpath={.data.token}' | base64 -d >token
sed -i "s/30s/1s/; s/6443/$MEMBER_PORT/" prometheus.yaml
"$TOOLS/debian/usr/bin/prometheus" --config.file prometheus.yaml --storage.tsdb.path data --web.listen-address 127.0.0.1:19090 &

has() { curl -sf http://127.0.0.1:19090/api/v1/query --data-urlencode "query=$1" | jq -e '.data.result[0]'; }
while read -r query; do
    wait_for 90 has "$query"
done < <(jq -r '.panels[].targets[].expr' dashboard.json && grep -oE '(katena|apiserver)_[a-z_]+' rules.yaml)
wait_equal 60 ok sh -c "curl -sf http://127.0.0.1:19090/api/v1/rules | jq -r '.data.groups[].rules[].health' | uniq"
# A Service without endpoints answers 503 through the proxy.
mk 1 create service clusterip empty --tcp 80
failing() { ! mk 1 get --raw /api/v1/namespaces/default/services/empty:80/proxy/ && has 'ALERTS{alertname="KatenaRequestsFail"}'; }
wait_for 180 failing
member_end 2 KILL
wait_for 60 has 'ALERTS{alertname="KatenaTrouble", reason="NodeAway"}'

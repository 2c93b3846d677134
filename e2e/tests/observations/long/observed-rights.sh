# ServiceObjectives and Oracles on one and two nodes: the upgrade, what is not probed, the author's rights, and onBreach.
#
# Tier: release
# Areas: observations
# Tools: katena-0.7.0
. "$ROOT/e2e/lib/observing.sh"
. "$ROOT/hack/lib/release.sh"
net_begin 2
for i in 1 2; do install -D "$ROOT/build/images/busybox.tar" "$(net_dir "$i")/images/busybox.tar"; done

echo "a cluster of 0.7.0 gets them when its upgrade is finished"
NET_PROGRAMS[1]=$(release_build "$RELEASE_SEVENTH")
net_node_start 1
web_start node1
net_end 1 TERM
# shellcheck disable=SC2034 # netns.sh's
NET_PROGRAMS=()
net_node_start 1
check_fails "katena upgrade finish" objective web '{}'
check_fails "katena upgrade finish" oracle cellar
wait_for 60 katena upgrade finish
k create rolebinding jane --clusterrole edit --user jane
k create role observer --verb get,create,patch --resource serviceobjectives,oracles
k create rolebinding joe --role observer --user joe

echo "one node is its own witness, also with stock settings"
wait_for 60 objective web '{author: {username: "system:admin", groups: ["system:masters"]}}' --as jane
objective stock '{everySeconds: null, latencyMillis: null}'
objective tcp '{protocol: "TCP", port: 80}'
objective tls '{protocol: "HTTPS", availability: "100%"}'
mkdir www/cgi-bin
printf '#!/bin/sh\nprintf "HTTP/1.0 302 Found\\r\\nLocation: /missing\\r\\n\\r\\n"\n' >www/cgi-bin/away
printf '#!/bin/sh\nsleep 1\nprintf "HTTP/1.0 200 OK\\r\\n\\r\\n"\n' >www/cgi-bin/slow
chmod +x www/cgi-bin/*
objective redirect '{path: "/cgi-bin/away"}'
objective slow '{path: "/cgi-bin/slow", latencyMillis: 500}'
for name in web stock tcp redirect; do await_state $name Met; done
for name in tls slow; do await_state $name Breached; done
check_contains "$(condition slo/web Degraded)" "1 of 3 witnesses"
check_contains "$(problems)" "default/tls has no error budget left"
check_output_lacks ObservationFailing problems
k delete slo stock tcp tls redirect slow
katena undo serviceobjective/tcp --yes
await_state tcp Met

echo "only pods that a Service selects are probed"
k create service externalname alias --external-name web.default.svc --tcp 80
k create -f - <<<'{apiVersion: v1, kind: Service, metadata: {name: manual}, spec: {ports: [{port: 80}]}}'
k run host --image katena.local/busybox:1 --overrides '{"spec": {"hostNetwork": true}}' --command -- httpd -f -p 8099
k expose pod host --port 8099
for name in alias manual host; do objective $name "{service: \"$name\"}"; done
for name in alias manual; do wait_contains 120 "only a Service that selects pods" condition slo/$name Degraded; done
wait_contains 120 "hostNetwork are not probed" condition slo/host Degraded
check_fails "nothing has been signed" katena observations slo/alias
k delete slo alias manual host stock tcp tls redirect slow

echo "the author is who last changed the spec, and gains no rights"
k label slo web seen=yes
check_equal "$(field slo/web '.spec.author | "\(.username) \(.groups[])"')" "jane system:authenticated"
check_fails "spec.credit requires" objective web '{credit: "5"}' --as jane
check_fails "services/proxy" objective other '{}' --as joe
check_fails "spec.template requires" oracle cellar --as joe
sensors 7 7.1
k label namespace default pod-security.kubernetes.io/enforce=baseline
for _ in 1 2; do oracle cellar --as jane --server-side; done
check_equal "$(field oracle/cellar .metadata.generation)" 1
wait_contains 120 "violates PodSecurity" condition oracle/cellar Degraded
k create quota none --hard pods=0
wait_equal 60 0 field quota/none .status.hard.pods
k label namespace default pod-security.kubernetes.io/enforce-
wait_contains 120 "exceeded quota" condition oracle/cellar Degraded
k delete rolebinding/jane quota/none
wait_contains 120 'User "jane" cannot create' condition oracle/cellar Degraded
k patch oracle cellar --type merge -p '{"spec": {"everySeconds": null}}'
wait_equal 120 7 field oracle/cellar .status.value

echo "the day's totals survive a restart, and go to the node that becomes the witness"
# The slots around the handover may count as not observed. A minute that is not in the chain is more than node 2 can add by itself.
is_older() { [ $((EPOCHSECONDS - $(field slo/web .status.record.latest.slot))) -gt "$1" ]; }
wait_for 120 is_older 60
net_end 1 TERM
observed=$(jq '.[].values[1]' "$(net_dir 1)/observations.json")
net_node_start 1
await_probes 1
net_node_start 2
await_probes 2
rm www/index.html
await_state web Breached
check_equal "$(field slo/web ".status.record.latest | \"\(.signatures[].node) \(.values[1] > $observed)\"")" "node2 true"

echo "Scale needs the author's rights, and stops at its bound"
k create role prober --verb get --resource services/proxy
k create rolebinding prober --role prober --user joe
objective web '{onBreach: {action: "Scale", maxReplicas: 2, afterSeconds: 0, cooldownSeconds: 10}}' --as joe
wait_contains 120 'User "joe" cannot patch' condition slo/web Remediated
check_equal "$(field deployment/web .spec.replicas)" 1
k create rolebinding editor --clusterrole edit --user joe
wait_contains 120 "maxReplicas is reached" condition slo/web Remediated
check_equal "$(field deployment/web .spec.replicas)" 2
k delete slo/web oracle/cellar

echo "Move waits until the pod fits on another node"
k cordon node2
k run deaf --image katena.local/busybox:1 --overrides '{"spec": {"terminationGracePeriodSeconds": 0}}' --command -- sleep 10000
k expose pod deaf --port 80
objective deaf '{service: "deaf", protocol: "TCP", onBreach: {action: "Move", afterSeconds: 0, cooldownSeconds: 10}}' --as joe
wait_contains 120 "would not fit" condition slo/deaf Remediated
k cordon node1
k uncordon node2
wait_equal 180 node2 field pod/deaf .spec.nodeName
k delete slo deaf

echo "of two nodes, one records that the other has failed only once it is the majority"
echo hello >www/index.html
objective web '{}'
await_state web Met
k label namespace default katena.io/partition-policy=Available
net_lose_gateway 2
net_end 1 KILL
net_cut 1 2
AT=2
wait_contains 120 "no majority of the nodes" condition slo/web Witnessed
check_contains "$(problems)" ObservationFailing
check_equal "$(field slo/web .status.current)" Met
nft flush chain bridge "$NET_SWITCH" gateway
await_state web Breached

echo "the breach ends when the survivor serves, since the dead node is drawn last"
k patch deployment web -p '{"spec": {"template": {"spec": {"nodeSelector": null}}}}'
await_state web Met
check_equal "$(field slo/web '.status.record.latest.absent[]')" node1
katena observations slo/web

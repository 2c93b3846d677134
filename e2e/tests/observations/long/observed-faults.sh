# ServiceObjectives and Oracles on three nodes: the steady state, broken sensors, a partition, a dead witness, midnight,
# and the dashboard.
#
# Tier: long
# Areas: observations
# Tools: chromium
. "$ROOT/e2e/lib/page.sh"
. "$ROOT/e2e/lib/observing.sh"
gcc -shared -fPIC -O2 -o clock.so "$ROOT/e2e/fakes/clock.c"
head -c 8 /dev/zero >ahead
printf '#!/bin/sh\nCLOCK_AHEAD=%q LD_PRELOAD=%q exec %q "$@"\n' "$PWD/ahead" "$PWD/clock.so" "$KATENA" >shifted
chmod +x shifted
# shellcheck disable=SC2034 # netns.sh's
NET_PROGRAMS=([1]=$PWD/shifted [2]=$PWD/shifted [3]=$PWD/shifted)
net_begin 3
net_cluster_start
wait_for 60 katena upgrade finish
sensors 21.4 21.5 850
oracle cellar
web_start node1
objective web '{}'
k create rolebinding jane --clusterrole edit --user jane
all_sign() { for object in slo/web oracle/cellar; do wait_contains 180 AllSigned condition $object Degraded; done; }
versions() { k get slo,oracles -o 'jsonpath={.items[*].metadata.resourceVersion}'; }

echo "the steady state writes nothing, even with a liar"
all_sign
await_state web Met
wait_equal 120 21.5 field oracle/cellar .status.value
before=$(versions)
witness_lies 3
await_probes 2
check_equal "$(versions)" "$before"
witness_is_honest 3

echo "a sensor that prints garbage is reported; two that disagree give no value"
sensors 22.1 22.2 $'\e[2J\xff NaN'
wait_contains 120 "has printed no number" condition oracle/cellar Degraded
wait_equal 120 22.1 field oracle/cellar .status.value
check_contains "$(problems)" "Oracle default/cellar is missing a witness"
rm sensors/node3 && mkfifo sensors/node3 # now it hangs
sensors 22.1 -40
wait_contains 120 "more than the tolerance" condition oracle/cellar Witnessed
check_equal "$(field oracle/cellar .status.value)" 22.1
rm sensors/node3
sensors 21.4 21.5 850
k delete pods -l katena.io/oracle=cellar --field-selector spec.nodeName=node3
all_sign

echo "a witness that is cut off records no breach, and a merge lends no author's name to another's change"
breaches=$(field slo/web .status.breaches)
net_cut "1 2" 3
wait_contains 120 "node3: it is unreachable" condition slo/web Degraded
AT=3 wait_contains 120 "no majority of the nodes" condition slo/web Witnessed
k patch oracle cellar --type merge -p '{"spec": {"unit": "<img src=x onerror=alert(1)>"}}'
nk 3 --as jane patch oracle cellar --type merge -p '{"spec": {"template": {"spec": {"hostname": "janes"}}}}'
net_heal
wait_contains 120 cellar k get conflicts -o 'jsonpath={.items[*].object.name}'
check_equal "$(field oracle/cellar '.spec | "\(.author.username) \(.template.spec.hostname)"')" "system:admin null"
all_sign
check_equal "$(field slo/web .status.breaches)" "$breaches"
check_output_lacks web k get conflicts -o 'jsonpath={.items[*].object.name}'

echo "two witnesses record a breach while the third is dead"
net_end 2 KILL
mv www/index.html .
await_state web Breached
mv index.html www
await_state web Met
wait_contains 60 Recovered k get events --field-selector involvedObject.kind=ServiceObjective
net_node_start 2
all_sign
wait_equal 120 21.5 field oracle/cellar .status.value
KUBECONFIG=$(net_config 1) browse observations
k delete oracle cellar
wait_equal 120 "" k get pods -l katena.io/oracle -o name

echo "the next day begins with the summary of this one"
await_probes 2
observed=$(field slo/web '.status.record.latest.values[1]')
python3 -c 'import struct; open("ahead", "r+b").write(struct.pack("q", 86400 * 1000000))'
wait_equal 120 true field slo/web ".status.record.latest.values[1] > $observed"
rm www/index.html
await_state web Breached
check_equal "$(field slo/web ".status.record.days[-1].values | .[1] > $observed and .[2] > 0")" true

echo "observation goes on when the clocks are set back while nothing is written"
await_probes 2
dd if=/dev/zero of=ahead bs=8 count=1 conv=notrunc status=none
await_probes 2
echo hello >www/index.html
await_state web Met
katena observations slo/web
for i in 1 2 3; do net_end "$i" TERM; done
katena chain verify

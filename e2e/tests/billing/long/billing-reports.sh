# On two servers and an agent, billed usage agrees with the cgroups within 2%, through a partition and a crash. Then, with the
# default interval: the price of a device, and a power failure of all nodes.
#
# Tier: long
# Areas: billing, agents
. "$ROOT/e2e/lib/metering.sh"
metering_begin 3
set_prices 'chargeUsage: true, resources: [{name: example.com/gpu, unitHour: 3600000000}]'
for i in 1 2 3; do tenant "on$i" "node$i" 200 'requests: {memory: 50Mi}'; done
now() { date -u +%FT%TZ; }
passed() { [ $SECONDS -ge "$1" ]; }
is_reporting() { figure "$1" '.excessGibHours > 0' --from 4s; }
wait_for 60 figure on3 '.excessGibHours > 300'
from=$(now) began=$SECONDS

net_cut 1 2 3
for i in 1 2; do nk $i -n "on$i" exec app -- sh -c 'dd if=/dev/zero bs=1M count=150 | sha256sum'; done
wait_for 60 passed $((began + 30))
net_heal
wait_for 120 compute on3
net_end 3 KILL
net_agent_start 3
wait_for 200 passed $((began + 180)) # so that one sample is well below 2%
for i in 1 2 3; do
    wait_for 60 is_reporting "on$i"
    seconds=$(($(date +%s) - $(date -d "$from" +%s) - 2))
    is_near "on$i" ".excessGibHours * 0.0036 * 1024 / $seconds" "$(working_set_mib "on$i") - 50" \
        --from "$from" --to "$(date -ud "$from + $seconds seconds" +%FT%TZ)"
    is_near "on$i" '.excessCpuHours * 0.0036' "$(cpu_seconds "on$i")"
done
check_no_output k get conflicts -A -o name

echo "a device"
set_prices 'interval: null'
k patch node node3 --subresource status -p '{"status": {"capacity": {"example.com/gpu": 1}, "allocatable": {"example.com/gpu": 1}}}'
tenant gpu node3 1 'limits: {example.com/gpu: 1}'
wait_for 60 figure gpu '.excessCharged > 0 and .podHours > 0'
is_near gpu '(.charged - .excessCharged) / 3600' .podHours

echo "a power failure, from which the agent returns after it was marked as not ready"
from=$(now) began=$SECONDS
for i in 1 2 3; do net_end $i KILL; done
for i in 1 2 3; do in_net $i "$KATENA" server --cleanup --data-dir "$(net_dir $i)"; done
wait_for 60 passed $((began + 40))
for i in 1 2; do net_spawn $i; done
returned=$SECONDS
for i in 1 2; do net_wait_ready $i; done
k wait --for=condition=Ready=Unknown node/node3 --timeout 180s
# is_charged_since NAMESPACE SECOND: up to 25 s less, since the nodes had last saved the time before the failure.
is_charged_since() { figure "$1" ".podHours * 0.0036 - $((SECONDS - $2)) | debug | . <= 3 and . >= -25" --from "$from"; }
for i in 1 2; do wait_for 60 is_charged_since "on$i" $returned; done
returned=$SECONDS
net_agent_start 3
wait_for 60 is_charged_since gpu $returned
wait_for 60 holds '.items[-1].totals | any(.owner == "gpu" and .downtime > 0)' k get statements
AT=2 usage --verify
usage

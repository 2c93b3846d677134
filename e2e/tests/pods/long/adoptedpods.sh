# With stock probe times, the probes of running containers go on after a restart of a server and of an agent.
#
# Tier: long
# Areas: pods, agents
. "$ROOT/e2e/lib/agents.sh"
trap net_finish EXIT
NET_OPTIONS=(--disable ingress)
net_begin 2
net_give_busybox 1
net_give_busybox 2
net_node_start 1
net_agent_start 2
for i in 1 2; do
    nk 1 create -f - <<YAML
apiVersion: v1
kind: Pod
metadata: {name: web$i}
spec:
  nodeName: node$i
  terminationGracePeriodSeconds: 1
  containers:
    - name: c
      image: katena.local/busybox:1
      command: [sh, -c, "mkdir /www; touch /www/started /www/ready /www/alive; exec httpd -f -p 8080 -h /www"]
      startupProbe: {httpGet: {path: /started, port: 8080}}
      readinessProbe: {httpGet: {path: /ready, port: 8080}}
      livenessProbe: {httpGet: {path: /alive, port: 8080}}
YAML
done
nk 1 wait --for=condition=Ready pod --all --timeout=120s
on_both() { nk 1 exec web1 -- "$@" && nk 1 exec web2 -- "$@"; }
restarts() { nk 1 get pods -o 'jsonpath={..restartCount}'; }
on_both rm /www/started

net_end 2 KILL
net_end 1 TERM
net_node_start 1
net_agent_spawn 2
wait_for 120 on_both true
on_both rm /www/ready
nk 1 wait --for=condition=ContainersReady=false pod --all --timeout=120s
check_equal "$(restarts)" "0 0"
on_both rm /www/alive
wait_equal 120 "1 1" restarts
nk 1 wait --for=condition=Ready pod --all --timeout=120s

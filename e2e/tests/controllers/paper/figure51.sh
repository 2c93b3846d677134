# Figure 5.1 of the paper on component networks: an orchestrator deploys a back end, stores a checkpoint and is killed.
# Another, on another node, goes on with the front end.
#
# Tier: manual
# Areas: controllers
# Tools: criu
. "$ROOT/e2e/lib/paper.sh"
trap net_finish EXIT
net_begin 3

mkdir rootfs
tar -xOf "$ROOT/build/images/busybox.tar" layer.tar | tar -C rootfs -x
for file in /usr/bin/curl $(ldd /usr/bin/curl | grep -o '/[^ ]*'); do install -D "$file" "rootfs$file"; done
install "$ROOT/e2e/fakes/orchestrator.sh" rootfs/bin/orchestrator
image_pack image.tar katena.local/orchestrator:1 rootfs /bin/sh
for i in 1 2 3; do
    install -D image.tar "$(net_dir "$i")/images/image.tar"
    net_node_start "$i"
done
wait_equal 120 3 net_acting 1
wait_for 120 nk 1 wait node/node{1,2,3} --for=condition=Ready

nk 1 create rolebinding orchestrators --clusterrole edit --serviceaccount default:default
nk 1 create -f - <<'YAML'
apiVersion: katena.io/v1alpha1
kind: ComponentNetwork
metadata: {name: ocan}
spec: {selector: {matchLabels: {app: orchestrator}}, minMembers: 2}
YAML
field() { nk 1 get "$1" -o "jsonpath={$2}"; }
for i in 1 2; do
    # Below a shell, since the first process of a container can't be killed from within.
    nk 1 create -f - <<YAML
apiVersion: v1
kind: Pod
metadata: {name: orchestrator-$i, labels: {app: orchestrator}}
spec:
  nodeName: node$i
  restartPolicy: Never
  volumes: [{name: katena, emptyDir: {medium: Memory}}]
  containers:
  - name: c
    image: katena.local/orchestrator:1
    command: [sh, -c, 'orchestrator & echo \$! >/pid; wait; echo crashes; exit 1']
    volumeMounts: [{name: katena, mountPath: /var/run/katena}]
YAML
    wait_equal 120 "orchestrator-$i" field cn/ocan '.status.members[-1:].pod'
done

nk 1 create -f - <<<'{"apiVersion": "katena.io/v1alpha1", "kind": "Work", "metadata": {"name": "ray-tracing"},
    "spec": {"network": "ocan", "data": "back-end front-end"}}'
wait_equal 120 orchestrator-1 field work/ray-tracing '.status.checkpoints[*].by'
nk 1 exec orchestrator-2 -- touch /unhindered
nk 1 exec orchestrator-1 -- xargs -a /pid kill -KILL || true
wait_equal 120 "orchestrator-1 orchestrator-2 orchestrator-2" field work/ray-tracing '.status.checkpoints[*].by'
wait_equal 60 "true 2" nk 1 exec orchestrator-2 -- cat /var/run/katena/leader

for i in 1 2; do
    nk 1 logs --timestamps "orchestrator-$i" | while read -r time words; do echo "$(date -d "$time" +%s%3N) $i $words"; done
done | sort -sn >course
# What has to happen, and the paper's name for it.
cat >figure <<'END'
1 has the work, with checkpoints: 0|AssignWork to orchestrator 1
1 deploys back-end|deploy the first service
1 stores SERVICE_UP.back-end|SERVICE_UP
1 crashes|orchestrator 1 crashes
2 has the work, with checkpoints: 1|ReassignWork, with one checkpoint
2 deploys front-end|deploy the second service
2 stores SERVICE_UP.front-end|SERVICE_UP
2 stores APP_OK|APP_OK
END
check_equal "$(cut -d' ' -f2- course)" "$(cut -d'|' -f1 figure)"
echo "Figure 5.1 of the paper on component networks: ms, what the containers have logged | the paper" | report
paste -d'|' course figure | awk -F'|' 'NR == 1 {began = $1} {printf "%7d  orchestrator %-36s | %s\n", $1 - began, $2, $3}' | report

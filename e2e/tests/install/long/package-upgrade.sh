# This package, or $PACKAGE, upgrades two servers and an agent that run the newest release's package under systemd.
# No container restarts, and objects and volumes stay.
#
# Tier: long
# Areas: install
# Tools: package, package-newest, systemd, uacme
. "$ROOT/e2e/lib/package.sh"
old=$(release_package "$RELEASE_NEWEST")
new=$(package_build)
trap package_finish EXIT
net_begin 3

# host_start I SETTING...
host_start() {
    package_host_start "$@"
    on "$1" dpkg --no-triggers --install "$old"
    on "$1" systemctl start katena
    wait_for 180 nk 1 wait --for=condition=Ready "node/node$1"
}
containers() { nk 1 get pods -o 'jsonpath={..containerID} {..restartCount}'; }
check_serves() {
    local i
    for i in 1 2 3; do wait_equal 120 "row $i" nk 1 exec "web$((i % 3 + 1))" -- timeout 10 wget -qO- "web$i/rows"; done
    for i in 1 2; do wait_equal 120 "row 3" curl -sm 5 --noproxy '*' "http://10.99.0.$i/rows"; done
}

host_start 1 "bind-address: 10.99.0.1"
host_start 2 "bind-address: 10.99.0.2" "server: https://10.99.0.1:6443" "token: $(on 1 katena token create | tail -1)"
wait_equal 180 2 net_acting 1
wait_for 120 on 1 katena upgrade finish
host_start 3 "agent: true" "server: https://10.99.0.1:6443" "token: $(on 1 katena token create --agent | tail -1)"
for i in 1 2 3; do
    nk 1 create -f - <<YAML
apiVersion: v1
kind: Pod
metadata: {name: web$i, labels: {app: web$i}}
spec:
  nodeSelector: {kubernetes.io/hostname: node$i}
  containers:
  - {name: c, image: katena.local/busybox:1, command: [httpd, -fh, /data], volumeMounts: [{name: data, mountPath: /data}]}
  volumes:
  - name: data
    ephemeral: {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}}
YAML
    nk 1 expose pod web$i --port 80
    nk 1 wait --for=condition=Ready pod/web$i --timeout 180s
    nk 1 exec web$i -- sh -c "echo row $i >/data/rows"
done
nk 1 create ingress web --default-backend web3:80
nk 1 create secret generic word --from-literal word=secret
check_serves
before=$(containers)

for i in 2 1 3; do
    echo "node$i is upgraded by a reload"
    process=$(on $i systemctl show --value -p MainPID katena)
    on $i dpkg --no-triggers --install "$new"
    wait_for 120 on $i test "/proc/$process/exe" -ef /usr/bin/katena
    wait_for 120 nk 1 run "new$i" -n kube-system --image katena.local/busybox:1 --overrides "{\"spec\": {\"nodeName\": \"node$i\"}}" -- sleep 3600
    nk 1 wait -n kube-system --for=condition=Ready "pod/new$i" --timeout 180s
    check_serves
done

wait_for 120 on 1 katena upgrade finish
on 1 katena partition consistency on
on 1 katena upgrade status
check_serves
check_equal "$(containers)" "$before"
check_equal "$(on 2 katena kubectl get secret word -o 'jsonpath={.data.word}' | base64 -d)" secret
for i in 1 2 3; do check_equal "$(on $i systemctl show --value -p NRestarts katena)" 0; done
for i in 1 2; do on $i katena chain verify; done

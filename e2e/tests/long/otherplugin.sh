# Another network plugin, CNI's ptp, takes the place of the built-in one on two running nodes. It comes as Cilium does: by a
# DaemonSet in the hosts' network, with the Nodes' podCIDRs. Services and DNS stay. Then the built-in one comes back.
. "$ROOT/e2e/netns.sh"
. "$ROOT/e2e/replacing.sh"
replacing_begin 2

# A plugin is installed in its host's folders, so each node has mounts of its own, which a sleeping process keeps.
keepers=()
for i in 1 2; do
    mkdir -p "host$i"
    # shellcheck disable=SC2016
    unshare --mount sh -ec 'mount -t tmpfs none "$1"
        for dir in etc opt; do
            mkdir "$1/$dir" "$1/$dir.work"
            mount -t overlay none -o "lowerdir=/$dir,upperdir=$1/$dir,workdir=$1/$dir.work" "/$dir"
        done
        rm -rf /etc/cni/net.d /opt/cni
        touch "$1.ready"
        exec sleep infinity' - "$PWD/host$i" &
    keepers[i]=$!
    wait_for 60 [ -e "host$i.ready" ]
done
net_enter() { ENTER=(nsenter --net="/run/netns/$NET_SWITCH-$1" --mount="/proc/${keepers[$1]}/ns/mnt"); }
trap '[ $? = 0 ] || replacing_report; net_finish; kill "${keepers[@]}"' EXIT
replacing_start

# asks POD HOST: the address that the pod there sees.
asks() { nk 1 exec "$1" -- timeout 3 wget -qO- "http://$2/cgi-bin/who"; }
address() { nk 1 get pod "$1" -o 'jsonpath={.status.podIP}'; }
# New pods meet by address, by a Service and by its name; they reach the API, and a client outside reaches them.
pods_work() {
    for i in 1 2; do net_who_pod "pod$i" "$i"; done | nk 1 create -f -
    nk 1 wait --for condition=Ready pod/pod1 pod/pod2 --timeout 5m
    wait_equal 120 "$(address pod1)" asks pod1 "$(address pod2)"
    wait_equal 120 "$(address pod1)" asks pod1 10.43.0.80
    wait_equal 120 "$(address pod1)" asks pod1 pod2
    wait_for 60 nk 1 exec pod2 -- sh -c 'timeout 5 nc kubernetes 443 </dev/null'
    for i in 1 2; do wait_for 60 curl -sf -m 2 --noproxy '*' "http://10.99.0.$i:30080/cgi-bin/who"; done
}
# admits APP: a policy lets only this one reach pod2.
admits() {
    nk 1 apply -f - <<Y
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: closed},
 spec: {podSelector: {matchLabels: {app: pod2}}, ingress: [{from: [{podSelector: {matchLabels: {app: $1}}}]}]}}
Y
}
refused() { [ "$(nk 1 exec pod1 -- sh -c 'timeout 3 wget -qO- http://10.43.0.80/cgi-bin/who || echo refused' 2>/dev/null)" = refused ]; }
policies_hold() {
    admits nobody
    wait_for 120 refused
    admits pod1
    wait_equal 120 "$(address pod1)" asks pod1 pod2
    nk 1 delete networkpolicy closed
}
nk 1 create -f - <<'Y'
{apiVersion: v1, kind: Service, metadata: {name: pod2},
 spec: {type: NodePort, clusterIP: 10.43.0.80, selector: {app: pod2}, ports: [{port: 80, nodePort: 30080}]}}
Y

replacing_configure 'disable: [network, policy]'
mkdir networks
for i in 1 2; do nk 1 get node "node$i" -o 'jsonpath={.spec.podCIDR}' >"networks/10.99.0.$i"; done
cat >networks/.install <<'SH'
cp /plugins/ptp /plugins/host-local /plugins/loopback /host/bin/
for file in /networks/*; do
    [ "${file##*/}" = "$HOST" ] || ip route replace "$(cat "$file")" via "${file##*/}"
done
echo '{"cniVersion": "0.4.0", "name": "other", "plugins": [{"type": "ptp", "ipam": {"type": "host-local",
    "dataDir": "/opt/cni/addresses", "subnet": "'"$(cat "/networks/$HOST")"'", "routes": [{"dst": "0.0.0.0/0"}]}}]}' >/host/net.d/new
mv /host/net.d/new /host/net.d/other.conflist
exec sleep 3000
SH
nk 1 create -f - <<Y
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: plugin}
spec:
  selector: {matchLabels: {app: plugin}}
  template:
    metadata: {labels: {app: plugin}}
    spec:
      hostNetwork: true
      tolerations: [{operator: Exists}]
      terminationGracePeriodSeconds: 1
      containers:
      - name: c
        image: katena.local/busybox:1
        command: [sh, -e, /networks/.install]
        env: [{name: HOST, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}]
        securityContext: {capabilities: {add: [NET_ADMIN]}}
        volumeMounts: [{name: plugins, mountPath: /plugins}, {name: networks, mountPath: /networks},
          {name: bin, mountPath: /host/bin}, {name: conf, mountPath: /host/net.d}]
      volumes:
      - {name: plugins, hostPath: {path: /usr/lib/cni}}
      - {name: networks, hostPath: {path: $PWD/networks}}
      - {name: bin, hostPath: {path: /opt/cni/bin, type: DirectoryOrCreate}}
      - {name: conf, hostPath: {path: /etc/cni/net.d, type: DirectoryOrCreate}}
Y
admits nobody # which nobody enforces now
pods_work
check_equal "$(in_net 2 ip link show type bridge)" ""
check_contains "$(in_net 2 ls /opt/cni/addresses/other)" "$(address pod2)"

echo "the built-in ones again"
nk 1 delete pod/pod1 pod/pod2 networkpolicy/closed --grace-period 1 --timeout 5m
nk 1 delete daemonset plugin --cascade=foreground --timeout 5m
for i in 1 2; do in_net "$i" ip route del "$(cat "networks/10.99.0.$((3 - i))")"; done
replacing_configure
pods_work
check_contains "$(in_net 2 ip link show type bridge)" katena
policies_hold

# Another network plugin, CNI's ptp, takes the place of the built-in one on two running nodes. It comes as Cilium does: by a
# DaemonSet in the hosts' network, with the Nodes' podCIDRs. Services and DNS stay. Then the built-in one comes back.
#
# Tier: release
# Areas: network
# Tools: replacements
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/replacing.sh"
. "$ROOT/e2e/lib/plugins.sh"
replacing_begin 2
replacing_own_hosts
replacing_start
plugins_service
net_who_pod old 1 | sed '/image:/a\    ports: [{containerPort: 80, hostPort: 8080}]' | nk 1 create -f -
wait_for 180 curl -sf -m 2 --noproxy '*' http://10.99.0.1:8080/cgi-bin/who

replacing_configure 'disable: [network, policy]'
net_who_pod early 2 | nk 1 create -f -
told() { nk 1 events --for pod/early; }
wait_contains 120 'container runtime network not ready: NetworkReady=false' told
wait_contains 120 '(x25 over' told # it is tried again and again; Events count no further
check_output_lacks FailedCreatePodSandBox told
nk 1 delete pod early --grace-period 1 --timeout 2m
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
pods_start
pods_work
check_no_output in_net 2 ip link show type bridge
check_contains "$(in_net 2 ls /opt/cni/addresses/other)" "$(address pod2)"
check_contains "$(in_net 2 ls /run/netns)" cni-
nk 1 delete pod old --grace-period 1 --timeout 5m
check_output_lacks 'dport 8080' in_net 1 nft list ruleset
check_no_output find "$(net_dir 1)/cni" -ignore_readdir_race -name '10.42.*'

echo "the built-in ones again"
nk 1 delete pod/pod1 pod/pod2 networkpolicy/closed --grace-period 1 --timeout 5m
nk 1 delete daemonset plugin --cascade=foreground --timeout 5m
for i in 1 2; do in_net "$i" ip route del "$(cat "networks/10.99.0.$((3 - i))")"; done
replacing_configure
pods_start
pods_work
check_contains "$(in_net 2 ip link show type bridge)" katena
policies_hold

echo "the cleanup, after the plugin has gone"
replacing_configure 'disable: [network, policy]'
net_who_pod last 2 | nk 1 create -f -
nk 1 wait --for condition=Ready pod/last --timeout 5m
net_end 2 TERM
in_net 2 rm /opt/cni/bin/ptp
in_net 2 "$KATENA" server --cleanup --data-dir "$(net_dir 2)"
check_no_output in_net 2 ls /run/netns

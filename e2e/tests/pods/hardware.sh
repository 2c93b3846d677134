# A node labels its real processor, and follows a GPU that is added and exchanged in a directory that stands in for the PCI bus.
#
# Tier: full
# Areas: pods
# Variants: agent
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
NET_OPTIONS=(--disable ingress)
net_begin 1
mkdir bus
printf '#!/bin/sh\nexec unshare --mount sh -c %s - "$@"\n' "'mount --bind $PWD/bus /sys/bus/pci && exec $KATENA \"\$@\"'" >with-bus
chmod +x with-bus
NET_PROGRAMS[1]=$PWD/with-bus
prefix=feature.node.kubernetes.io/
labels() { nk 1 get node node1 -o json | jq -r --arg p "$prefix$1" '[.metadata.labels | to_entries[] | select(.key | startswith($p)) | "\(.key | ltrimstr($p))=\(.value)"] | sort | join(" ")'; }
# What the kernel would send. It stays in the node's network namespace.
uevent() { in_net 1 python3 -c 'import socket; socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, 15).sendto(b"add@/devices/pci0", (0, 1))'; }

net_node_start 1 --hardware-labels --node-label "${prefix}kernel-version.major=mine"
wait_contains 60 vendor_id= labels cpu-model.
labels ''
[ "$(uname -m)" != x86_64 ] || check_equal "$(labels cpu-model.id)" "=$(awk '/^model\t/ { print $3; exit }' /proc/cpuinfo)"
nk 1 label node node1 --overwrite "${prefix}cpu-model.id=changed"
nk 1 annotate node node1 nfd.node.kubernetes.io/feature-labels=cpu-model.family
family=$(labels cpu-model.family)

mkdir -p bus/devices/gpu
echo 0x030000 >bus/devices/gpu/class
echo 0x10de >bus/devices/gpu/vendor
uevent
wait_equal 40 0300_10de.present=true labels pci-
echo "the label of a missing device stays for a while"
echo 0x1002 >bus/devices/gpu/vendor
uevent
wait_equal 40 '0300_1002.present=true 0300_10de.present=true' labels pci-

echo "without the option, only the labels of others remain"
net_end 1 TERM
net_node_start 1
wait_equal 60 "cpu-model.family$family cpu-model.id=changed kernel-version.major=mine" labels ''

# An emulated arm64 board with one core and 512 MB. It is machine 2 on the switch of netns.sh, and node 1 is on the host.
# Sourced, not run, after `hack/lib/tool arm64` has made the roots and the archives.
# shellcheck disable=SC2016 # commands of the machine's shell
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/machines.sh"
. "$ROOT/e2e/lib/box.sh"
PATIENCE=${PATIENCE:-1200} VM_PATIENCE=900
BOARD_CPU=cortex-a72 # of a Raspberry Pi 4
BOARD_PODS=20
BOX_ARCHIVES=$ROOT/build/arm
VM_KERNEL_OPTIONS=("${VM_KERNEL_OPTIONS[@]/hugepages=*}") # of box.sh
VM_LOG='dmesg | tail -n 20; journalctl --unit="katena*" --lines=40 --output=cat'
ASKED=1 # the node whose API the test uses
trap board_finish EXIT

board() { on 2 vm "$@"; }
# Not on the terminal, where it would show its progress.
board_katena() { board "PATH=\$PATH:/usr/local/bin; katena $* >/run/output 2>&1 || { cat /run/output; false; }; cat /run/output"; }

board_finish() {
    # shellcheck disable=SC2181 # the status of the test
    if [ $? != 0 ]; then
        nk "$ASKED" get pods --request-timeout 30s || true
        (VM_PATIENCE=60 board "$VM_LOG") || true
    fi
    power_cut 2
    net_finish
    rm -f "$TEST_DIR/machine2/disk"
}

# board_root_portable SUITE: ./root, with the portable archive unpacked in /root/archive.
board_root_portable() {
    cp -a "$DEBIAN_CACHE/$1-board" root
    mkdir root/root/archive
    tar -C root/root/archive --strip-components=1 -xf "$BOX_ARCHIVES"/katena-portable_*.tar
}

# board_make: its disk, out of ./root.
board_make() {
    mkdir machine2
    printf '%s\n' "[Match]" Name=eth0 "[Network]" Address=10.99.0.2/24 Gateway=10.99.0.254 >root/etc/systemd/network/eth0.network
    systemctl --quiet --root root enable systemd-networkd
    debian_enter root machine2 /mnt sh -ec 'mktirfs -o initrd -m no -M no --include-modules=nvme,crc32c_generic,ext4 "$(ls /lib/modules)"'
    on 2 vm_begin ../root
    rm -rf --one-file-system root
    machine_plug 2
}

board_power_on() {
    local VM_MACHINE=(qemu-system-aarch64 -machine virt -cpu "$BOARD_CPU" -m 512M -initrd initrd -serial chardev:console
        -chardev "pipe,id=shell,path=shell" -device "pci-serial,chardev=shell")
    # With page table isolation, the emulator flushes its TLB at each system call.
    local VM_KERNEL_OPTIONS=("${VM_KERNEL_OPTIONS[@]/ttyS0/ttyAMA0}" systemd.debug_shell=ttyS0 kpti=0 net.ifnames=0 nvme_core.io_timeout=120)
    machine_network 2
    on 2 vm_boot
}

# board_workload CLASS: BOARD_PODS pods. One has a volume, and the others are behind an Ingress.
board_workload() {
    wait_for 60 nk "$ASKED" get serviceaccount default
    nk "$ASKED" create -f - <<YAML
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: each}, spec: {selector: {app: web}, clusterIP: None}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web}, spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: $((BOARD_PODS - 1))
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: [{name: c, image: "katena.local/nginx:1", resources: {limits: {memory: 64Mi}, requests: {memory: 4Mi}}}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: c, image: "katena.local/nginx:1", command: [sleep, "86400"], volumeMounts: [{name: data, mountPath: /data}]}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {storageClassName: $1, accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}
YAML
}

in_db() { nk "$ASKED" exec db-0 -- sh -ec "$1"; }
ready_pods() { nk "$ASKED" get pods -o json | jq "[.items[].status.containerStatuses[0] | select(.ready and ($1))] | length"; }

# It looks up each pod by DNS.
answering_pods() {
    in_db 'for address in $(nslookup -type=a each.default.svc.cluster.local | sed -n "/^Name:/{n;s/Address: //p}"); do
        timeout 30 wget -qO- "$address" || true; done | grep -c "Hello from a pod"'
}

# board_serves CONDITION: that of jq holds for the status of each container.
board_serves() {
    wait_equal "$PATIENCE" $BOARD_PODS ready_pods "$1"
    wait_equal "$PATIENCE" $((BOARD_PODS - 1)) answering_pods
    wait_contains "$PATIENCE" "Hello from a pod" in_db "wget -qO- web"
    wait_contains "$PATIENCE" "Hello from a pod" curl -sm 30 http://10.99.0.2
    check_equal "$(in_db "uname -m")" aarch64
    check_contains "$(board 'cat "$(grep -lsx katena-dns /proc/[0-9]*/comm | sed s/comm/status/)"')" $'Seccomp:\t2'
    check_equal "$(board grep oom_kill /proc/vmstat)" "oom_kill 0"
    echo "  $BOARD_PODS pods serve after $SECONDS s; $(board 'grep -E "^Mem(Total|Available)" /proc/meminfo | xargs')"
}

# board_life: once the board has joined. Its image is the sample.
board_life() {
    wait_for "$PATIENCE" nk 1 wait --for=condition=Ready node/board
    check_equal "$(nk 1 get node board -o 'jsonpath={.metadata.labels.kubernetes\.io/arch}')" arm64
    echo "the workload, after $SECONDS s"
    board_workload local-path
    board_serves ".restartCount == 0"

    echo "a power cut"
    in_db "seq 1000 >/data/rows; sync /data/rows /data"
    nk 1 get pods -o 'jsonpath={..containerID}' >containers
    power_cut 2
    board_power_on
    board_serves ".containerID | inside(\"$(<containers)\") | not"
    check_equal "$(in_db "cat /data/rows")" "$(seq 1000)"
}

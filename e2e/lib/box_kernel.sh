# What pods get of Debian's kernel, which a host of the tests may lack: version 2 of cgroups, huge pages, and the project
# quotas of ext4 and XFS; and what the node sets in it. A part of box.sh. kubectl is costly there, so most is asked of the
# machine's own files.
# shellcheck disable=SC2016 # commands of the machine's shell

VM_KERNEL_OPTIONS+=(hugepages=8)

# kernel_prepare ROOT
kernel_prepare() {
    cp "$ROOT/e2e/data/box_kernel.yaml" "$1/"
    mke2fs -q -t ext4 -O quota,project "$1/ext4.img" 32M >/dev/null
    mkfs.xfs -q -d "file,name=$1/xfs.img,size=300m"
}

kernel_pod() {
    vm "katena kubectl get pod $1 --output json" | jq -r "$2"
}

box_kernel() {
    vm 'for fs in ext4 xfs; do mkdir /$fs; mount -o loop,prjquota /$fs.img /$fs; done; katena kubectl create -f /box_kernel.yaml'
    vm_wait 'cd /notes; [ -e limited ] && [ -e greedy ] && [ -e shared ]'
    kernel_limits
    kernel_growth
    vm "cd /sys/fs/cgroup/katena; realpath -e pod$(kernel_pod kernel .metadata.uid) pod$(kernel_pod shared .metadata.uid) >/run/pod-cgroups"
    vm 'katena kubectl delete -f /box_kernel.yaml --timeout 10m'
    vm_wait '[ -z "$(ls -d /ext4/v/* /xfs/v/* $(cat /run/pod-cgroups))" ] && grep "HugePages_Free: *8" /proc/meminfo'
    vm umount /ext4 /xfs
}

kernel_limits() {
    local node
    node=$(vm katena kubectl get node box --output json)
    check_equal "$(jq -r '.status | [.capacity, .allocatable] | "\(map(.["hugepages-2Mi"])) \(map(.memory[:-2] | tonumber) | .[0] - .[1])"' <<<"$node")" \
        '["16Mi","16Mi"] 16384'
    check_equal "$(vm cat /notes/limited | xargs)" "$((64 << 20)) 50000 100000 $((4 << 20)) pages: yes no /ext4: yes no /xfs: yes no"
    check_equal "$(vm cat /notes/greedy)" 0
    check_equal "$(vm "cd /sys/fs/cgroup/katena/pod$(kernel_pod shared .metadata.uid); cat memory.max cpu.max hugetlb.2MB.max /notes/shared" | xargs)" \
        "$((32 << 20)) 25000 100000 $((2 << 20)) $((2 << 20))"
    vm katena kubectl wait --for "jsonpath='{.status.containerStatuses[1].state.terminated}'" --timeout 10m pod/kernel
    check_equal "$(kernel_pod kernel '.status.containerStatuses[1].state.terminated | "\(.reason) \(.exitCode)"')" "OOMKilled 137"
    vm_wait 'katena kubectl top pod kernel | grep -E " [0-9]+m +(8|9|1[0-9])Mi"'
    kernel_cadvisor
}

# kernel_series NAME LABELS CONDITION: exactly one series in $scraped matches, and its value v meets the condition.
kernel_series() {
    grep -E "^container_$1\\{$2" <<<"$scraped" | awk "{ v = \$NF + 0; print } END { exit !(NR == 1 && $3) }" ||
        fail "container_$1{$2} is not $3"
}

kernel_cadvisor() {
    local scraped limited='container="limited"' shared='container="",.*image="",.*pod="shared"'
    scraped=$(vm katena kubectl get --raw /metrics/cadvisor)
    kernel_series cpu_usage_seconds_total "$limited" 'v > 0'
    kernel_series cpu_cfs_periods_total "$limited" 'v > 0'
    kernel_series spec_cpu_quota "$limited" 'v == 50000'
    kernel_series spec_memory_limit_bytes "$limited" 'v == 64 * 2^20'
    kernel_series memory_working_set_bytes "$limited" 'v >= 8 * 2^20 && v < 64 * 2^20'
    kernel_series memory_cache "$limited" 'v >= 8 * 2^20'
    kernel_series memory_rss "$limited" 'v > 0'
    kernel_series fs_writes_bytes_total "$limited.*/dev/nvme0n1" 'v >= 65536'
    kernel_series threads "$limited" 'v > 0'
    kernel_series spec_memory_limit_bytes "$shared" 'v == 32 * 2^20'
    kernel_series network_receive_bytes_total '.*pod="kernel",interface="eth0"' 'v >= 0'
}

kernel_growth() {
    vm "katena kubectl patch pod kernel --subresource resize -p 'spec: {containers: [{name: limited, resources: {limits: {cpu: 1, memory: 96Mi}}}]}'
        katena kubectl patch pvc ext4 xfs -p 'spec: {resources: {requests: {storage: 16Mi}}}'"
    vm_wait '[ -e /notes/grown ]'
    check_equal "$(vm cat /notes/grown | xargs)" "$((96 << 20)) 100000 100000 $((4 << 20)) /ext4: yes no /xfs: yes no"
}

kernel_restart_node() {
    local starts
    starts=$(vm "journalctl --boot --unit=katena | grep -c 'server: ready'")
    vm systemctl restart katena
    vm_wait "[ \$(journalctl --boot --unit=katena | grep -c 'server: ready') -gt $starts ]"
}

# What the node sets for the whole host, which only a machine of its own can show.
box_host_settings() {
    local panic='kernel.panic kernel.panic_on_oops vm.overcommit_memory' flows=net.netfilter.nf_conntrack
    check_equal "$(vm "sysctl -n $panic" | xargs)" "10 1 1"
    check_equal "$(vm "sysctl -n ${flows}_tcp_timeout_established ${flows}_tcp_timeout_close_wait" | xargs)" "86400 3600"
    vm "[ \$(sysctl -n ${flows}_max) -ge 131072 ] && [ \$(sysctl -n ${flows}_buckets) -ge 32768 ]" || fail "the table of flows is too small"
    kernel_oom_scores

    vm "sysctl -qw kernel.panic=0 ${flows}_max=500000 ${flows}_tcp_timeout_established=7200
        echo 'protect-kernel-defaults: true' >/etc/katena/config.yaml.d/kernel.yaml"
    kernel_restart_node
    check_equal "$(vm "sysctl -n kernel.panic ${flows}_max ${flows}_tcp_timeout_established" | xargs)" "0 500000 7200"
    vm rm /etc/katena/config.yaml.d/kernel.yaml
}

# katena and containerd are killed last. Neither haproxy nor a pod without requests inherits that.
kernel_oom_scores() {
    vm "katena kubectl create ingress scores --rule 'scores.test/*=hello:80'"
    vm_wait pgrep -x haproxy
    check_equal "$(vm 'for pid in $(systemctl show --value --property=MainPID katena) $(cat /var/lib/katena/containerd/containerd.pid) \
        $(pgrep -nx haproxy); do cat /proc/$pid/oom_score_adj; done' | xargs)" "-999 -999 0"
    check_equal "$(vm katena kubectl exec deaf -- cat /proc/1/oom_score_adj)" 1000
    vm katena kubectl delete ingress scores
}

# This kernel holds packets with nft_queue; the host of the other tests may have only xt_NFQUEUE.
box_scale_to_zero() {
    local ip asleep='[ -z "$(katena kubectl get pods --selector app=idle --output name)" ]'
    ip=$(vm 'katena kubectl create deployment idle --image katena.local/nginx:1 >/dev/null
        katena kubectl expose deployment idle --port 80 --output "jsonpath={.spec.clusterIP}"')
    vm katena kubectl annotate deployment idle katena.io/idle-after=2s
    vm_wait "$asleep"
    vm grep "'^nft_queue [0-9]* [1-9]'" /proc/modules
    check_contains "$(vm "bash -c 'exec 3<>/dev/tcp/$ip/80; printf \"GET / HTTP/1.0\n\n\" >&3; cat <&3'")" "200 OK"
    vm_wait "$asleep"
    vm katena kubectl exec deaf -- wget -qO /dev/null "http://$ip/"
}

# A board with pages of 16 KiB, as the Raspberry Pi 5 has, restores the backup of a server of amd64. It has Debian 13 and the
# portable archive.
#
# Tier: release
# Areas: install, backup
# Tools: arm64
# shellcheck disable=SC2016 # commands of the machine's shell
. "$ROOT/e2e/lib/board.sh"
BOARD_CPU=cortex-a76 BOARD_PODS=3 NET_OPTIONS=()
board_root_portable trixie
mkdir -p root/backup root/etc/katena
key=$("$KATENA" backup key)

echo "the server of amd64"
net_begin 1
net_node_prepare 1
net_node_start 1 --backup "$PWD/root/backup" --backup-key "$key"
nk 1 create -f - <<<'{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: images}, provisioner: rancher.io/local-path,
    volumeBindingMode: WaitForFirstConsumer, parameters: {copyOnWrite: "true"}}'
nk 1 create secret generic word --from-literal word='Grüße, 鎖'
board_workload images
wait_equal 300 $BOARD_PODS ready_pods true
in_db "seq 100000 >/data/rows; sync"
"$KATENA" backup now --data-dir "$(net_dir 1)"
nk 1 get pods -o 'jsonpath={..containerID}' >containers
net_end 1 TERM
in_net 1 "$KATENA" server --cleanup --data-dir "$(net_dir 1)"

printf '%s\n' "node-name: node1" "backup: /backup" "backup-key: '$key'" >root/etc/katena/config.yaml
systemctl --quiet --root root mask tmp.mount # the volume's path is in the test's directory
board_make
board_power_on
check_equal "$(board getconf PAGESIZE)" 16384

echo "the restore, after $SECONDS s"
board INSTALL_K3S_SKIP_START=true /root/archive/install.sh
check_contains "$(board_katena restore)" "katena.local/nginx:1: SKIPPED, it is for amd64"
board systemctl start katena
ASKED=2
mkdir "$(net_dir 2)"
sed 's|//10.99.0.1:|//10.99.0.2:|' "$(net_config 1)" >"$(net_config 2)"
board_serves ".containerID | inside(\"$(<containers)\") | not"
check_equal "$(nk 2 get secret word -o 'jsonpath={.data.word}' | base64 -d)" 'Grüße, 鎖'
check_equal "$(in_db "md5sum </data/rows")" "$(seq 100000 | md5sum)"
check_equal "$(in_db "stat -f -c '%t %s' /data")" "ef53 4096" # ext4, with the blocks that amd64 can mount

echo "its own backups, from snapshots of that volume"
board_katena backup now
in_db "echo changed >>/data/rows"
board_katena backup now
board_katena backup verify
board_katena restore pvc/data-db-0 -n default --file rows --as restored --yes
check_equal "$(in_db "md5sum </data/restored")" "$({ seq 100000 && echo changed; } | md5sum)"

# A board with Debian 12 installs the package, and is the second server beside one of amd64.
#
# Tier: release
# Areas: install
# Tools: arm64
. "$ROOT/e2e/lib/board.sh"
net_begin 1
net_node_start 1
box_root bookworm-board "dpkg --purge katena"
mkdir -p root/etc/katena
printf '%s\n' "node-name: board" "server: https://10.99.0.1:6443" "token: $("$KATENA" token create --ttl 2h --data-dir "$(net_dir 1)" | tail -1)" \
    >root/etc/katena/config.yaml
board_make
board_power_on

echo "the installation, after $SECONDS s"
board 'DEBIAN_FRONTEND=noninteractive /root/katena_*/install -y -q >/root/install.log 2>&1 || { cat /root/install.log; false; }'
wait_equal "$PATIENCE" 2 net_acting 1
wait_for "$PATIENCE" nk 1 wait --for=condition=Ready node/board
board_katena check
board_life

echo "both have the same chain"
nk 1 create configmap last
board katena wait --timeout 300s configmap/last
board 'systemctl stop katena; katena chain verify'

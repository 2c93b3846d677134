# A board with a bare Debian 12 installs the portable archive, and is an agent of a server of amd64.
#
# Tier: release
# Areas: install
# Tools: arm64
. "$ROOT/e2e/lib/board.sh"
net_begin 1
net_node_start 1
board_root_portable bookworm
board_make
board_power_on

echo "the installation, after $SECONDS s"
board "K3S_URL=https://10.99.0.1:6443 K3S_TOKEN=$(agent_token_allowing_all "$(net_dir 1)") /root/archive/install.sh --node-name board"
board_life
check_equal "$(nk 1 get node board -o 'jsonpath={..containerRuntimeVersion}')" "containerd://$(sed -n 's/^CONTAINERD_VERSION=v//p' "$ROOT/hack/lib/runtime.sh")"

# The host's containerd is upgraded from Debian's to the newest under a running pod.
. "$ROOT/e2e/runtime.sh"
k create secret generic word --from-literal word=secret
runtime_pod old | k create -f -
runtime_await_pods
runtime_check_shim_death old
before=$(runtime_process old)

PATH=$(runtime_path "$CONTAINERD_NEWEST"):$PATH runtime_restart_node
wait_equal 60 "containerd://${CONTAINERD_NEWEST#v}" k get nodes -o 'jsonpath={..containerRuntimeVersion}'
runtime_pod new | k create -f -
runtime_await_pods
runtime_check_shim_death new
runtime_check_pod old
check_equal "$(runtime_process old)" "$before"
k delete pods --all --timeout 120s

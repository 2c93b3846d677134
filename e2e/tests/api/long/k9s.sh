# k9s in a terminal: its views with metrics, what it follows live, and what it does to pods and Deployments.
#
# Tier: release
# Areas: api
# Tools: k9s
k create deployment web --image=katena.local/busybox:1 -- sh -c 'printf "hello-%d\n" 42; exec sleep 1d'
k rollout status deployment web --timeout=120s
wait_for 120 k top pod

terminal() { tmux -S "$TEST_DIR/tmux" "$@"; }
trap 'terminal capture-pane -p | grep .; terminal kill-server' EXIT
mkdir bin
ln -s "$KUBECTL" bin/kubectl
echo 'k9s: {skipLatestRevCheck: true}' >config.yaml
LANG=C.UTF-8 PATH=$PWD/bin:$PATH K9S_CONFIG_DIR=$PWD K9S_LOGS_DIR=$PWD terminal new-session -d -x 200 -y 60 \
    "$TOOLS/k9s/bin/k9s" --splashless --namespace "$NS"
shows() { terminal capture-pane -p | grep -E "$1"; }
# after PATTERN KEY...: presses these, and waits until the screen has that.
after() {
    terminal send-keys "${@:2}"
    wait_for 60 shows "$1"
}

wait_for 60 shows 'web-\S+ .*1/1 +Running +0 +[0-9]+ '
after 'Service Account: +default' d
after 'web-\S+ .*Running' Escape
after hello-42 l
after 'web-\S+ .*Running' Escape
after '^/ #' s
after '^shell-42' 'echo shell-42' Enter
after 'web-\S+ .*Running' exit Enter

after 'web +1/1' :deployments Enter
after 'Replicas:' s
after 'web +3/3' BSpace 3 Tab Enter
check_equal "$(k get deployment web -o 'jsonpath={.spec.replicas}')" 3
k create configmap later
after 'later +0' :configmaps Enter
k create configmap live
wait_for 60 shows 'live +0'
after '└.*web-\S+' ':xray deployments' Enter
after ' Ready .* v1\.' :nodes Enter
after 'v1\.apps' :apiservices Enter
if grep -E 'ERR|ERROR' k9s.log; then fail "k9s has met errors"; fi

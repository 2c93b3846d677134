# What the end-to-end tests share: a node, clients, and checks that say what they saw.

TOOLS=$ROOT/build/tools
KATENA=${KATENA:-$ROOT/build/katena}
E2E_PORT=${E2E_PORT:-16443}
E2E_DIR=$(mktemp -d /tmp/katena-e2e.XXXXXX)
E2E_ROLE=server # of the node; see control_plane_start
DATA_DIR=$E2E_DIR/data
SERVER_DIR=$DATA_DIR
API_ADDRESS=127.0.0.1:$E2E_PORT
export KUBECONFIG=$DATA_DIR/kubeconfig
KUBECTL=$TOOLS/kubectl-1.35
HELM=$TOOLS/helm-4
export KUBECACHEDIR=$E2E_DIR/cache
export KATENA_CONFIG=/dev/null # that of a katena which is installed on this host is not for the tests
export KATENA_PROTECT_KERNEL_DEFAULTS=true # with KEEP=1 a node has the host's namespaces

# What a host has: an address besides that of the loopback, and a way out, which leads nowhere. The names of network
# namespaces are the run's own, too.
private_network() {
    mount -t tmpfs none /run/netns
    ip link set lo up
    ip link add eth0 type veth peer name outside
    ip addr add 192.0.2.1/24 dev eth0
    ip link set outside up
    ip link set eth0 up
    ip route add default via 192.0.2.254
}

# A katena that a killed run has left would answer in place of the test's.
port_free() {
    local other
    other=$(ss -Hltnp "sport = :$1") || return 0
    [ -z "$other" ] || { echo "port $1 is taken, perhaps by what another run has left: $other"; return 1; }
}

node_prepare() {
    mkdir -p "$DATA_DIR/images"
    cp "$ROOT"/build/images/*.tar "$DATA_DIR/images/"
}

# With the role agent, the node joins a server without pods, which is a host of its own at the other end of eth0. Both
# write to one log. The agent is allowed all that a label can allow.
control_plane_start() {
    SERVER_DIR=$E2E_DIR/server
    KUBECONFIG=$SERVER_DIR/kubeconfig
    API_ADDRESS=192.0.2.2:$E2E_PORT
    ip netns add server
    ip link set outside netns server
    printf '%s\n' "link set lo up" "addr add 192.0.2.2/24 dev outside" "link set outside up" | ip -n server -batch -
    nsenter --net=/run/netns/server "$KATENA" server --data-dir "$SERVER_DIR" --node-name control-plane \
        --control-plane-only --bind-address 192.0.2.2 --https-listen-port "$E2E_PORT" "${NODE_RANGES[@]}" \
        >>"$E2E_DIR/katena.log" 2>&1 &
    disown
    wait_for 60 curl -ksf "https://$API_ADDRESS/readyz"
    AGENT_TOKEN=$(agent_token_allowing_all "$SERVER_DIR")
}

# agent_token_allowing_all DATA_DIR
agent_token_allowing_all() {
    "$KATENA" token create --agent --data-dir "$1" \
        --node-label=katena.io/{allow-{hardware-labels,ingress,migration,replicas,static-pods},fencing}=true | tail -1
}

# Its process id stands in a file, since a test that restarts it runs in a shell of its own.
node_pid() {
    cat "$E2E_DIR/pid" 2>/dev/null
}

# A process of which nobody has taken notice yet does not count; but its threads may be about to end, and hold files.
pid_running() {
    [ -e "/proc/$1" ] || return 1
    ! grep -qs '^State:.Z' "/proc/$1/status" || [ "$(ls "/proc/$1/task" 2>/dev/null | wc -l)" -gt 1 ]
}

# processes_of PID: those of the node with that first process. A server with pods has three.
processes_of() {
    echo "$1"
    ps -o pid=,comm= --ppid "$1" | awk '$2 ~ /^katena-(control|kubelet)$/ { print $1 }' || true # ps fails if there are none
}

# control_of PID: the one of them that has the API.
control_of() {
    pgrep -P "$1" -x katena-control || echo "$1"
}

# signal_all SIGNAL PID: to each of them, as when the machine is paused.
signal_all() {
    processes_of "$2" | xargs kill "-$1"
}

# kill_at_once COMMAND...: kills the processes whose IDs the command prints, as a power cut does. All are stopped first,
# also those that they fork meanwhile, so that none sees another one end.
kill_at_once() {
    local stopped="" found
    while found=$("$@" | sort -u); [ -n "$(comm -13 <(echo "$stopped") <(echo "$found"))" ]; do
        # shellcheck disable=SC2086 # numbers
        kill -STOP $found 2>/dev/null || true
        stopped=$(printf '%s\n' "$stopped" "$found" | sort -u)
    done
    # shellcheck disable=SC2086
    kill -KILL $stopped 2>/dev/null || true
}

# end_processes SIGNAL PID: signals the first, and waits for all of them.
end_processes() {
    local all pid tries=0
    [ -n "$2" ] || return 0
    all=$(processes_of "$2")
    kill "-$1" "$2" 2>/dev/null || return 0
    for pid in $all; do
        while pid_running "$pid"; do
            [ $((++tries)) -le 200 ] || return 1
            sleep 0.05
        done
    done
}

node_running() {
    local pid
    pid=$(node_pid) && pid_running "$pid"
}

NODE_RANGES=(--cluster-cidr "${E2E_CLUSTER_CIDR:-10.142.0.0/16}" --service-cidr "${E2E_SERVICE_CIDR:-10.143.0.0/16}")

# The calling shell becomes the node. The umask is that of a hardened host.
node_exec() {
    umask 077
    export KATENA_CONFIG=$E2E_DIR/config.yaml
    [ "$E2E_ROLE" = server ] || exec "$KATENA" agent --data-dir "$DATA_DIR" --server "https://$API_ADDRESS" --token "$AGENT_TOKEN"
    exec "$KATENA" server --data-dir "$DATA_DIR" --https-listen-port "$E2E_PORT" --peer-port "$((E2E_PORT + 1))" "${NODE_RANGES[@]}"
}

node_ready() {
    case $E2E_ROLE in
    server) curl -ksf -o /dev/null "https://$API_ADDRESS/readyz" ;;
    agent) "$KATENA" agent status --data-dir "$DATA_DIR" &>/dev/null && node_started && "$KUBECTL" wait --for=condition=Ready node --all &>/dev/null ;;
    esac
}

# Starts the node (again, with the same data) and waits until it is ready.
node_start() {
    port_free "$E2E_PORT" && port_free "$((E2E_PORT + 1))" || return 1
    touch "$E2E_DIR/config.yaml"
    node_exec >>"$E2E_DIR/katena.log" 2>&1 &
    echo $! >"$E2E_DIR/pid"
    local _
    for _ in $(seq 600); do
        if node_ready; then return 0; fi
        node_running || break
        sleep 0.05
    done
    echo "the node does not become ready:"
    tail -40 "$E2E_DIR/katena.log"
    return 1
}

# node_configure [LINE...]: the node goes on with this configuration. Who gives it one takes it away in the end.
node_configure() {
    local starts=(grep -c "$E2E_ROLE: ready" "$E2E_DIR/katena.log") before
    wait_for 60 node_started
    before=$("${starts[@]}")
    printf '%s\n' "$@" >"$E2E_DIR/config.yaml"
    kill -USR2 "$(node_pid)"
    wait_equal 60 $((before + 1)) "${starts[@]}"
}

# The API is ready before the rest of the node is.
node_started() {
    grep -E "$E2E_ROLE: (ready|.*stopping)" "$E2E_DIR/katena.log" | tail -1 | grep -q ready
}

# node_end SIGNAL: ends the node with a signal and waits for it.
node_end() {
    end_processes "$1" "$(node_pid)"
}

node_finish() {
    if [ -n "${KEEP:-}" ] && node_running; then
        echo "the node is left running: export KUBECONFIG=$KUBECONFIG (process $(node_pid))"
        return
    fi
    node_end TERM
    "$KATENA" "$E2E_ROLE" --cleanup --data-dir "$DATA_DIR" >>"$E2E_DIR/katena.log" 2>&1 || tail -5 "$E2E_DIR/katena.log"
    rm -rf --one-file-system "$E2E_DIR"
}

# ---- a cluster of control planes on this host ----
#
# Node I of a test listens on 127.0.0.I, with its data in $TEST_DIR/member-I. All use the same ports, so that what
# holds for machines holds here; MEMBER_PORTS[I] gives the API of node I another one.
#
#   member_start I [OPTION...]   starts node I (again) and waits until it is ready
#   member_spawn I [OPTION...]   the same without waiting
#   member_join I FROM [OPTION...]   makes a token at node FROM and lets node I join by it
#   member_end I SIGNAL          ends it with a signal and waits for it
#   member_wipe I                removes its data
#   mk I ARGS                    kubectl against node I
#   mkatena I ARGS               katena ARGS, asking node I
#   members_finish               ends all, removes their data

MEMBER_PORT=${MEMBER_PORT:-$((E2E_PORT + 20))}
MEMBER_PORTS=()

member_dir() { echo "$TEST_DIR/member-$1"; }
member_log() { echo "$TEST_DIR/member-$1.log"; }
member_pid() { cat "$TEST_DIR/member-$1.pid" 2>/dev/null; }

member_running() {
    local pid
    pid=$(member_pid "$1") && pid_running "$pid"
}

member_spawn() {
    local i=$1
    shift
    "$KATENA" server --data-dir "$(member_dir "$i")" --node-name "member-$i" --bind-address "127.0.0.$i" \
        --https-listen-port "${MEMBER_PORTS[$i]:-$MEMBER_PORT}" --peer-port "$((MEMBER_PORT + 1))" --control-plane-only "$@" \
        >>"$(member_log "$i")" 2>&1 &
    echo $! >"$TEST_DIR/member-$i.pid"
}

member_ready() {
    curl -ksf -m 2 -o /dev/null "https://127.0.0.$1:${MEMBER_PORTS[$1]:-$MEMBER_PORT}/readyz"
}

member_start() {
    local i=$1 _
    member_spawn "$@"
    for _ in $(seq 400); do
        if member_ready "$i"; then return 0; fi
        member_running "$i" || break
        sleep 0.05
    done
    tail -30 "$(member_log "$i")"
    fail "member $i does not become ready"
}

member_token() {
    local i=$1
    shift
    mkatena "$i" token create "$@" | tail -1
}

member_join() {
    local i=$1 from=$2
    shift 2
    member_start "$i" --join "https://127.0.0.$from:$MEMBER_PORT" --token "$(member_token "$from")" "$@"
}

member_end() {
    end_processes "$2" "$(member_pid "$1")" || fail "member $1 does not end"
}

member_wipe() {
    rm -rf --one-file-system "$(member_dir "$1")"
}

mk() {
    local i=$1
    shift
    run_kubectl --kubeconfig "$(member_dir "$i")/kubeconfig" "$@"
}

mkatena() {
    local i=$1
    shift
    "$KATENA" "$@" --data-dir "$(member_dir "$i")"
}

# A node checks its certificates every ten minutes, and after each change of the network, such as a routing rule.
members_check_certificates() { ip rule add to 198.51.100.1 table main && ip rule del to 198.51.100.1 table main; }

members_finish() {
    local file pids=()
    for file in "$TEST_DIR"/member-*.pid; do
        [ ! -e "$file" ] || pids+=("$(cat "$file")")
    done
    [ ${#pids[@]} != 0 ] || return 0
    kill -TERM "${pids[@]}" 2>/dev/null || true
    wait "${pids[@]}" 2>/dev/null || true
}

# test_file NAME: prints its path, in whichever area it is.
test_file() {
    local file
    for file in "$ROOT"/e2e/tests/*/"$1.sh"; do [ -f "$file" ] && echo "$file"; done
}

# run_test NAME: runs one test file with errexit, in a namespace of its own.
run_test() {
    set -e
    NS=t-${1##*/}
    "$KUBECTL" create namespace "$NS" >/dev/null
    TEST_DIR=$E2E_DIR/work-${1##*/}
    mkdir -p "$TEST_DIR"
    cd "$TEST_DIR"
    trap 'echo "COMMAND FAILED (line $LINENO, status $?): $BASH_COMMAND"' ERR
    # shellcheck disable=SC1090
    . "$(test_file "$1")"
    "$KUBECTL" delete namespace "$NS" --wait=false >/dev/null
}

# run_kubectl ARGS: without needless garbage collection, which takes a fifth of its CPU time.
run_kubectl() {
    GOGC=off GOMEMLIMIT=256MiB "$KUBECTL" "$@"
}

# k ARGS: kubectl in the test's namespace.
k() {
    run_kubectl -n "$NS" "$@"
}

fail() {
    echo "CHECK FAILED (line ${BASH_LINENO[1]:-?}): $*"
    exit 1
}

# skip REASON: ends a test that lacks something which cannot be installed. It counts as neither passed nor failed.
skip() {
    echo "$*" >"$TEST_DIR/skipped"
    exit 1
}

# expect_crashes: for a test that makes nodes crash. Any other fails when one does.
expect_crashes() {
    touch "$TEST_DIR/crashes-expected"
}

# violated WHAT: ends a test that has seen a guarantee broken. It is not tried again.
violated() {
    echo "VIOLATED: $*"
    exit 1
}

# check_equal GOT WANTED. In both this and check_lacks, $? is at first that of the last $(...) among the arguments: the
# empty output of a command that failed is no result.
check_equal() {
    [ $? = 0 ] || [ -n "$1" ] || fail "a command failed, and printed nothing"
    [ "$1" = "$2" ] || fail "wanted: $2
got:    $1"
}

# check_contains TEXT PART
check_contains() {
    case $1 in *"$2"*) ;; *) fail "wanted it to contain: $2
got: $1" ;; esac
}

# check_lacks TEXT PART
check_lacks() {
    [ $? = 0 ] || [ -n "$1" ] || fail "a command failed, and printed nothing"
    case $1 in *"$2"*) fail "wanted it not to contain: $2
got: $1" ;; esac
}

# Checks for absence take the command and not its output, since they have to fail when it does.

# check_output_lacks PART COMMAND...
check_output_lacks() {
    local _output
    _output=$("${@:2}") || fail "this failed with status $?: ${*:2}
it printed: $_output"
    case $_output in *"$1"*) fail "wanted it not to contain: $1
got: $_output" ;; esac
}

# check_no_output COMMAND...
check_no_output() {
    local _output
    _output=$("$@") || fail "this failed with status $?: $*
it printed: $_output"
    [ -z "$_output" ] || fail "wanted no output of: $*
got: $_output"
}

# check_output_differs OLD COMMAND...: it prints something, and not OLD.
check_output_differs() {
    local _output
    _output=$("${@:2}") || fail "this failed with status $?: ${*:2}"
    if [ -z "$_output" ] || [ "$_output" = "$1" ]; then fail "wanted a new value of: ${*:2}
got: $_output"; fi
}

# check_no_match ARGUMENT OF grep...: it reads all its files, and finds nothing.
check_no_match() {
    local output rc=0
    output=$(grep "$@" 2>&1) || rc=$?
    [ $rc = 1 ] || fail "wanted no match: grep $*
got: $output"
}

# thread_names PID
thread_names() {
    ps -L -o comm= -p "$(processes_of "$1" | paste -sd,)"
}

# check_fails EXPECTED_TEXT COMMAND...: the command fails, and says so.
check_fails() {
    local expected=$1 output
    shift
    if output=$("$@" 2>&1); then fail "this should have failed: $*
it printed: $output"; fi
    check_contains "$output" "$expected"
}

# pause_after TRIES: longer each time, since a kubectl takes a tenth of a second of what the awaited work needs.
pause_after() {
    sleep "0.$(($1 < 7 ? $1 : 7))"
}

# wait_for SECONDS COMMAND...: until the command succeeds.
wait_for() {
    local deadline=$((SECONDS + $1)) tries=0
    shift
    until "$@" >/dev/null 2>&1; do
        [ $SECONDS -lt $deadline ] || fail "this did not come true in time: $*
once more: $("$@" 2>&1 | tail -n 5)"
        pause_after $((++tries))
    done
}

# wait_contains SECONDS PART COMMAND...: until the command prints PART among the rest.
wait_contains() {
    local deadline=$((SECONDS + $1)) part=$2 got tries=0
    shift 2
    until got=$("$@" 2>&1) && [[ $got = *"$part"* ]]; do
        [ $SECONDS -lt $deadline ] || fail "not in time: $*
wanted: $part
in:     $got"
        pause_after $((++tries))
    done
}

# without_quorum_warnings TEXT: one may begin in the middle of a line, after output that ends without a newline.
without_quorum_warnings() {
    sed -z 's/Warning: [^ ]* [^\n]*has no quorum[^\n]*\n//g' <<<"$1"
}

# wait_equal SECONDS WANTED COMMAND...: until the command prints exactly WANTED, apart from the warnings of a server that
# is cut off.
wait_equal() {
    local deadline=$((SECONDS + $1)) wanted=$2 got tries=0
    shift 2
    until got=$("$@" 2>&1) && [ "$(without_quorum_warnings "$got")" = "$wanted" ]; do
        [ $SECONDS -lt $deadline ] || fail "not in time: $*
wanted: $wanted
got:    $got"
        pause_after $((++tries))
    done
}

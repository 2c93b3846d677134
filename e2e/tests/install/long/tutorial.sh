# Runs the commands of docs/quick-start.md and docs/tutorial.md, taken from the pages themselves.
#
# Each block of the language sh runs on the machines that its first line names ("# on shed and gate"), or else on the first
# one. A machine is a network namespace, with its own directories in place of /etc/katena, /var/lib/katena and /mnt/backup.
# A comment <!-- test: ... --> before a block says how to run it:
#
#   skip         not at all
#   stand-in     with the functions below in place of apt and systemctl
#   prints TEXT  its output has to contain TEXT
#   until TEXT   the same, but it is repeated until then
#   keep WORD    the last line of its output replaces WORD in later blocks
#
# Two comments stand alone, and wait for what the page only describes: "voters COUNT" and "alert REASON STATUS".
# Debian's PostgreSQL stands in for the published image, and pebble for Let's Encrypt. The upgrade installs the same build again.
# With the role agent, the blocks are changed as the tutorial's section on agents says.
#
# Tier: long
# Areas: install
# Tools: pebble, postgres, smtp
# Variants: agent
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/acme.sh"
trap 'kill $(jobs -p); net_finish; acme_finish' EXIT

MACHINES=([1]=barn shed gate)
PATIENCE=400 # seconds
declare -A placeholders=([WEBHOOK_URL]=http://10.99.0.254:19080/)
placeholders["image: postgres:17"]='image: katena.local/postgres:1
        securityContext: {runAsUser: 65534}
        command: [sh, -c, "[ -e /data/pg ] || initdb -N -U postgres; exec postgres -k /tmp -h 0.0.0.0"]'
placeholders["psql -U"]="psql -h /tmp -U"

# ---- what the package and systemd would do ----

lay_out_package() {
    install -D "$KATENA" usr/bin/katena
    mkdir -p usr/libexec/katena usr/share/katena
    ln -s "$KUBECTL" usr/libexec/katena/kubectl
    ln -s "$ROOT/build/images/nginx.tar" usr/share/katena/sample.tar
    ln -s "$ROOT/deploy/sample.yaml" usr/share/katena/
}

apt() {
    [[ -n $STAND_IN && $* = "install "*katena_*.deb ]] || { echo "no stand-in for: apt $*"; return 1; }
    mkdir -p "$KATENA_CONFIG.d"
    touch "$KATENA_CONFIG"
    if [[ $2 = ./new/* ]]; then systemctl reload katena; else systemctl start katena; fi
}

systemctl() {
    local pid
    pid=$(cat "$KATENA_DATA_DIR.pid" 2>/dev/null) || pid=none
    case ${STAND_IN:+$*} in
    "start katena")
        ! pid_running "$pid" || return 0
        katena server </dev/null >>"$KATENA_DATA_DIR.log" 2>&1 &
        echo $! >"$KATENA_DATA_DIR.pid"
        ;;
    "reload katena") kill -USR2 "$pid" ;;
    "stop katena")
        kill -TERM "$pid"
        while pid_running "$pid"; do sleep 0.2; done
        ;;
    *) echo "no stand-in for: systemctl $*"; return 1 ;;
    esac
}
export -f apt systemctl pid_running

# ---- running a page ----

starts() { grep -scE "(server|agent): ready" "$TEST_DIR/node$1.log" || true; }
started_since() { [[ $(starts "$1") -gt $2 ]]; }
voters() { on_machine 1 "katena node list" | grep -cwE "Acting|Agent"; }
alerted() { jq -se --arg reason "$1" --arg status "$2" 'any(.[].alerts[]; .reason == $reason and .status == $status)' posts; }

# on_machine I BLOCK [STAND_IN]
on_machine() {
    local home=$TEST_DIR/${MACHINES[$1]} block=$2 word
    block=${block//\/etc\/katena/$home/etc/katena}
    block=${block//\/mnt\/backup/$home/mnt/backup}
    block=${block//\/var\/lib\/katena/$(net_dir "$1")}
    for word in "${!placeholders[@]}"; do block=${block//$word/"${placeholders[$word]}"}; done
    mkdir -p "$home"
    in_net "$1" env -C "$home" -u KUBECONFIG HOME="$home" PATH="$TEST_DIR/usr/bin:$PATH" STAND_IN="${3:-}" \
        KATENA_CONFIG="$home/etc/katena/config.yaml" KATENA_DATA_DIR="$(net_dir "$1")" KATENA_NODE_NAME="${MACHINES[$1]}" \
        bash -e -o pipefail -c "$block" </dev/null 2>&1 | tee -a transcript.log
    return "${PIPESTATUS[0]}"
}

# A reader is slower than a node that starts or reloads.
with_stand_ins() {
    local before pid
    before=$(starts "$1")
    pid=$(net_pid "$1") || true
    on_machine "$1" "$2" yes
    if [[ $2 = *"systemctl reload"* || $2 = *./new/* || $(net_pid "$1") != "$pid" ]]; then wait_for $PATIENCE started_since "$1" "$before"; fi
}

# run_block I BLOCK HOW TEXT
run_block() {
    local output
    printf '\n== %s, after %d s\n%s' "${MACHINES[$1]}" $SECONDS "$2" | tee -a transcript.log
    case $3 in
    skip) ;;
    stand-in) with_stand_ins "$1" "$2" ;;
    until) wait_contains $PATIENCE "$4" on_machine "$1" "$2" ;;
    "" | prints | keep)
        output=$(on_machine "$1" "$2") || fail "$output"
        if [ "$3" = keep ]; then placeholders[$4]=${output##*$'\n'}; else check_contains "$output" "$4"; fi
        ;;
    *) fail "unknown comment: test: $3" ;;
    esac
}

# run_on_its_machines BLOCK HOW TEXT
run_on_its_machines() {
    local machines=${MACHINES[1]} i ran=
    [[ $1 != "# on "* ]] || machines=${1%%$'\n'*}
    for i in "${!MACHINES[@]}"; do
        [[ $machines = *"${MACHINES[$i]}"* ]] || continue
        run_block "$i" "$@"
        ran=1
    done
    [ -n "$ran" ] || fail "no such machine: $machines"
}

# for_agents BLOCK
for_agents() {
    local block=$1 token='katena token create --agent --node-label katena.io/allow-ingress=true --node-label katena.io/allow-replicas=true'
    grep -qF "\`$token\`" "$ROOT/docs/tutorial.md" || fail "the tutorial has another command for the token"
    block=${block/katena token create/$token}
    block=${block/join:/$'agent: true\nserver:'}
    block=${block/\# on barn, shed and gate/# on barn}
    block=${block/\#$' on shed\nkatena'/$'# on barn\nkatena'}
    block=${block/\#$' on barn\nsystemctl'/$'# on shed\nsystemctl'}
    echo "${block/get node barn/get node shed}"
}

run_page() {
    local lines line reason status block='' inside='' how='' text='' blocks=0
    mapfile -t lines <"$ROOT/docs/$1"
    for line in "${lines[@]}"; do
        case $inside:$line in
        ':```sh') inside=yes ;;
        'yes:```')
            [ "$E2E_ROLE:$1" != agent:tutorial.md ] || block=$(for_agents "$block")$'\n'
            run_on_its_machines "$block" "$how" "$text"
            block='' inside='' how='' text='' blocks=$((blocks + 1))
            ;;
        yes:*) block+=$line$'\n' ;;
        ":<!-- test: voters "*) wait_equal $PATIENCE "${line//[^0-9]/}" voters ;;
        ":<!-- test: alert "*)
            read -r _ _ _ reason status _ <<<"$line"
            wait_for $PATIENCE alerted "$reason" "$status"
            ;;
        ":<!-- test: "*) read -r _ _ how text <<<"${line% -->}" ;;
        esac
    done
    [ $blocks -gt 0 ] || fail "$1 has no commands"
}

net_begin 3
lay_out_package
/usr/bin/python3 "$ROOT/e2e/fakes/receiver.py" 19080 19025 10.99.0.254 &
acme_begin 10.99.0.254
acme_resolve shop.example 10.99.0.3
placeholders["configmap katena-ingress"]="configmap katena-ingress --from-literal acme-server=$ACME_SERVER"
export CURL_CA_BUNDLE=$TEST_DIR/root.crt
run_page quick-start.md
on_machine 1 "katena image import $ROOT/build/images/apps/postgres.tar"
run_page tutorial.md

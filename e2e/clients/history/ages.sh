# Members (common.sh) whose time passes fast, and many small writes.

# All that is started as $KATENA from here on has the clock that ages_write sets.
ages_begin() {
    gcc -shared -fPIC -O2 -o clock.so "$ROOT/e2e/fakes/clock.c"
    head -c 8 /dev/zero >ahead
    KATENA=$(ages_program "$KATENA")
}

# ages_program PROGRAM: prints one that runs it with that clock.
ages_program() {
    local path
    path=$(mktemp -p "$PWD" later-XXXX)
    printf '#!/bin/sh\nexec %s "$@"\n' "$(printf '%q ' env "CLOCK_AHEAD=$PWD/ahead" "LD_PRELOAD=$PWD/clock.so" "$1")" >"$path"
    chmod +x "$path"
    echo "$path"
}

# ages_write I FROM UNTIL COUNT: on each of these days since the beginning, node I changes a ConfigMap so many times.
ages_write() {
    mk "$1" config view --raw -o 'jsonpath={.users[0].user}' | jq -r '."client-certificate-data", ."client-key-data"' |
        while read -r pem; do base64 -d <<<"$pem"; done >client.pem
    python3 "$ROOT/e2e/clients/history/ages.py" "127.0.0.$1" "$MEMBER_PORT" "${@:2}"
    members_check_certificates # the kernel knows nothing of this clock
}

# ages_status I NAME: the first number in that line of `katena chain status`.
ages_status() {
    mkatena "$1" chain status | grep "^$2:" | grep -o '[0-9]\+' | head -1
}

# ages_log_written I: the bytes in the block log, without the zeros of segments that are allocated ahead.
ages_log_written() {
    python3 -c 'import sys; print(sum(len(open(path, "rb").read().rstrip(bytes(1))) for path in sys.argv[1:]))' \
        "$(member_dir "$1")"/chain/log-*.seg
}

ages_acting() {
    mkatena "$1" node list -o json | jq '[.items[] | select(.phase == "Acting" and .live)] | length'
}

ages_final() {
    [ "$(ages_status "$1" height)" = "$(ages_status "$1" final)" ]
}

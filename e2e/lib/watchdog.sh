# What the tests of the watchdog share: a socket in the place of systemd's, which writes each message to the file notified.
export NOTIFY_SOCKET=$TEST_DIR/notify
python3 -u -c '
import socket, sys
manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
manager.bind(sys.argv[1])
while True:
    print(manager.recv(4096).decode().replace("\n", " "))' "$NOTIFY_SOCKET" >notified &
manager=$!
wait_for 30 test -S "$NOTIFY_SOCKET"

# shellcheck disable=SC2034 # for the tests
ARMED="WATCHDOG_USEC=180000000 WATCHDOG=1"

watchdog_finish() {
    members_finish
    kill "$manager"
}

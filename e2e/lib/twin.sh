# What the twin tests share (e2e/twin/README.md). Sourced, not run.
. "$ROOT/e2e/lib/portable.sh"
. "$ROOT/hack/lib/image.sh"

# twin_images DIR: the images of the scenarios, all made of busybox.
twin_images() {
    local root=$1/root
    mkdir -p "$root"
    cp "$ROOT/build/images/busybox.tar" "$1/"
    tar -xOf "$1/busybox.tar" layer.tar | tar -xC "$root"
    printf '#!/bin/sh\ntrap "exit 0" TERM INT\nsleep inf &\nwhile :; do wait; done\n' >"$root/pause"
    chmod 755 "$root/pause"
    image_pack "$1/pause.tar" katena.local/twin-pause:1 "$root" /pause
    image_pack "$1/other.tar" katena.local/twin-other:1 "$root" /bin/sh
    IMAGE_USER=1234 image_pack "$1/numbered.tar" katena.local/twin-numbered:1 "$root" /bin/sh
    IMAGE_USER=nobody image_pack "$1/named.tar" katena.local/twin-named:1 "$root" /bin/sh
    rm -rf "$root"
}

# twin ARGUMENT...: of e2e/twin/main.py.
twin() {
    export TWIN_IMAGES=$TEST_DIR/images KUBERNETES=${KUBERNETES:-$TOOLS/kubelet} KATENA
    [ -d "$TWIN_IMAGES" ] || twin_images "$TWIN_IMAGES"
    python3 -B "$ROOT/e2e/twin/main.py" "$@"
}

# twin_use_runtime: both sides get the container runtime of the archive.
twin_use_runtime() {
    runtime_lay_out "$TEST_DIR/bundled" "$KATENA"
    export KATENA=$TEST_DIR/bundled/bin/katena RUNTIME=$TEST_DIR/bundled/libexec
}

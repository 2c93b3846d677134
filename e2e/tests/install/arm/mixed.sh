# What is in the package for arm64 is for arm64, and its node, under an emulator, is in one cluster with two of amd64.
# `hack/lib/tool arm64-package` makes the package.
#
# Tier: release
# Areas: install, consensus
# Tools: arm64-package
. "$ROOT/hack/lib/debian.sh"
trap members_finish EXIT

echo "the package"
deb=$(echo "$ROOT"/build/arm/katena_*_arm64.deb)
check_equal "$(dpkg-deb --field "$deb" Architecture)" arm64
dpkg-deb --extract "$deb" package
check_equal "$(find package/usr/lib/katena -type f -exec readelf --file-header {} + | sed -n 's/^ *Machine: *//p' | sort -u)" AArch64
mkdir sample
tar -C sample -xf package/usr/share/katena/sample.tar
tar -C sample -xf sample/layer.tar
check_contains "$(cat sample/*.json)" '"architecture": "arm64"'
check_contains "$(zcat package/usr/share/man/man1/katena-server.1.gz)" 'tls\-san'

root=$DEBIAN_CACHE/$(debian_suite)-arm64-build
debian_enter "$root" "$PWD" /mnt aarch64-linux-gnu-gcc -D_GNU_SOURCE -shared -fPIC -o small_map.so -x c - <"$ROOT/e2e/fakes/small_map.c"
# ./emulate PROGRAM [ARGUMENT...] keeps its process id.
cat >emulate <<SCRIPT
#!/bin/sh
exec unshare --mount sh -ec 'for dir in /dev /proc /sys /tmp; do mount --rbind \$dir "\$0\$dir"; done
    exec chroot "\$0" qemu-aarch64 "\$@"' "$root" "\$@"
SCRIPT
printf '#!/bin/sh\nexec %s %s "$@"\n' "$PWD/emulate -E LD_PRELOAD=$PWD/small_map.so" "$PWD/package/usr/bin/katena" >katena
chmod +x emulate katena
arm=$PWD/katena
check_contains "$(./emulate "$PWD/package/usr/libexec/katena/criu" --version)" Version
check_contains "$(./emulate -L "$PWD/sample" "$PWD/sample/usr/sbin/nginx" -v 2>&1)" "nginx version"

echo "each joins by the other"
member_start 1
KATENA=$arm member_spawn 2 --join "https://127.0.0.1:$MEMBER_PORT" --token "$(member_token 1)"
wait_for 120 member_ready 2
check_equal "$(mk 2 get --raw /version | jq -r .platform)" linux/arm64
member_join 3 2
acting() { mkatena "$1" node list -o json | jq '[.items[] | select(.phase == "Acting" and .live)] | length'; }
for i in 1 2 3; do wait_equal 120 3 acting $i; done

echo "both write"
for i in 1 2; do
    mk $i create namespace by-$i
    mk $i -n by-$i create secret generic words --from-literal=text='Grüße, 鎖'
    mk $i -n by-$i apply --server-side -f "$ROOT/deploy/sample.yaml"
done
for i in 1 2; do
    wait_for 120 mk $((3 - i)) -n by-$i annotate deployment hello --overwrite note='Grüße, 鎖'
    check_equal "$(mk $((3 - i)) -n by-$i get secret words -o 'jsonpath={.data.text}' | base64 -d)" 'Grüße, 鎖'
done

echo "no majority without its vote"
member_end 3 TERM
mk 2 create configmap last
mkatena 2 wait --timeout 120s configmap/last
wait_for 120 mkatena 1 wait configmap/last
# While a node runs, the locks of its store are those of its architecture.
height=$("$arm" chain status --data-dir "$(member_dir 2)" | awk '/^final:/ {print $2}')
wait_for 120 mkatena 1 chain show "$height"
check_equal "$("$arm" chain show "$height" --data-dir "$(member_dir 2)")" "$(mkatena 1 chain show "$height")"

echo "each reads the other's disk, and comes to the digests of all blocks and of the state"
for i in 1 2; do member_end $i TERM; done
"$arm" chain verify --data-dir "$(member_dir 1)"
mkatena 2 chain verify

# The package is installed into a root of its own, what it brings works from there, and a purge leaves nothing.
#
# Tier: long
# Areas: install
# Tools: package
deb=$(DPKG_DEB_COMPRESSOR_TYPE=none "$ROOT/hack/package" --katena "$KATENA" --kubectl "$KUBECTL" --helm "$HELM" --criu /bin/true --output out)
check_contains "$(dpkg-deb --field "$deb" Depends)" libnftables1

echo "on a bare host, apt adds no package that starts a daemon"
: >status
plan() { apt-get install --simulate --install-recommends -o Dir::State::status="$PWD/status" -o Dir::Cache="$PWD" "$deb"; }
plan=$(plan)
check_contains "$plan" "Inst iptables "
for name in containerd runc haproxy exim4 dbus; do check_lacks "$plan" "Inst $name"; done

echo "it leaves Docker's containerd.io, as that declares itself, alone"
dpkg-query --status | awk -v RS= -v ORS='\n\n' '!/^Package: (containerd|runc)\n/' >status
printf '%s\n' "Package: containerd.io" "Status: install ok installed" "Version: 2.1.5-1" "Architecture: $(dpkg --print-architecture)" \
    {Provides,Conflicts,Replaces}": containerd, runc" >>status
plan=$(plan)
check_contains "$plan" "Inst katena"
for change in Remv "Inst containerd" "Inst runc"; do check_lacks "$plan" "$change"; done

echo "it has no file outside of paths with its name"
dpkg-deb --fsys-tarfile "$deb" | tar -t >files
check_no_output sed '/katena/d; /\/$/d' files
check_equal "$(grep 'bin/.' files)" ./usr/bin/katena
for name in containerd runc cni-plugins haproxy busybox-static; do grep -qx "./usr/share/doc/katena/copyright.$name" files; done
check_contains "$(dpkg-deb --field "$deb" Built-Using)" "haproxy (= "

mkdir -p root/var/lib/dpkg
ln -s usr/lib root/lib
in_root() { dpkg --root="$TEST_DIR/root" --log=/dev/null --force-depends --force-script-chrootless "$@" >dpkg.log 2>&1 || fail "$(cat dpkg.log)"; }
in_root --install "$deb"
katena=$TEST_DIR/root/usr/bin/katena
test -L root/etc/systemd/system/multi-user.target.wants/katena.service
check_contains "$(zcat root/usr/share/man/man1/katena-server.1.gz)" 'tls\-san'
check_contains "$(zcat root/usr/share/man/man1/katena-server.1.gz | grep -A1 -x '.SH OPTIONS')" 'Common options'
grep -q "name: httproutes.gateway.networking.k8s.io" root/usr/share/katena/gateway-api.yaml
for file in bash-completion/completions/katena zsh/vendor-completions/_katena fish/vendor_completions.d/katena.fish; do
    check_contains "$(cat "root/usr/share/$file")" __complete
done

echo "what comes along"
export KATENA_DATA_DIR=$DATA_DIR
check_contains "$("$katena" demo)" "Hello from a pod"
"$katena" demo --delete >/dev/null
check_fails NotFound k get namespace katena-demo
check_contains "$("$katena" check)" "ok       binary helm"
check_contains "$(CONTAINERD_ADDRESS=$PWD/none "$katena" ctr --version)" containerd/v2

echo "removal"
mkdir -p root/var/lib/katena
touch root/var/lib/katena/node.json root/etc/katena/config.yaml
in_root --remove katena
test -e root/var/lib/katena/node.json
in_root --purge katena
check_no_output find root -name '*katena*'
rm -r out

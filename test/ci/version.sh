#!/usr/bin/env bash
# version.sh KATENA: the binary names its release and commit, the changelog has that release, and later packages sort higher.
. "$(dirname "$0")/../../hack/lib/common.sh"
. "$ROOT/hack/lib/version.sh"

line=$("$1" version)
newest=$(sed -n 's/^## \([0-9][0-9.]*\).*/\1/p;T;q' "$ROOT/CHANGELOG.md")
[[ $line = "katena $newest (Kubernetes API v"* ]] || die "the changelog begins with $newest, but the binary says: $line"
[ ! -e "$ROOT/.git" ] || [[ $(package_version "$line") =~ ^$newest\+git[0-9]{14}\.[0-9a-f]{8}$ ]] || die "no commit in: $line"

earlier=0
while read -r line; do
    version=$(package_version "$line")+deb12
    dpkg --compare-versions "$version" gt "$earlier" || die "$version does not sort above $earlier"
    earlier=$version
done <<'LINES'
katena 0.1.0 (Kubernetes API v1.35)
katena 0.3.0 (Kubernetes API v1.35)
katena 0.3.0 (Kubernetes API v1.35), commit ffffffff of 2026-12-31T23:59:59Z
katena 0.3.0 (Kubernetes API v1.35), commit 00000000 of 2027-01-01T00:00:00Z
katena 0.10.0 (Kubernetes API v1.35), commit 00000000 of 2027-01-01T00:00:00Z
LINES

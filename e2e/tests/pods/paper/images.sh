# The test of images from neighbours, with ten nodes and an eleventh, and what the registry has counted.
#
# Tier: manual
# Areas: pods
# Tools: criu, registry
. "$ROOT/e2e/lib/paper.sh"
# shellcheck disable=SC2034 # neighbours.sh's
BOXES=10
. "$ROOT/e2e/tests/pods/neighbours.sh"

# Each line: a request's path, and the bytes of its answer.
awk '$6 == "\"GET" && $7 ~ "^/v2/web/" && $9 == 200 {print $7, $10}' requests >downloads
# shellcheck disable=SC2016 # awk's fields
check_no_output awk '/sha256:/ && seen[$0]++' downloads
report <<END
$BOXES nodes have started an image at once, and then its next version
  the registry has sent $(awk '{bytes += $2} END {print NR " parts of " bytes " bytes in all"}' downloads), none twice
  and has answered $(grep -c '"HEAD /v2/web/manifests/' requests) questions for the tag
  with the registry stopped, one more node has started the newer version
END

/* See compress.h. */
#include "peer/compress.h"

#include "base/mem.h"
#include "chain/wire.h"
#include "peer/peer.h"

#include <zstd.h>

#define LEVEL 3
#define MESSAGE_MIN 256 /* shorter ones are hashes and signatures */

/* Text that is common in objects. It is part of the protocol, and must never change. */
static const char dictionary[] =
    "{\"apiVersion\":\"rbac.authorization.k8s.io/v1\",\"kind\":\"ClusterRoleBinding\",\"roleRef\":"
    "{\"apiGroup\":\"subjects\":[{\"kind\":\"ServiceAccount\",\"rules\":[{\"apiGroups\":[\"\"],"
    "\"resources\":[\"persistentvolumeclaims\"],\"verbs\":[\"create\",\"delete\",\"get\",\"list\","
    "\"patch\",\"update\",\"watch\"]},\"kubernetes.io/bootstrapping\":\"rbac-defaults\"{\"apiVersion\":"
    "\"coordination.k8s.io/v1\",\"kind\":\"Lease\",\"spec\":{\"acquireTime\":\"holderIdentity\":"
    "\"leaseDurationSeconds\":\"leaseTransitions\":\"renewTime\":\"discovery.k8s.io/v1\",\"kind\":"
    "\"EndpointSlice\",\"addressType\":\"IPv4\",\"endpoints\":[{\"addresses\":[\"targetRef\":"
    "{\"clusterIP\":{\"apiVersion\":\"apps/v1\",\"kind\":\"Deployment\",\"ReplicaSet\","
    "\"deployment.kubernetes.io/revision\":\"progressDeadlineSeconds\":600,\"replicas\":1,"
    "\"revisionHistoryLimit\":10,\"selector\":{\"matchLabels\":{\"app.kubernetes.io/name\":"
    "\"pod-template-hash\":\"strategy\":{\"rollingUpdate\":{\"maxSurge\":\"25%\",\"maxUnavailable\":"
    "\"25%\"},\"type\":\"RollingUpdate\"},\"template\":{\"availableReplicas\":\"readyReplicas\":\"kind\":"
    "\"Event\",\"count\":1,\"firstTimestamp\":\"involvedObject\":{\"lastTimestamp\":\"reportingComponent\":"
    "\"reportingInstance\":\"source\":{\"component\":\"kubelet\",\"type\":\"Normal\",\"lastHeartbeatTime\":"
    "\"kind\":\"Pod\",\"spec\":{\"containers\":[{\"command\":[\"env\":[{\"image\":\"imagePullPolicy\":"
    "\"IfNotPresent\",\"ports\":[{\"containerPort\":\"protocol\":\"TCP\"}],\"resources\":{\"limits\":"
    "{\"requests\":{\"cpu\":\"memory\":\"terminationMessagePath\":\"/dev/termination-log\","
    "\"terminationMessagePolicy\":\"File\",\"volumeMounts\":[{\"mountPath\":"
    "\"/var/run/secrets/kubernetes.io/serviceaccount\",\"name\":\"kube-api-access-\",\"readOnly\":true}]}],"
    "\"dnsPolicy\":\"ClusterFirst\",\"enableServiceLinks\":true,\"nodeName\":\"preemptionPolicy\":"
    "\"PreemptLowerPriority\",\"priority\":0,\"restartPolicy\":\"Always\",\"schedulerName\":"
    "\"default-scheduler\",\"securityContext\":{},\"serviceAccountName\":\"default\","
    "\"terminationGracePeriodSeconds\":30,\"tolerations\":[{\"effect\":\"NoExecute\",\"key\":"
    "\"node.kubernetes.io/not-ready\",\"operator\":\"Exists\",\"tolerationSeconds\":300},"
    "\"node.kubernetes.io/unreachable\",\"volumes\":[{\"projected\":{\"defaultMode\":420,\"sources\":"
    "[{\"serviceAccountToken\":{\"expirationSeconds\":3607,\"path\":\"token\"}},{\"configMap\":{\"items\":"
    "[{\"key\":\"ca.crt\",\"path\":\"ca.crt\"}],\"name\":\"kube-root-ca.crt\"}},{\"downwardAPI\":"
    "{\"items\":[{\"fieldRef\":{\"fieldPath\":\"metadata.namespace\"},\"status\":{\"conditions\":"
    "[{\"lastProbeTime\":null,\"lastTransitionTime\":\"message\":\"observedGeneration\":1,\"reason\":"
    "\"status\":\"True\",\"type\":\"PodReadyToStartContainers\"},\"Initialized\"},\"ContainersReady\"},"
    "\"PodScheduled\"}],\"containerStatuses\":[{\"containerID\":\"containerd://\"imageID\":\"sha256:"
    "\"lastState\":{},\"ready\":true,\"restartCount\":0,\"started\":true,\"state\":{\"running\":"
    "{\"startedAt\":\"hostIPs\":[{\"ip\":\"phase\":\"Running\",\"podIPs\":\"qosClass\":\"BestEffort\","
    "\"startTime\":\"ownerReferences\":[{\"blockOwnerDeletion\":true,\"controller\":true,\"generateName\":"
    "\"generation\":1,system:serviceaccount:kube-system:system:masters system:authenticated system:"
    "admin katena.io{\"apiVersion\":\"v1\",\"data\":{\"kind\":\"ConfigMap\",\"metadata\":{\"annotations\":"
    "{\"kubectl.kubernetes.io/last-applied-configuration\":\"creationTimestamp\":\"20\",\"labels\":"
    "{\"managedFields\":[{\"apiVersion\":\"v1\",\"fieldsType\":\"FieldsV1\",\"fieldsV1\":{\"f:data\":"
    "{\".\":{},\"f:metadata\":{\"f:annotations\":{\".\":{},\"f:labels\":{\"f:spec\":{\"f:status\":{\"f:"
    "conditions\":{\"f:name\":{}}},\"manager\":\"kubectl-client-side-apply\",\"operation\":\"Update\","
    "\"subresource\":\"status\",\"time\":\"20Z\"}],\"name\":\"\",\"namespace\":\"default\","
    "\"resourceVersion\":\"0000000000000000000\",\"uid\":\"";

static bool is_compressible(uint8_t channel)
{
    return channel == PEER_CHANNEL_CONSENSUS || channel == PEER_CHANNEL_SYNC;
}

static bool append_segment(struct buf *out, ZSTD_CCtx *context, const uint8_t *bytes, size_t len)
{
    size_t bound = ZSTD_compressBound(len);
    mem_auto void *packed = mem_alloc(bound);
    size_t size = ZSTD_compress_usingDict(context, packed, bound, bytes, len, dictionary,
                                          sizeof(dictionary) - 1, LEVEL);
    if (ZSTD_isError(size))
        return false;
    buf_append(out, packed, size);
    return true;
}

bool compress_frame(struct buf *out, const struct frame *message, compress_segment_fn segment_end)
{
    if (!is_compressible(message->channel) || message->len < MESSAGE_MIN)
        return false;
    ZSTD_CCtx *context = ZSTD_createCCtx();
    bool ok = context != NULL;
    wire_put_u8(out, message->channel);
    wire_put_varint(out, message->len);
    for (size_t at = 0, end; ok && at < message->len; at = end) {
        end = segment_end(message, at);
        ok = end > at && end <= message->len && append_segment(out, context, message->bytes + at, end - at);
    }
    ZSTD_freeCCtx(context);
    return ok && out->len < message->len;
}

/* Decompressing in one call needs no window, whatever size the sender declares for it. */
void *decompress_frame(struct frame *message, const uint8_t *bytes, size_t len)
{
    struct wire_reader in = wire_reader(bytes, len);
    uint8_t channel = wire_get_u8(&in);
    size_t size = wire_get_varint(&in, PEER_FRAME_MAX);
    ZSTD_DCtx *context = size && is_compressible(channel) ? ZSTD_createDCtx() : NULL;
    if (!context)
        return NULL;
    uint8_t *plain = mem_alloc(size);
    size_t got = ZSTD_decompress_usingDict(context, plain, size, in.next, wire_left(&in), dictionary,
                                           sizeof(dictionary) - 1);
    ZSTD_freeDCtx(context);
    if (got != size) {
        free(plain);
        return NULL;
    }
    *message = (struct frame){channel, plain, size};
    return plain;
}

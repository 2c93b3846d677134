/* See pull.h. */
#include "cri/pull.h"

#include "base/clock.h"
#include "base/fnv.h"
#include "cri/runtime.h"
#include "cri/runtime_metrics.h"

#define PULL_METHOD "/runtime.v1.ImageService/PullImage"
#define LOOKS 30 /* within the patience */
#define ASK_MS 10000

struct pull {
    struct grpc_channel *channel;
    int64_t patience_us, moved_us, looked_us;
    uint64_t progress;
    bool stalled;
};

uint64_t cri_pull_progress(struct grpc_channel *channel)
{
    const Cri__Empty all = CRI__EMPTY__INIT;
    ProtobufCMessage *answer = NULL;
    if (grpc_call(channel, GRPC_CONTAINERD "content.v1.Content/ListStatuses", &all.base,
                  &cri__empty__descriptor, ASK_MS, &answer, NULL))
        return 0;
    /* Each field is a download with its offset. */
    uint64_t hash = FNV64_START;
    for (unsigned i = 0; i < answer->n_unknown_fields; i++)
        hash = fnv64(hash, answer->unknown_fields[i].data, answer->unknown_fields[i].len);
    protobuf_c_message_free_unpacked(answer, NULL);
    return hash;
}

static bool goes_on(void *arg, const void *message, size_t len)
{
    struct pull *pull = arg;
    int64_t now_us = clock_mono_us();
    (void)len;
    if (message || now_us - pull->looked_us < pull->patience_us / LOOKS)
        return true;
    uint64_t progress = cri_pull_progress(pull->channel);
    pull->looked_us = now_us;
    if (progress && progress != pull->progress) {
        pull->progress = progress;
        pull->moved_us = now_us;
    }
    pull->stalled = now_us - pull->moved_us >= pull->patience_us;
    return !pull->stalled;
}

int cri_pull(struct grpc_channel *channel, const ProtobufCMessage *request, int64_t patience_us,
             struct err *err)
{
    int64_t now_us = clock_mono_us();
    struct pull pull = {
        .channel = channel, .patience_us = patience_us, .moved_us = now_us, .looked_us = now_us};
    int rc = grpc_call_while(channel, PULL_METHOD, request, goes_on, &pull, err);
    cri_metrics_record(PULL_METHOD, now_us, rc);
    return pull.stalled ? err_set(err, rc, "the image pull has made no progress for %lld s",
                                  (long long)(patience_us / 1000000))
                        : rc;
}

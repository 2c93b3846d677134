/* See sensor.h. */
#include "witness/sensor.h"

#include "ledger/node_key.h"
#include "witness/oracle_plan.h"
#include "witness/witness_internal.h"

#include <errno.h>
#include <unistd.h>

#define LOG_LINES 10
#define LOG_BYTES 16384

int sensor_read(const struct sensor *s, const json_t *pod, const char *container, int64_t fresh_s,
                json_t **values, struct err *err)
{
    struct api_pod_log_options options = {.container = container,
                                          .tail_lines = LOG_LINES,
                                          .limit_bytes = LOG_BYTES,
                                          .since_time_us = clock_wall_us() - fresh_s * SECOND_US};
    json_auto_t *copy = json_deep_copy(pod); /* the kubelet keeps it on another thread */
    int64_t reading;
    int fd;
    if (!s->kubelet || s->kubelet_ops->logs(s->kubelet, copy, &options, &fd, err))
        return err_set(err, ERR_UNAVAILABLE, "pod %s is not running", kube_name(pod));
    mem_auto char *output = mem_alloc(LOG_BYTES);
    size_t len = 0;
    for (ssize_t n; (n = TEMP_FAILURE_RETRY(read(fd, output + len, LOG_BYTES - len))) > 0;)
        len += (size_t)n;
    close(fd);
    if (!oracle_reading(&reading, output, len))
        return err_set(err, ERR_INVALID, "pod %s has printed no number in the last %lld s", kube_name(pod),
                       (long long)fresh_s);
    *values = json_pack("[I]", (json_int_t)reading);
    return 0;
}

/* It signs for an Oracle only what that one's own pod has printed. */
int sensor_serve(void *sensor, const json_t *question, struct sink answer, struct err *err)
{
    const struct sensor *s = sensor;
    const json_t *oracle = json_at(question, "oracle");
    const char *name = json_str_or_empty(question, "pod");
    json_auto_t *pod = NULL, *values = NULL;
    uint8_t secret_key[NODE_KEY_SIZE];
    if (client_get(s->client, &kube_pods, kube_namespace(oracle), name, &pod, err) ||
        !kube_controlled_by(pod, kube_uid(oracle)))
        return err_set(err, ERR_UNAVAILABLE, "pod %s is not running", name);
    if (sensor_read(s, pod, json_str_or_empty(question, "container"),
                    json_int_or(0, question, "freshSeconds"), &values, err) ||
        node_key_load(secret_key, s->key_file, err))
        return err->code;
    json_auto_t *signature =
        observation_sign(oracle, json_at(question, "statement"), s->node_name, values, secret_key);
    explicit_bzero(secret_key, sizeof(secret_key));
    return peer_rpc_write_json(answer, signature, err);
}

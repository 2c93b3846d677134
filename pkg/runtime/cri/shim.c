/* See shim.h. */
#include "cri/shim.h"

#include "cri/grpc.h"
#include "cri/store.pb-c.h"

#include <stdint.h>

#define TIMEOUT_MS 5000 /* containerd itself gives a shim 2 s */

bool shim_answers(const char *endpoint, const char *id)
{
    Store__NameRequest request = STORE__NAME_REQUEST__INIT;
    ProtobufCMessage *answer = NULL;
    struct err err;
    request.name = (char *)(uintptr_t)id;
    struct grpc_channel *channel = grpc_open(endpoint);
    int rc = grpc_call(channel, GRPC_CONTAINERD "tasks.v1.Tasks/Get", &request.base,
                       &store__task_response__descriptor, TIMEOUT_MS, &answer, &err);
    grpc_close(channel);
    if (rc)
        return false;
    const Store__Process *process = ((Store__TaskResponse *)answer)->process;
    bool is_known = process && process->status;
    protobuf_c_message_free_unpacked(answer, NULL);
    return is_known;
}

/* What both ends of an agent's connection agree on (docs/internals/agents.md). Pure. */
#ifndef KATENA_HELPERS_AGENT_PROTOCOL_H
#define KATENA_HELPERS_AGENT_PROTOCOL_H

#include "base/buf.h"
#include "client/kube.h"

#define AGENT_CONNECT_PATH "/katena/v1/agent/connect"
#define AGENT_PROTOCOL "katena-agent.v1"
/* From this feature level on, agents have replicated volumes, snapshots and migrations. */
#define AGENT_FEATURES_LEVEL 8
#define AGENT_KUBELET_OP "kubelet" /* a stream that carries a connection to the agent's kubelet port */
#define AGENT_WAKE_SERVICE "wake"  /* of a server, for scale to zero */
/* Of backup/relay.h and backup/agent_requests.h. The agent's server sets "agent" to its name. */
#define AGENT_BACKUP_CHUNKS "backup-chunks"
#define AGENT_BACKUP_NOW "backup-now"
#define AGENT_HELLO_TIMEOUT_US INT64_C(20000000)

int64_t agent_heartbeat_us(bool metered);
int64_t agent_timeout_us(bool metered, int64_t round_trip_us);

/* The refusal of a feed that the server does not have, in the words of all releases. */
#define AGENT_FEED_INVALID "the subscription is invalid, or the agent has too many"

/* A feed is a set of objects that a server keeps current on an agent. Its ID is RESOURCE for all that the
 * agent may see, RESOURCE/NAMESPACE/NAME for one object, or AGENT_OWN_PODS. */
#define AGENT_OWN_PODS "own-pods"
struct agent_feed {
    const struct client_resource *resource; /* static */
    char namespace[64], name[254];
    bool own_pods;
};
/* False: there is no such feed. */
bool agent_feed_parse(struct agent_feed *out, const char *id);
/* The ID for all objects, which the caller frees. That of a custom resource is RESOURCE.GROUP; its feed is
 * empty while it is not served. */
char *agent_feed_id(const struct client_resource *resource);
bool agent_feed_is_custom(const struct client_resource *resource);

/* Identifies the text of an object, so that it is not sent again. */
#define AGENT_DIGEST_MAX 17
void agent_digest(char out[AGENT_DIGEST_MAX], const char *text, size_t len);

/* The caller's. */
json_t *agent_api_encode(const struct client_request *request);
/* The request borrows from the value. */
int agent_api_decode(struct client_request *out, const json_t *value, struct err *err);

/* An IP packet between the pod networks of two nodes. Its first byte is 0, which no IP packet's is. */
struct agent_packet {
    const char *from, *to;
    const void *bytes;
    size_t len;
};
void agent_packet_encode(struct buf *out, const struct agent_packet *packet);
/* The packet points into the bytes. */
bool agent_packet_decode(struct agent_packet *out, const void *bytes, size_t len);

#endif

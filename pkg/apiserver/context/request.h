/*
 * An API request, independent of HTTP: the HTTP layer (http_*.c) and the in-process client (local_client.c)
 * create requests, and the verbs (verbs_*.c) handle them.
 *
 * A request is asynchronous, since a write is acknowledged when its block is durable: api_handle calls done
 * exactly once, either before it returns or later on the ledger's thread, where it must not block.
 */
#ifndef KATENA_CONTEXT_REQUEST_H
#define KATENA_CONTEXT_REQUEST_H

#include "base/buf.h"
#include "base/err.h"
#include "client/client.h"
#include "ledger/ledger.h"
#include "object/kind_set.h"

#include <jansson.h>
#include <stdatomic.h>

struct api_server; /* ledger, watch hub, secret sealing, service account keys, allocators; see shared.h */

enum api_verb {
    API_GET,
    API_LIST,
    API_WATCH,
    API_CREATE,
    API_UPDATE,
    API_PATCH,
    API_DELETE,
    API_DELETE_COLLECTION,
};

/* "get", "list", …, as RBAC rules name it. */
const char *api_verb_name(enum api_verb verb);

/* Who asks, as the authenticator found. */
struct api_user {
    const char *name;
    const char *uid;
    const char *const *groups;
    size_t group_count;
    const json_t *extra; /* object of string arrays; may be NULL */
    const json_t *token; /* the claim kubernetes.io of the request's service account token; may be NULL */
};

enum api_field_validation { API_FIELDS_WARN, API_FIELDS_IGNORE, API_FIELDS_STRICT };

/* Everything is borrowed until done has been called. NULL strings are absent parameters. */
struct api_request {
    struct api_user user;
    enum api_verb verb;
    const struct kind_set *kinds; /* as they are for this request; NULL: the built-in ones */
    const struct schema_kind *kind;
    const char *subresource; /* "" for none */
    const char *namespace;   /* "" for cluster scope or all namespaces */
    const char *name;        /* "" for collections */

    const char *content_type; /* of body, without parameters; the patch types too */
    const void *body;         /* bytes as received, … */
    size_t body_len;
    const json_t *body_value; /* … or, from the in-process client, a value */
    json_t *connect; /* the options of an exec or the like, which is only to be admitted; NULL: it is none */

    const char *label_selector;
    const char *field_selector;
    const char *owner_uid; /* in-process only */
    bool in_process;       /* reads the chain as it is: local_client.c keeps it out of switches */
    const char *resource_version;
    const char *resource_version_match;
    const char *continue_token;
    int64_t limit;     /* 0: none */
    int64_t timeout_s; /* watch; 0: a default */
    bool allow_bookmarks;
    bool send_initial_events;
    bool send_initial_events_set;
    bool dry_run;
    bool commit_final; /* the client waits until the write is irreversible */
    bool force;
    bool force_set;
    bool orphan_dependents; /* the old query parameters of delete */
    bool orphan_dependents_set;
    const char *propagation_policy;
    int64_t grace_period_s; /* -1: not given */
    const char *field_manager;
    enum api_field_validation field_validation;
    const char *dry_run_unknown; /* values that the client gave and nobody knows; NULL: none */
    const char *field_validation_unknown;
    json_t *annotations;    /* of its event in the audit log, to add to; NULL: it has none */
    const char *user_agent; /* the default field manager is its part before "/" */
    const char *session;    /* recorded with a write: those of one session are undone together */
    const char *lock;       /* "show", or an authorization in base64 (request/verbs_lock.h) */
    bool restores; /* the body comes from the history: its managedFields, and a new object's status, stay */

    bool may_block;          /* the calling thread has nothing else to do: it may make the block itself, which
                                saves two hand-offs between threads; done is then called before api_handle returns */
    int tries;               /* kept by the verbs across retries; 0 at first */
    bool awaited;            /* likewise: it has waited for the version that it names */
    int64_t guards_until_us; /* likewise, monotonic: it waits so long for its guards; 0: it has not had to */
    int64_t deleted;     /* likewise: how many objects of a collection its rounds have deleted or marked */
    const char *lacking; /* likewise: what the node that a new pod names has not enough of; NULL: nothing */
    char let_go[64];     /* likewise: the uid of the pod for which a disruption budget was asked; "": none */
    struct api_asked *asked; /* likewise: what webhooks have answered (external_call.h), … */
    struct {
        char uid[37], name_suffix[6], volume_suffix[6];
        uint8_t seed[16];
    } drawn;                 /* … and what was left to chance; zeros: not yet */
    bool submitted;          /* set by the thread that has called api_handle: the ledger has the write */
    const atomic_bool *left; /* becomes true when nobody waits for the answer any more: work that has written
                                nothing yet ends; NULL: never */
    int64_t until_us;        /* monotonic: such work ends then, too; 0: never */
};

struct api_list;  /* watch/list.h */
struct api_watch; /* watch/watch.h */

struct api_response {
    int status;      /* HTTP status */
    struct buf body; /* JSON text of the object, or of a Status; when there is neither list nor watch */
    struct api_list *list;
    struct api_watch *watch;
    json_t *warnings; /* array of strings for Warning headers; may be NULL */
    bool has_tx;      /* a write: the transaction that made the object what it is now, … */
    bool wait_final;  /* … which the object itself asks to wait for until it is final (katena.io/commit) */
    uint8_t tx_id[TX_ID_SIZE];
    uint64_t height;   /* its block; 0: an earlier one, since there was nothing to change */
    uint64_t rv;       /* what it made of the object, … */
    size_t rv_offset;  /* … whose digits stand there in body; 0: they do not */
    bool as_written;   /* body is what the transaction has, not something that was made for the answer */
    int retry_after_s; /* a failure that passes: when to ask again; 0: never */
    bool retry;        /* lost a race without a precondition: call api_handle again with the same request */
};

/* response is the callee's (done's) to free, with api_response_free. */
typedef void (*api_done_fn)(void *arg, struct api_response *response);

/* A Status object for an error, as text: {"kind":"Status","apiVersion":"v1",…,"reason":…,"code":…}. details
 * (may be NULL) is borrowed. */
void api_status_text(struct buf *out, int code, const char *message, const json_t *details);

#endif

/*
 * The request context (a "call"): the state of one request while it is handled, with its reads, errors and
 * response.
 *
 * Every request takes the same path: api_handle authorizes it and picks the verb's function, which reads from
 * one snapshot, decides, and ends in exactly one of
 *
 *     a negative return with call->err set    api_handle responds with a Status
 *     ERR_WAITS (external_call.h)             api_handle suspends the request, and handles it again later
 *     call_reply_*(call, …) and return 0      the response is complete
 *     call_commit(call, …) and return 0       submitted to the ledger; responds when the block is durable
 *
 * After the last two the context is gone. Until then it belongs to the thread that called api_handle; its
 * completion after call_commit runs on the ledger's thread.
 */
#ifndef KATENA_CONTEXT_CALL_H
#define KATENA_CONTEXT_CALL_H

#include "codec/json.h"
#include "context/object_bytes.h"
#include "context/shared.h"
#include "kind/kind.h"

#define VERBS_TRIES_MAX 24
#define VERBS_MANAGER_MAX 128

enum admission_operation {
    ADMISSION_CREATE = 1,
    ADMISSION_UPDATE = 2,
    ADMISSION_DELETE = 4,
    ADMISSION_CONNECT = 8,
};

/* What admission is about, beside the object. All is borrowed. */
struct call_admission {
    enum admission_operation operation;
    const char *subresource; /* "": none */
    json_t *old;             /* that is replaced or deleted; NULL: none */
    json_t *options;         /* DeleteOptions in the body; NULL: none */
    bool action;             /* the object is never stored: a Binding, a Scale, a review */
    bool inner; /* a write that follows from what was admitted: webhooks and policies have had their say */
    unsigned changes; /* how often policies and webhooks have changed the object */
};

struct api_call {
    struct api_server *server;
    struct api_request *request;
    api_done_fn done;
    void *arg;
    const struct kind_set *kinds;   /* that the request sees */
    const struct schema_kind *kind; /* as which the object is stored, … */
    const struct schema_kind *form; /* … and in whose form the client has it (kind/form.h); NULL: the same */
    struct state_snapshot *snapshot; /* NULL until call_snapshot, and again after the call was handed over */
    const struct state_object *parent; /* the namespace, once it was looked up; ends with the snapshot */
    bool unguarded;                    /* the snapshot was found to have no webhook and no policy */
    struct state_object parent_state;
    json_t *parent_object; /* the same, once it was parsed */
    struct call_admission admission;
    uint32_t draws; /* see call_draw */
    int64_t now_us;
    char manager[VERBS_MANAGER_MAX + 1]; /* whose fields they become */
    bool dry_run;
    bool applied; /* an apply, a Scale or an undo has set managedFields already */
    json_t *warnings;
    json_t *causes;
    json_t *patch_faults; /* what the body of a patch has twice, or has no use for; NULL: not looked at */
    struct err err;
    uint64_t version_ahead; /* err is that this node does not have this version yet; 0: it is another one */
    int retry_after_s;      /* a failure that passes: when to ask again; 0: never */
    char *message;          /* err's, where it is longer than err can hold */
    json_t *refusal;        /* the Status to answer with, where somebody else has made it */
    char *continue_token;   /* with which a list that has expired can go on; NULL: none */
    /* What a failure is about, where that is not the object asked for; kind NULL: it is. */
    struct {
        const char *group, *kind;
        char *name;
    } subject;

    /* The object as it stands, when the verb changes one: call_live fills both. */
    bool has_live;
    struct state_object live_state; /* points into the snapshot */
    json_t *live;
    bool live_outdated; /* it would be stored otherwise now, even if it is not changed */

    /* The write in the ledger's hands. */
    struct buf text; /* the object to answer with */
    uint32_t rv_offset;
    json_t *reply;  /* answered instead of text, with metadata.resourceVersion set when it has metadata */
    int status;     /* on success */
    uint32_t level; /* the feature level that it needs: see call_require_level */
    bool strict;
    bool creating;
    bool may_fail;  /* a new pod that names its node, and that nobody would make again when it ends at once */
    bool generated; /* the name is ours: when it is taken, another one is tried */
    bool more;      /* the request has further rounds to go (deletecollection) */
    size_t deleting;         /* how many objects of a collection this round deletes or marks */
    char *name;              /* of the object written */
    bool has_tx, wait_final; /* for the response */
    uint8_t tx_id[TX_ID_SIZE];
    uint64_t height, rv;
    bool as_written;               /* see struct api_response */
    struct api_reserved *reserved; /* addresses taken for it: kept or given back at the end */
    void (*release)(struct api_server *server, struct api_reserved *reserved); /* … by this */
    json_t *limit_ranges; /* of the namespace of a new object that they are for; NULL: none */
    struct {
        json_t *names;  /* of the ResourceQuotas that the write takes something of; NULL: none, or encoded */
        json_t *object; /* what is written */
        uint64_t line;  /* see quotas.c; 0: none */
    } quota;
    struct {
        uint64_t base;   /* the chain's version of live, where live_state may have a renewal's (renewed.h) */
        bool overtaken;  /* live was renewed since it was read */
        bool opens;      /* the version that is written may be renewed without a write */
        int64_t time_us; /* of a renewal for which that is tried; 0: it is none */
        char without[TX_TERM_VALUE_MAX]; /* the members that the version excludes, if it opens */
    } renewal;
    struct {
        bool warned;                 /* that this node has no quorum */
        bool confirms;               /* success takes a confirmation, … */
        uint32_t holders;            /* … by so many members; 0: by a quorum */
        bool staged;                 /* it is shown only once it is confirmed */
        bool pins;                   /* the write says through which autonomous node a Lease is held: … */
        char pin[TX_TERM_VALUE_MAX]; /* … this one; "": none */
        char pinned_since[24];
    } partition; /* request/verbs_partition.h */
    struct {
        bool count;           /* it is an outside client's, and no mere read (guards.h) */
        uint64_t since;       /* ledger_placings when it began */
        struct buf displaced; /* key bytes of what it has to wait for; empty: nothing */
    } guards;
};

static inline const struct schema_kind *call_form(const struct api_call *call)
{
    return call->form ? call->form : call->kind;
}

struct state_snapshot *call_snapshot(struct api_call *call);
void call_snapshot_end(struct api_call *call);

/* The state of an object; ERR_NOT_FOUND without filling call->err. The pointers belong to the snapshot. */
int call_find(struct api_call *call, const struct schema_kind *kind, const char *namespace, const char *name,
              struct state_object *out);
/* All objects of a kind, in the request's namespace if it has such; *out stays as it is when there are none,
 * which costs one look into the store. The caller owns it. */
int call_find_all(struct api_call *call, const struct schema_kind *kind, json_t **out);
int call_find_all_in(struct api_call *call, const struct schema_kind *kind, const char *namespace,
                     json_t **out);
/* The same of the namespace that the request names, for all who ask; it is call->parent then. */
int call_find_parent(struct api_call *call);

/* Reads and parses the object that the request names into live and live_state; 404 when it is not there. */
int call_live(struct api_call *call);
/* The same for a deletion, which takes away what cannot be read, too. */
int call_live_to_delete(struct api_call *call);

/* An error once nobody waits for the answer, its time is over, or it has met a displaced guard: asked before
 * each part that may take long. */
int call_check_left(struct api_call *call);

/* 404, 409 and 422 with Kubernetes' texts; they return the code. */
int call_not_found(struct api_call *call, const struct schema_kind *kind, const char *name);
int call_exists(struct api_call *call, const char *name);
int call_conflict(struct api_call *call, const char *name, const char *why);
int call_forbidden(struct api_call *call, const char *name, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
int call_invalid(struct api_call *call, const struct field_errors *errors, const struct schema_kind *kind,
                 const char *name);
/* The same where what is invalid is no kind of its own: a Scale, the options of a request ("meta.k8s.io",
 * "PatchOptions"), or only "the patch" (both ""). */
int call_invalid_other(struct api_call *call, const struct field_errors *errors, const char *group,
                       const char *kind, const char *name);
/* Says that the failure is about something else than the object asked for: "" names nothing. group and kind
 * must live as long as the call. */
void call_about(struct api_call *call, const char *group, const char *kind, const char *name);
/* One finding. */
int call_invalid_field(struct api_call *call, const char *name, const char *reason, const char *field,
                       const char *format, ...) __attribute__((format(printf, 5, 6)));

/* Fails with a Status, which has its code and message. */
int call_refuse(struct api_call *call, json_t *status);

/* 504: a client names a version that this node does not have yet. */
int call_version_ahead(struct api_call *call, uint64_t wanted, uint64_t head);

/* 429, for the time of a switch of branches. */
#define CALL_MERGING_TEXT "this node is merging histories, please try again later"
int call_merging(struct api_call *call);

void call_add_cause(struct api_call *call, const char *reason, const char *message, const char *field);
void call_warn(struct api_call *call, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Adds to the request's event in the audit log, if it has one. */
void call_annotate(struct api_call *call, const char *key, const char *value);
/* Warns of what is odd about a valid object. */
void call_warn_of(struct api_call *call, const json_t *object);

/* "pods", "deployments.apps". */
void kind_group_resource(char *out, size_t size, const struct schema_kind *kind);

/* The Status that says that something was done; the caller owns it. */
json_t *call_success(int code);
/* Makes a condition of a pod True, as of now; what else it says stays, and is the caller's to set. Borrowed.
 */
json_t *call_pod_condition(const struct api_call *call, json_t *pod, const char *type);

/* Answers. text and object are the callee's. */
void call_reply_text(struct api_call *call, int status, struct buf *text);
void call_reply_stream(struct api_call *call, struct api_list *list, struct api_watch *watch);
void call_reply_object(struct api_call *call, int status, json_t *object);
void call_reply_error(struct api_call *call);
/* The request has to be handled again from the start. */
void call_reply_retry(struct api_call *call);
void call_free(struct api_call *call);
/* Releases what a call holds, for an internal call that is not on the heap. */
void call_clear(struct api_call *call);

/* Adds a group to a transaction's user, system:katena:WHAT, for what the API allows him and the chain would
 * not. Its role is in api/bootstrap/rbac.json. */
void call_vouch(struct tx *tx, const char *what);

#endif

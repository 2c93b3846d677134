/*
 * What the verbs (verbs_*.c, admission*.c, allocate*.c, reviews*.c) share: one call in progress, from its
 * request to its answer.
 *
 * A call takes one path: api_handle authorizes it and picks the verb's function, which reads under one
 * snapshot, decides, and ends in exactly one of
 *
 *     a negative return with call->err set       api_handle answers with a Status
 *     call_reply_*(call, …) and return 0          answered
 *     call_commit(call, …) and return 0           handed to the ledger, answered when the block is durable
 *
 * After the last two the call is gone. Until then it belongs to the thread that called api_handle; its end
 * after call_commit runs on the ledger's thread.
 */
#ifndef KATENA_API_VERBS_INTERNAL_H
#define KATENA_API_VERBS_INTERNAL_H

#include "api/api_internal.h"
#include "codec/json.h"
#include "kind/deletion.h"
#include "kind/kind.h"

#define VERBS_TRIES_MAX 24
#define VERBS_MANAGER_MAX 128

struct api_allocator; /* allocate.c */
struct api_awaits;    /* verbs_await.c */
struct api_quotas;    /* quotas.c */

/* What the verbs keep in a server (verbs_server.c). */
struct api_verbs {
    struct api_allocator *allocator;
    struct list_counts *counts;
    struct api_awaits *awaits;
    struct api_quotas *quotas;
    pthread_mutex_t lock; /* guards calls */
    pthread_cond_t idle;  /* calls became 0 */
    unsigned calls;       /* writes in the ledger's hands */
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
    struct state_object parent_state;
    int64_t now_us;
    char manager[VERBS_MANAGER_MAX + 1]; /* whose fields they become */
    bool dry_run;
    bool applied; /* server-side apply has set managedFields already */
    json_t *warnings;
    json_t *causes;
    json_t *patch_faults; /* what the body of a patch has twice, or has no use for; NULL: not looked at */
    struct err err;
    uint64_t version_ahead; /* err is that this node does not have this version yet; 0: it is another one */
    int retry_after_s;      /* a failure that passes: when to ask again; 0: never */
    char *message;          /* err's, where it is longer than err can hold */
    /* What a failure is about, where that is not the object asked for; kind NULL: it is. */
    struct {
        const char *group, *kind;
        char *name;
    } subject;

    /* The object as it stands, when the verb changes one: call_live fills both. */
    bool has_live;
    struct state_object live_state; /* points into the snapshot */
    json_t *live;

    /* The write in the ledger's hands. */
    struct buf text; /* the object to answer with */
    uint32_t rv_offset;
    json_t *reply; /* answered instead of text, with metadata.resourceVersion set when it has metadata */
    int status;    /* on success */
    bool strict;
    bool creating;
    bool may_fail;  /* a new pod that names its node, and that nobody would make again when it ends at once */
    bool generated; /* the name is ours: when it is taken, another one is tried */
    bool more;      /* the request has further rounds to go (deletecollection) */
    char *name;     /* of the object written */
    bool has_tx, wait_final; /* for the response */
    uint8_t tx_id[TX_ID_SIZE];
    uint64_t height, rv;
    bool as_written;               /* see struct api_response */
    struct api_reserved *reserved; /* addresses taken for it: kept or given back at the end */
    json_t *limit_ranges;          /* of the namespace of a new object that they are for; NULL: none */
    struct {
        json_t *names;  /* of the ResourceQuotas that the write takes something of; NULL: none, or encoded */
        json_t *object; /* what is written */
        uint64_t line;  /* see quotas.c; 0: none */
    } quota;
};

/* ---- verbs_call.c ---- */

static inline const struct schema_kind *call_form(const struct api_call *call)
{
    return call->form ? call->form : call->kind;
}

struct state_snapshot *call_snapshot(struct api_call *call);
void call_snapshot_end(struct api_call *call);

/* As list_past_told, for a request that names no version, with a snapshot that belongs to it. */
struct list_past;
bool call_told(struct api_call *call, const struct buf *prefix, struct list_past *past, uint64_t *rv);

/* The state of an object; ERR_NOT_FOUND without filling call->err. The pointers belong to the snapshot. */
int call_find(struct api_call *call, const struct schema_kind *kind, const char *namespace, const char *name,
              struct state_object *out);
/* All objects of a kind, in the request's namespace if it has such; *out stays as it is when there are none,
 * which costs one look into the store. The caller owns it. */
int call_find_all(struct api_call *call, const struct schema_kind *kind, json_t **out);
/* The same of the namespace that the request names, for all who ask; it is call->parent then. */
int call_find_parent(struct api_call *call);

/* Reads and parses the object that the request names into live and live_state; 404 when it is not there. */
int call_live(struct api_call *call);
/* The same for a deletion, which takes away what cannot be read, too. */
int call_live_to_delete(struct api_call *call);

/* An error once nobody waits for the answer: asked before each part that may take long. */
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

/* 504: a client names a version that this node does not have yet. */
int call_version_ahead(struct api_call *call, uint64_t wanted, uint64_t head);

void call_add_cause(struct api_call *call, const char *reason, const char *message, const char *field);
void call_warn(struct api_call *call, const char *format, ...) __attribute__((format(printf, 2, 3)));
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

/* ---- verbs_await.c ---- */

struct api_awaits *awaits_new(struct ledger *ledger);
void awaits_free(struct api_awaits *awaits); /* once it has stopped */
/* How long a call may wait (for tests). */
void awaits_set_patience(struct api_awaits *awaits, int64_t patience_us);
/* Takes a call that failed for a version_ahead, to be handled again when the version is there, or after three
 * seconds. False: it has waited already, or failed for something else, and stays the caller's. Any thread. */
bool awaits_add(struct api_awaits *awaits, struct api_call *call);
void awaits_on_block(struct api_awaits *awaits); /* there is a new head */
/* Lets all go, and takes no more. */
void awaits_stop(struct api_awaits *awaits);

/* ---- verbs_decode.c ---- */

/* What a body, or what a patch makes, has to be. */
struct call_shape {
    const struct schema_message *message;
    const char *group, *version, *kind;
    bool any_version; /* options are accepted in every group version */
};
struct call_shape call_shape_of(const struct schema_kind *kind);

/* The body as an object of the call's kind, in the stored form, or as any message with the group version and
 * kind that it goes by (version "": every group version is accepted, as for DeleteOptions). Unknown fields
 * become warnings or an error as the request asks. The caller owns *out. */
int call_decode_object(struct api_call *call, json_t **out);
int call_decode_message(struct api_call *call, const char *message, const char *group, const char *version,
                        const char *kind, json_t **out);
/* The body as any JSON value, from JSON or YAML (patches). */
int call_decode_value(struct api_call *call, json_t **out);
/* Coerces a value, the result of a patch, treating unknown fields as the request asks. */
int call_coerce(struct api_call *call, const struct call_shape *shape, const json_t *value, json_t **out);
/* What a body or a patched object must agree with: the URL's name and namespace. Sets the namespace. */
int call_check_identity(struct api_call *call, json_t *object, bool create);

/* ---- options.c: what a client may ask for beside the object, by Kubernetes' rules ---- */

/* CreateOptions, UpdateOptions, PatchOptions and ListOptions, as the verb has them; 422 with all findings. */
int options_check(struct api_call *call);
/* DeleteOptions; body (may be NULL) is what was sent, and goes before the query. */
int options_check_delete(struct api_call *call, const json_t *body);

/* ---- verbs_meta.c ---- */

/* Readies a decoded object for its creation: metadata that only the server sets, status, generation. */
int meta_prepare_create(struct api_call *call, json_t *object);
/* 409: the object with this UID is not there; live_uid "": nor is another one of its name. */
int call_other_uid(struct api_call *call, const char *uid, const char *live_uid);
/* Readies the new version of call->live: what a client may not change is kept. subresource "" or "status". */
int meta_prepare_update(struct api_call *call, json_t *object, const char *subresource);
/* Counts generation when more than metadata and status changed, or a merged version brings a mark of
 * deletion. */
void meta_update_generation(const struct schema_kind *kind, const char *subresource, json_t *object,
                            const json_t *live);
/* Whether a write of object over live would change nothing that counts. */
bool meta_same(const json_t *object, const json_t *live);
/* Records the manager's fields after a write that is not an apply. */
void meta_track(struct api_call *call, json_t *object, const char *subresource);
/* The path of intent: what of live the write changes, as an object with the old values. The caller owns it.
 */
json_t *meta_base(const json_t *live, const json_t *object);

/* ---- verbs_commit.c ---- */

struct call_write {
    const char *verb; /* of the transaction */
    const char *subresource;
    bool remove;         /* the object goes */
    json_t *object;      /* its new (for remove: last) content; borrowed */
    bool strict;         /* the client gave a precondition */
    int status;          /* HTTP status on success */
    json_t *reply;       /* answered instead; the callee's, sharing nothing with object; may be NULL */
    const json_t *patch; /* for the intent; may be NULL */
    const struct api_user *user; /* who writes; NULL: who asked */
};
/* Hands the write to the ledger, or, when it is a dry run, answers at once. */
int call_commit(struct api_call *call, const struct call_write *write);
/* Its steps, for a transaction of several writes: begin, add for each (with call->live and live_state of that
 * object), end. After a failure of add the caller frees the transaction. */
struct tx *commit_begin(struct api_call *call, const struct call_write *write);
int commit_add(struct api_call *call, const struct call_write *write, struct tx *tx);
int commit_end(struct api_call *call, struct tx *tx);
/* Adds a group to a transaction's user, system:katena:WHAT, for what the API allows him and the chain would
 * not. Its role is in api/bootstrap/rbac.json. */
void commit_vouch(struct tx *tx, const char *what);
/* Answers with call->reply, or with call->text, at that version. */
void commit_answer(struct api_call *call, uint64_t rv);
/* Whether an object asks that its writes be answered when they are final: the annotation katena.io/commit. */
bool commit_wants_final(const json_t *object);

/* Takes call->live to object (whole pipeline after decoding: metadata, defaults, admission, validation,
 * managed fields, no-op) and commits. */
int call_update_to(struct api_call *call, json_t *object, const struct call_write *write);
/* The same for a new object. */
int call_create_from(struct api_call *call, json_t *object, const struct call_write *write);
/* 422 with all that is wrong with a new object. */
int call_check_valid(struct api_call *call, const json_t *object);
/* The resourceVersion that object names as a precondition on call->live, if any. */
int call_check_version(struct api_call *call, const json_t *object, bool *strict);

/* ---- the verbs ---- */

int verbs_get(struct api_call *call);
int verbs_list(struct api_call *call);
int verbs_watch(struct api_call *call);
int verbs_create(struct api_call *call);
int verbs_update(struct api_call *call);
int verbs_patch(struct api_call *call);
int verbs_delete(struct api_call *call);
int verbs_delete_collection(struct api_call *call);

/* Subresources and kinds with functions of their own. */
int verbs_scale(struct api_call *call);
int verbs_binding(struct api_call *call);
int verbs_eviction(struct api_call *call);
int verbs_token(struct api_call *call);
int verbs_review(struct api_call *call);

/* Applies a patch of the request's type to object, and reads what comes out as shape: *out is the caller's.
 */
int verbs_patch_apply(struct api_call *call, const struct call_shape *shape, const json_t *object,
                      const json_t *patch, json_t **out);
/* Server-side apply, in two steps: the configuration of the request, which has to be of shape, and call->live
 * (may be NULL) with a configuration of its kind applied. */
bool verbs_patch_is_apply(const struct api_call *call);
int verbs_apply_read(struct api_call *call, const struct call_shape *shape, json_t **out);
int verbs_apply_config(struct api_call *call, const json_t *config, json_t **out);

/* How a delete is to be done. */
struct delete_options {
    struct deletion_wish wish;
    const char *uid, *resource_version; /* preconditions; NULL: none */
    json_t *body;                       /* owns the strings */
    /* Adds to an object that is marked, in the same write; NULL: nothing. */
    void (*mark)(struct api_call *call, json_t *object);
};
int delete_options_read(struct api_call *call, struct delete_options *out);
/* 409 when call->live is not what the preconditions say. */
int delete_check_preconditions(struct api_call *call, const struct delete_options *options);
/* What deleting call->live comes to, as deletion_decide has it; or an error. */
int delete_decide(struct api_call *call, const struct delete_options *options, enum deletion *outcome,
                  json_t **object);
/* Deletes call->live; reply (may be NULL) is the callee's. */
int delete_live(struct api_call *call, const struct delete_options *options, const char *verb,
                const char *subresource, json_t *reply);

#define PATCH_STRATEGIC "application/strategic-merge-patch+json"
#define PATCH_APPLY "application/apply-patch+yaml"
/* Content types of patches: PATCH_APPLY, "application/json-patch+json", … */
bool content_is(const struct api_call *call, const char *type);

/* ---- admission*.c: change or refuse an object ---- */

enum admission_phase {
    ADMISSION_CREATE = 1,   /* a new object, as it was sent */
    ADMISSION_UPDATE = 2,   /* the new version of a whole object */
    ADMISSION_ALLOCATE = 4, /* either, once defaults are set */
    ADMISSION_MADE = 8,     /* a new object, once it has its name and uid */
    ADMISSION_VALID = 16,   /* the last word, also about a part other than status */
};
int admission_run(struct api_call *call, enum admission_phase phase, json_t *object);

/* What a refusal calls an object: it may have no name yet. */
const char *admission_name(const json_t *object);

/* The steps that admission.c lists. */
int admission_namespace(struct api_call *call, json_t *object);
int admission_service_account(struct api_call *call, json_t *pod);
int admission_pod(struct api_call *call, json_t *pod);
int admission_pod_update(struct api_call *call, json_t *pod);
/* What kubelet would make of a pod that names its node: it failed when there is no room. */
int admission_pod_direct(struct api_call *call, json_t *pod);
int admission_node(struct api_call *call, json_t *node);
int admission_volume(struct api_call *call, json_t *volume);
int admission_attributes_class(struct api_call *call, json_t *class);
int admission_claim(struct api_call *call, json_t *claim);
int admission_claim_size(struct api_call *call, json_t *claim);
int admission_ingress(struct api_call *call, json_t *ingress);
int admission_priority_class(struct api_call *call, json_t *class);
int admission_role(struct api_call *call, json_t *role);
int admission_role_binding(struct api_call *call, json_t *binding);
/* Join tokens take a right of their own (join_approval.c). */
int admission_join_token(struct api_call *call, json_t *secret);
/* The Pod Security Standards of a namespace: their labels, pods, and what makes pods. */
int admission_security_namespace(struct api_call *call, json_t *namespace);
int admission_security_pod(struct api_call *call, json_t *pod);
int admission_security_template(struct api_call *call, json_t *object);

/* LimitRanges (limits.h): a new pod is completed, and held against them once it is valid; so is a claim,
 * whenever it changes. */
int admission_limits(struct api_call *call, json_t *pod);
int admission_limits_valid(struct api_call *call, json_t *object);
int admission_limits_claim(struct api_call *call, json_t *claim);

/* ResourceQuotas, which have the last word. */
int admission_quota(struct api_call *call, json_t *object);

/* Parts of admission_pod. */
int admission_priority(struct api_call *call, json_t *pod);
int admission_runtime_class(struct api_call *call, json_t *pod);
void admission_topology(struct api_call *call, json_t *pod);
/* Notes what a transaction was refused for: the node of a pod that may_fail has not enough of something. */
bool admission_pod_lacks(struct api_call *call, const char *refusal);

/* ---- quotas.c: what is written takes something of ResourceQuotas ---- */

/* Of a create that also changes quotas, as the chain has it. */
#define QUOTA_SUBRESOURCE "quota"

struct api_quotas *quotas_new(void);
void quotas_free(struct api_quotas *quotas);
/* ledger_encode for a call with quota.names: the quotas become part of the transaction. ERR_FORBIDDEN when
 * one has too little left. */
int quotas_encode(struct api_call *call, struct tx *tx);
/* What became of it. */
void quotas_done(struct api_call *call, const struct ledger_result *result);

/* ---- allocate*.c: cluster IPs and node ports ---- */

struct api_allocator *allocator_new(const char *cidr, struct err *err);
void allocator_free(struct api_allocator *allocator);
/* Gives a Service what it lacks. */
int allocate_service(struct api_call *call, json_t *service);
/* Ends the reservation of a call: the addresses are in the chain now, or nobody's. */
void allocate_release(struct api_server *server, struct api_reserved *reserved);
/* The address with this number in the service network ("10.43.0.1" for 1). */
void allocator_address(const struct api_allocator *allocator, uint32_t number, char out[16]);

/* ---- object_bytes.c ---- */

/* Appends the compact JSON text of any value. */
void object_write_value(struct buf *out, const json_t *value);
/* Appends an object's canonical text: kind, apiVersion, metadata in the order of the schema, the rest. With
 * placeholder, metadata.resourceVersion is TX_RV_PLACEHOLDER and *rv_offset its place in out; otherwise
 * whatever the object has. */
void object_write(struct buf *out, const json_t *object, bool placeholder, uint32_t *rv_offset);
/* Puts the digits of rv at offset. */
void object_splice(struct buf *text, size_t offset, uint64_t rv);
/* Appends the text of a stored object, opened when it is sealed, with its resourceVersion. ERR_CORRUPT, and
 * nothing in out, when it does not open or is no object's text: it came into the chain by another way than
 * this program's. */
int object_open(struct api_server *server, const struct state_object *state, struct buf *out,
                struct err *err);
/* The same, parsed; NULL with err. */
json_t *object_parse(struct api_server *server, const struct state_object *state, struct err *err);
/* The same for lists, watches and deletions, which one object must not stop: for one that cannot be read
 * there stands another one with its name and the reason, which is to be shown and not to be worked with.
 * object_show: whether it is the object itself. */
bool object_show(struct api_server *server, const struct state_object *state, struct buf *out);
json_t *object_parse_shown(struct api_server *server, const struct state_object *state);
bool object_is_stand_in(const json_t *object);
/* Whether an object's text, which is valid JSON, has this metadata.name. */
bool object_is_named(const char *text, size_t len, const char *name);
/* metadata.labels out of an object's canonical text, without parsing the rest: for selectors over long lists.
 * NULL when there are none; the caller owns it. */
json_t *object_labels(const struct buf *text);
/* Appends nonce and ciphertext of text, bound to key. */
void object_seal(struct api_server *server, const struct resource_key *key, const void *text, size_t len,
                 struct buf *out);

/* ---- bootstrap.c ---- */

int bootstrap_run(struct api_server *server, struct err *err);

/* ---- hub.c ---- */

int hub_start(struct api_server *server, struct err *err);
void hub_stop(struct api_server *server);
/* Opens a watch for a request that is authorized. */
int hub_watch(struct api_call *call, struct api_watch **out);

/* ---- verbs_list.c ---- */

/* A list of the request's objects over a snapshot of its own. */
int list_open(struct api_call *call, struct api_list **out);
/* How long it may hold a snapshot (for tests). */
void list_set_hold(struct api_list *list, int64_t hold_us);

#endif

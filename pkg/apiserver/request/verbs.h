/*
 * The API verbs, and the steps that they consist of. Each works on a request context (context/call.h), on its
 * thread. Replay after a partition (pkg/apiserver/merge) writes with the same steps.
 */
#ifndef KATENA_REQUEST_VERBS_H
#define KATENA_REQUEST_VERBS_H

#include "context/call.h"
#include "kind/deletion.h"
#include "request/handle.h"

/* What the verbs keep in a server. */
struct api_verbs {
    struct revocations *revocations; /* request/revocations.h */
    pthread_mutex_t lock;            /* guards calls */
    pthread_cond_t idle;             /* calls became 0 */
    unsigned calls;                  /* writes in the ledger's hands */

    _Atomic int64_t election_refused_us; /* monotonic: when one was last, for lack of a majority */
};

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
void meta_prepare_create(struct api_call *call, json_t *object);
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
/* Records the manager's fields after a write that is not an apply. For an update of a custom object it may
 * return ERR_WAITS. */
int meta_track(struct api_call *call, json_t *object, const char *subresource);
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
/* The same for an object that is as it shall be stored, and for a custom one, which is not yet. */
int commit_stored(struct api_call *call, const struct call_write *write);
int custom_commit(struct api_call *call, const struct call_write *plan);
/* Its steps, for a transaction of several writes: begin, add for each (with call->live and live_state of that
 * object), end. After a failure of add the caller frees the transaction. */
struct tx *commit_begin(struct api_call *call, const struct call_write *write);
int commit_add(struct api_call *call, const struct call_write *write, struct tx *tx);
int commit_end(struct api_call *call, struct tx *tx);
/* The part of commit_add for a live object of a kind that is renewed: fills call->renewal, and may change the
 * times in write->object. 429 where the write might pass over a renewal. */
int commit_renewal(struct api_call *call, const struct call_write *write);
/* An encoded transaction by which the server writes the object with these key bytes again as it is; NULL: it
 * cannot be read. */
struct tx *commit_again(struct api_server *server, const struct buf *key_bytes);
/* Answers with call->reply, or with call->text, at that version. */
void commit_answer(struct api_call *call, uint64_t rv);
/* Whether an object asks that its writes be answered when they are final: the annotation katena.io/commit. */
bool commit_wants_final(const json_t *object);

/* Takes call->live to object (whole pipeline after decoding: metadata, defaults, admission, validation,
 * managed fields, no-op) and commits. */
int call_update_to(struct api_call *call, json_t *object, const struct call_write *write);
/* The same for a new object. */
int call_create_from(struct api_call *call, json_t *object, const struct call_write *write);
/* An apply or update that makes what is not there takes the right to create, too. */
int call_may_create(struct api_call *call);
/* 422 with all that is wrong with a new object. */
int call_check_valid(struct api_call *call, const json_t *object);
/* The resourceVersion that object names as a precondition on call->live, if any. */
int call_check_version(struct api_call *call, const json_t *object, bool *strict);

/* ---- the verbs ---- */

int verbs_get(struct api_call *call);
int verbs_list(struct api_call *call);
/* Where a webhook converts custom objects: the answer to a get, which takes the stored text, and a list. */
void custom_answer(struct api_call *call, struct buf *text);
int custom_list(struct api_call *call);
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
int verbs_components(struct api_call *call);

/* Applies a patch of the request's type to object, and reads what comes out as shape: *out is the caller's.
 */
int verbs_patch_apply(struct api_call *call, const struct call_shape *shape, const json_t *object,
                      const json_t *patch, json_t **out);
/* Whether the request is a server-side apply, and its configuration, which has to be of shape. */
bool verbs_patch_is_apply(const struct api_call *call);
int verbs_apply_read(struct api_call *call, const struct call_shape *shape, json_t **out);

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

#endif

/*
 * Converts custom resources between the store and a request. An object is stored in the version that was the
 * storage version when it was written, under the schema of that time. A request gets it in the version that
 * it names, pruned by the current schema; defaults are those of the stored version, and in a write those of
 * both. The node's own components read the stored form: they use metadata, and must not depend on a webhook
 * for that.
 */
#ifndef KATENA_CONTEXT_CUSTOM_H
#define KATENA_CONTEXT_CUSTOM_H

#include "context/call.h"
#include "object/apply/apply.h"
#include "object/custom/crd.h"

/* Whether what the call reads has to be brought into its version. */
static inline bool custom_is_shown(const struct api_call *call)
{
    return call->kind->custom && !call->request->in_process;
}

/* Whether the call writes back what is stored, with other metadata: no version has a say in that. */
static inline bool custom_is_left_as_stored(const struct api_call *call)
{
    return call->request->in_process &&
           (call->request->verb == API_DELETE || call->kind->custom->crd->stands_in);
}

/* Whether its field selector may name more than metadata, and so has to see objects as they are shown. */
bool custom_selects_shown(const struct api_call *call);

/* ---- reading: what was read is kept until the webhook has answered, however often the objects change ----
 */

/* Brings the text of a stored object into a version. False, with the text as it was: that takes the webhook.
 * Any thread. */
bool custom_show(struct crd_version *to, struct buf *text);

/* The same for any texts, which are the callee's until done is called: once, before this returns or on
 * another thread, where it must not block. request, which lasts as long, has the deadline and the user; NULL
 * for a watch. */
typedef void (*custom_shown_fn)(void *arg, const struct err *err);
void custom_show_all(struct api_server *server, struct crd_version *to, struct buf *texts, size_t count,
                     const struct api_request *request, custom_shown_fn done, void *arg);

/* ---- writing: these may return ERR_WAITS (external_call.h) ---- */

/* Brings an object of any version of the call's resource into this one, in place, with its defaults. */
int custom_convert(struct api_call *call, struct crd_version *to, json_t *object);
/* Makes an array of them what a read would show. */
int custom_convert_all(struct api_call *call, struct crd_version *to, json_t *objects);

/* The same for call->live, which was just read. Sets call->live_outdated. */
int custom_convert_live(struct api_call *call);

/* For the owners of fields, with the call as its argument; NULL where no webhook has a say. */
apply_convert_fn custom_converter(const struct api_call *call);

#endif

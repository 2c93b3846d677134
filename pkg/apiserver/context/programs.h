/*
 * Programs: the clients that only the majority serves (docs/concepts/consistency.md#programs). They are
 * service accounts, and users in PROGRAMS_GROUP. The built-in controllers are not, so callers leave out
 * in-process requests. Any thread; nothing blocks.
 */
#ifndef KATENA_CONTEXT_PROGRAMS_H
#define KATENA_CONTEXT_PROGRAMS_H

#include "context/call.h"
#include "context/partition.h"

#define PROGRAMS_GROUP "katena:programs"

/* Cheap: it looks only at the groups. */
bool user_is_program(const struct api_user *user);

/* Whether a kind's objects are read and written on every side, by programs too: records, such as Events,
 * and heartbeats. */
bool programs_exempt(const struct schema_kind *kind, const char *namespace);

/* Whether the user needs the majority under the view's policy. */
bool program_needs_majority(struct api_server *server, const struct api_user *user,
                            const struct partition_view *view);
/* Whether the label of the user's ServiceAccount replaces the view's policy by Available. */
bool program_opts_out(struct api_server *server, const struct api_user *user,
                      const struct partition_view *view);

/* ERR_UNAVAILABLE, with the reason and the way out: this side is not the majority, or the majority has not
 * answered in time. */
int program_refuse(struct api_server *server, const struct api_user *user, const struct partition_view *view,
                   struct err *err);

#endif

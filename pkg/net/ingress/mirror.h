/*
 * The watch cache of the objects that a plan is built from. Ingresses, IngressRoutes, Gateways and their
 * classes are always watched; other kinds only on demand, so they cost nothing in a cluster without these.
 * Only for the planning thread.
 */
#ifndef KATENA_INGRESS_MIRROR_H
#define KATENA_INGRESS_MIRROR_H

#include "client/client.h"
#include "ingress/plan.h"
#include "reconcile/reconciler.h"

/* In its newest version. */
const struct client_resource *ingress_resource_of(enum ingress_kind kind);

struct ingress_mirror;

/* The reconciler owns the watches, and is woken by changes. on_agent: the client is that of an agent, which
 * does not know custom kinds, and watches only the Secrets that it has been asked for. */
struct ingress_mirror *ingress_mirror_new(struct client *client, bool on_agent,
                                          struct reconciler *reconciler);
/* When other kinds are served. Any thread. */
void ingress_mirror_note_kinds(struct ingress_mirror *mirror);
void ingress_mirror_free(struct ingress_mirror *m); /* NULL is fine */

/* The objects as they are now, and with `all` also those of the other kinds, which are watched from now on.
 * False: they are not known yet; the reconciler is woken when they are. Else the caller frees the world. */
bool ingress_mirror_read(struct ingress_mirror *m, bool all, struct ingress_world *out);
void ingress_world_free(struct ingress_world *world);

/* An agent has only the Secrets that it has asked for. This asks for those that the plan lacks, waits for the
 * server, and adds them to the world. True: it has added some, so the plan is outdated. */
bool ingress_mirror_fetch_missing(struct ingress_mirror *m, const struct ingress_plan *plan,
                                  struct ingress_world *world);

/* Until the next reading only the Services and Secrets matter that a plan has asked for. False: one of
 * its Secrets could not be read, and may be the next time. */
bool ingress_mirror_narrow(struct ingress_mirror *m, const struct ingress_plan *plan);

/* Forgets the other kinds. */
void ingress_mirror_rest(struct ingress_mirror *m);

/* The version in which older definitions serve a resource; NULL: there is none. */
const char *ingress_older_version(const struct client_resource *resource);

#endif

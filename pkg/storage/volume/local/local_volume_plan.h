/*
 * The local volume provisioner's decisions: what to create for a claim, and when a volume's data may be
 * deleted. Pure.
 */
#ifndef KATENA_VOLUME_LOCAL_VOLUME_PLAN_H
#define KATENA_VOLUME_LOCAL_VOLUME_PLAN_H

#include "base/err.h"

#include <jansson.h>
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

/* The parameter sizeLimit of a class. */
#define LOCAL_LIMIT_IF_POSSIBLE "IfPossible"
#define LOCAL_LIMIT_ALWAYS "Always"
#define LOCAL_LIMIT_NEVER "Never"
const char *local_volume_limit(const json_t *class);

/* An annotation of a volume, from the parameter copyOnWrite. "true": its directories are to be those of
 * cow/cow.h. The other value is for a replicated volume whose class does not say: they are subvolumes on a
 * host with btrfs, and never images. */
#define LOCAL_COPY_ON_WRITE "kept.katena.io/copyOnWrite"
#define LOCAL_COW_ON_BTRFS "OnBtrfs"
bool local_volume_wants_cow(const json_t *volume);
bool local_volume_wants_subvolume(const json_t *volume); /* with either value */

/* Whether volumes can be created with the parameters of a class. */
int local_volume_check_class(const json_t *class, struct err *err);

/* The parameters of a class of kept volumes, which each of them has as annotations. */
struct local_keeping {
    size_t copies;
    int64_t every_us, failover_us, freeze_us;
};
int local_volume_keeping(const json_t *volume, struct local_keeping *out, struct err *err);
void local_volume_set_keeping(json_t *volume, const json_t *class);
/* Appended to the path of a replicated volume's directory: its note (replication/kept_plan.h). */
#define LOCAL_KEPT_NOTE ".kept"
/* Likewise: replication/baseline.h, replication/retained_swap.c, claim_volume_lock. */
#define LOCAL_BASELINE ".baseline"
#define LOCAL_SWAP_JOURNAL ".swap"
#define LOCAL_LOCK ".lock"
#define LOCAL_CONVERTING ".converting" /* replication/convert.c */

/* The folder with what a restore has found of replicated volumes, by their names (replication/kept_backup.c).
 */
#define LOCAL_FROM_BACKUP "from-backup"

/* Leaves space for those endings, and for those of temporary files. */
#define LOCAL_DIRECTORY_NAME_MAX (NAME_MAX - 32)

/* Whether the claim wants a volume that is this node's to make. */
bool local_volume_wanted(const json_t *claim, const char *node);
/* Whether this node has refused the claim, which still waits for a node. */
bool local_volume_refused(const json_t *claim, const char *node);

/* The PersistentVolume for a claim, with the path of its directory, which is below root unless the class says
 * where. The caller owns it. NULL: such a volume cannot be made; err says why. */
json_t *local_volume_new(const json_t *claim, const json_t *class, const char *root, const char *node,
                         struct err *err);
/* Gives a new volume the formats that the cluster's feature level allows. ERR_UNAVAILABLE: there are none. */
int local_volume_fit_level(json_t *volume, const json_t *class, uint32_t level, struct err *err);
/* Makes a new volume one for pods on several nodes. */
void local_volume_set_shared(json_t *volume);
/* Where the data of a volume lies; "": elsewhere than in a directory. Borrowed. */
const char *local_volume_path(const json_t *volume);
/* The directory that contains that path, and a claimRef for a claim. The caller owns them. */
char *local_volume_parent(const json_t *volume);
json_t *local_volume_claim_ref(const json_t *claim);

/* Its node, borrowed ("": none); whether that is this one, and made it; and the setting of both. */
const char *local_volume_node(const json_t *volume);
bool local_volume_is_here(const json_t *volume, const char *node);
void local_volume_place(json_t *volume, const char *node, const char *path);

/* Whether that directory is named as local_volume_new does it: who writes a volume by hand could name any. */
bool local_volume_has_own_directory(const json_t *volume);

/* Whether the claim asks for more than it has. */
bool local_volume_outgrown(const json_t *claim);
/* Whether the volume is that claim's, and has a limit that this node is to set to what it asks for. */
bool local_volume_grows(const json_t *volume, const json_t *claim, const char *node);

enum local_volume_end {
    LOCAL_VOLUME_STAYS,
    LOCAL_VOLUME_REMOVE, /* with its data */
    LOCAL_VOLUME_FORGET, /* the data stays */
};
/* What is due for a volume of this node. claim: the one of the name in claimRef; NULL: there is none. */
enum local_volume_end local_volume_end(const json_t *volume, const json_t *claim, const char *node);

#endif

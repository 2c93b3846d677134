/*
 * Replication and snapshots of local volumes. A volume of the class `kept` is copied to other nodes, and
 * fails over to one of them when its node is lost (docs/storage/replicated-volumes.md). Snapshots are copies
 * too (docs/storage/snapshots.md). This component also retains the data of volumes that a merge would delete
 * or replace (docs/concepts/partitions.md).
 *
 * The provisioner notifies it of volumes. It watches and runs nothing until there is one. An agent runs it
 * within the rights of kept_rights_plan.h, and a server writes for it what concerns other objects.
 */
#ifndef KATENA_REPLICATION_H
#define KATENA_REPLICATION_H

#include "blob/blob.h"
#include "volume/local/local_volumes.h"

#define REPLICATION_ACCOUNT "volume-copies"
#define REPLICATION_RETENTION_ACCOUNT "volume-retention"
#define REPLICATION_FAILOVER_ACCOUNT "volume-failover"

struct replication;

struct replication_members {
    size_t others, unreachable;
    int64_t
        last_return_us; /* monotonic: when one has last become reachable, before any of its changes came */
    bool offline;       /* it is an agent without a server */
};

/* Any thread. All NULL: this node is the whole cluster. */
struct replication_cluster {
    void (*members)(void *arg, struct replication_members *out);
    void *arg;
};

enum replication_role {
    REPLICATION_SERVER,
    REPLICATION_DISKLESS_SERVER, /* it has no provisioner, and only acts for agents */
    REPLICATION_AGENT,
};

/* Texts are copied; the rest outlives it. */
struct replication_options {
    struct client
        *client; /* that of the controllers: what it does to lost nodes is undone by a merge, as theirs */
    struct peer_rpc *neighbours;
    struct blobs *blobs;
    const char *data_dir, *node_name;
    struct replication_cluster cluster;
    enum replication_role role;
};

/* Mounts the images of replicated volumes, and marks the directories that were emptied or restored while the
 * node was not running. Call it before the kubelet starts. */
void replication_open_directories(const char *data_dir);
/* Records which of them have lost their pods meanwhile, as by a reboot. Call it before the kubelet starts,
 * too. */
void replication_find_outages(const char *data_dir);

struct replication *replication_start(const struct replication_options *options);
struct local_volumes_copies replication_hooks(struct replication *k);

/* For a shutdown, after the pods have exited: starts a final copy of each volume that this node holds. These
 * three take NULL, and are called by one thread. */
void replication_flush_begin(struct replication *k);
/* Waits for those copies, at most until a time of clock_mono_us. */
void replication_flush_await(struct replication *k, int64_t until_us);
/* Logs and records an Event for each volume whose final copy is on no other node. Returns their number. */
size_t replication_flush_report(struct replication *k);

/* Ends long work, also that for the provisioner, which is stopped between these two. NULL is fine. */
void replication_interrupt(struct replication *k);
void replication_stop(struct replication *k);

/* Deletes the Conflict of a retained volume (retained_plan.h), if there is one. Any thread. */
int retained_end_conflict(struct client *client, const json_t *volume, struct err *err);

#endif

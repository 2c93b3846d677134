/*
 * The partition settings in the chain (docs/internals/chain-format.md, section 11): the cluster's policy and
 * witness, the labels of namespaces and ServiceAccounts, and the members with their gateways. Any thread.
 */
#ifndef KATENA_CONTEXT_PARTITION_CONFIG_H
#define KATENA_CONTEXT_PARTITION_CONFIG_H

#include "blockstore/final_state.h"
#include "client/partition.h"
#include "ledger/ledger.h"
#include "validator/program.h"

/* Resources of the group katena.io. */
#define PARTITION_SETTINGS "partitionsettings"
#define PARTITION_SETTINGS_NAME "current"
/* A member of those settings, and of what agents are told: the ingress connects from the pod network. */
#define SETTING_INGRESS_FROM_PODS "ingressFromPodNetwork"
#define PARTITION_GATEWAYS "gateways"        /* by node */
#define PARTITION_WITNESS_USES "witnessuses" /* by node */

#define PARTITION_WITNESS_MAX 64
#define PARTITION_WITNESS_GATEWAY "gateway" /* the default */
#define PARTITION_WITNESS_NONE "none"

/* The feature level that consistency for programs needs: all voters answer the read index. */
#define CONSISTENCY_LEVEL PROGRAM_LEVEL_READ_INDEX

enum partition_consistency {
    CONSISTENCY_UNSET, /* an earlier release created the cluster; as off */
    CONSISTENCY_OFF,
    CONSISTENCY_ON,
    CONSISTENCY_SUSPENDED, /* never stored: it is on, but its feature level is not available */
};

struct partition_config {
    uint64_t height; /* of the block whose state this is */
    bool chosen;     /* false: an earlier release created the cluster, and no policy was set since */
    enum partition_policy policy;
    enum partition_consistency consistency; /* for programs: programs.h */
    char witness[PARTITION_WITNESS_MAX];    /* an address, or one of the two words above */
    json_t *namespaces;                     /* name -> policy's name; only those with a valid label */
    json_t *accounts; /* user name -> true: the ServiceAccounts that are labelled Available */
    json_t *members;  /* name -> {"level", "voting", "standby"} */
    json_t *gateways; /* name -> {"subnet", "gateway"} */
};

/* height as for blockstore_read_final. *out has to be freed in any case. */
int partition_config_load(struct partition_config *out, struct blockstore *store, uint64_t height,
                          struct err *err);
void partition_config_free(struct partition_config *config);

/* Whether a change may make for another config. Cheap. */
bool partition_config_concerns(const struct state_change *change);

/* namespace NULL: the cluster's. */
enum partition_policy partition_config_policy(const struct partition_config *config, const char *namespace);
/* Whether the cluster or any namespace has this policy. */
bool partition_config_uses(const struct partition_config *config, enum partition_policy policy);

/* Whether a committee votes. It has no witness. */
bool partition_config_has_standby(const struct partition_config *config);

/* The configured address, or the gateway that all voting members share; NULL: there is none. Borrowed. */
const char *partition_config_witness(const struct partition_config *config);

/* The names of the nodes whose half was the majority by the witness after this time of the chain: a new
 * array. */
json_t *partition_config_witness_users(struct ledger *ledger, int64_t after_us);

/* Sets members of an object of one of the resources above, removes those that are null, and waits until that
 * is included. Writes nothing if nothing changes. Not from a callback of the ledger. */
int partition_config_update(struct ledger *ledger, const char *resource, const char *name, json_t *members,
                            struct err *err);

#endif

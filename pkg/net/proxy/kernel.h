/*
 * The reconciler of the host's state: rules, routes, links, kernel settings, health check ports, hostPorts
 * and the exceptions in the host's firewall. A plan follows from the model and from a snapshot of the host,
 * and a repair compares the kernel's content with it. A failure is reported once, in the log and as an Event
 * on the Node. One thread.
 */
#ifndef KATENA_PROXY_KERNEL_H
#define KATENA_PROXY_KERNEL_H

#include "host/repairs.h"
#include "proxy/model.h"
#include "proxy/proxy.h"

struct kernel;
struct paths;

/* Says at once when rules may not be changed. options and paths outlive it. */
int kernel_open(struct kernel **out, const struct proxy_options *options, struct paths *paths,
                struct err *err);
void kernel_close(struct kernel *k);

/* Asks the node about its members and its API, for the next plan. Without the model's lock. */
void kernel_survey(struct kernel *k);

/* Takes what it needs of the model, and does nothing yet. */
void kernel_plan(struct kernel *k, struct proxy_model *model);

/* Carries the plan out; returns whether its rules are in force. */
bool kernel_apply(struct kernel *k);

/* A new result for proxy_on_demand; NULL: the planned rules are not in force. */
json_t *kernel_on_demand(const struct kernel *k);
uint16_t kernel_queue_number(const char *data_dir); /* any thread */

/* For when another node of this host may have ended: see rules_come_first. */
void kernel_come_first(struct kernel *k);

struct kernel_outcome {
    bool plan_outdated;    /* the host has changed, so the next plan needs stale_nodes */
    bool firewall_changed; /* by somebody else */
    bool unfinished;       /* something has failed, or has to be looked at again soon */
};

/* Reads the host, restores what differs from the plan, and tries again what has failed. notified: the kernel
 * has reported a change of nftables since the last call. */
struct kernel_outcome kernel_repair(struct kernel *k, bool notified, struct repairs *repairs);

/* A new result for proxy_report, without what proxy.c adds. */
json_t *kernel_report(const struct kernel *k);

/* Nothing tells when a program of the host begins to listen at a node port, or when the API has caught up.
 * Whether the plan depends on such things, and whether they have changed since, so that a new one is due. */
bool kernel_needs_checks(const struct kernel *k);
bool kernel_is_outdated(struct kernel *k);

/* Resets the flows whose endpoints are gone for good: as dead_flows_plan and dead_flows_sweep. */
void kernel_plan_sweep(struct kernel *k, const struct proxy_model *model);
int64_t kernel_sweep(struct kernel *k, int64_t now_us);

/* As tun_receive; this one on any thread. */
void kernel_receive_packet(struct kernel *k, const char *node, const void *bytes, size_t len);

#endif

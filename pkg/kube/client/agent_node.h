/*
 * Agents as their Nodes describe them (docs/security/agents.md). An agent runs pods, and is not a member of
 * the chain. Pure; a Node may be NULL.
 */
#ifndef KATENA_CLIENT_AGENT_NODE_H
#define KATENA_CLIENT_AGENT_NODE_H

#include <jansson.h>
#include <stdbool.h>

/* Annotations that only servers write. */
#define AGENT_ANNOTATION_PREFIX "katena.io/agent-"
#define AGENT_KEY AGENT_ANNOTATION_PREFIX "key"       /* its public key, in hexadecimal */
#define AGENT_TOKEN AGENT_ANNOTATION_PREFIX "token"   /* the ID of the token with which it joined */
#define AGENT_SERVER AGENT_ANNOTATION_PREFIX "server" /* the server that has its connection, if any */
#define AGENT_SITE AGENT_ANNOTATION_PREFIX "site"     /* behind NAT: its public IP, a space, and a hash */
#define AGENT_CLOCK AGENT_ANNOTATION_PREFIX "clock"   /* seconds that its host's clock is ahead, if wrong */
#define AGENT_CLOCK_WRONG_S 10

/* Labels with which an administrator allows an agent more, with the value "true". */
#define AGENT_ALLOW_INGRESS "katena.io/allow-ingress"
#define AGENT_ALLOW_LOAD_BALANCER "katena.io/allow-load-balancer" /* the first includes it */
#define AGENT_ALLOW_REPLICAS "katena.io/allow-replicas"
#define AGENT_ALLOW_MIGRATION "katena.io/allow-migration"
#define AGENT_ALLOW_HARDWARE_LABELS "katena.io/allow-hardware-labels"
#define AGENT_ALLOW_STATIC_PODS "katena.io/allow-static-pods"

/* A label with which an administrator has an agent fence its pods under Strict, with the value "true". The
 * agent confirms that for each pod by a condition, whose message is its name. */
#define AGENT_FENCING "katena.io/fencing"
#define AGENT_FENCES_POD "katena.io/FencedWhenUnreachable"

bool node_is_agent(const json_t *node);

/* Whether a Node has one of these labels, or needs none because it is not an agent. */
bool node_is_allowed(const json_t *node, const char *label);

/* Whether a pod has that confirmation of this agent. */
bool agent_has_confirmed_fencing(const json_t *pod, const char *agent);

/* The release of katena that a Node reports, borrowed and unchecked; "" for another kubelet. */
const char *node_katena_version(const json_t *node);

#endif

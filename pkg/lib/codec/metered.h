/*
 * Reads the label and the annotations with which a Node marks links as metered
 * (docs/networking/metered-links.md). Pure. A Node may be NULL, and invalid values count as absent.
 */
#ifndef KATENA_CODEC_METERED_H
#define KATENA_CODEC_METERED_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define METERED_LABEL "katena.io/metered"         /* "true", "zone" or "false" */
#define METERED_PEERS "katena.io/metered-peers"   /* annotation: "NODE,zone:ZONE" */
#define METERED_LIMIT "katena.io/bandwidth-limit" /* annotation: bits per second, such as "256k" */

/* On a metered link that is idle. */
#define METERED_HEARTBEAT_US INT64_C(60000000)
#define METERED_SILENCE_US INT64_C(90000000)

/* Whether all its links are metered, or all that leave its zone. */
bool metered_node(const json_t *node);
/* Whether either Node marks the link between the two. */
bool metered_link(const json_t *a, const json_t *b);

/* In bytes per second; 0: unlimited. The first is a Node's own limit, the second the lower limit of the two
 * ends of a link, if that is metered. */
int64_t metered_limit(const json_t *node);
int64_t metered_rate(const json_t *a, const json_t *b);

bool metered_label_is_valid(const char *value);
bool metered_peers_are_valid(const char *value);
bool metered_limit_is_valid(const char *value);

#endif

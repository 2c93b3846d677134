/*
 * Runs the peer manager with the overlay of gossip/gossip.h instead of a full mesh. The functions of peer.h
 * and tunnel.h then work for every member that the overlay reaches, with or without a connection. Any thread.
 */
#ifndef KATENA_PEER_OVERLAY_H
#define KATENA_PEER_OVERLAY_H

#include "gossip/gossip.h"
#include "peer/peer.h"

/* All members (copied), and whether they use the overlay. Without it, all of them are dialed. */
void peers_set_overlay(struct peers *peers, const struct gossip_member *members, size_t count, bool enabled);

/* Whether this server's own Node is marked as metered, and not only those of its peers. */
void peers_set_self_metered(struct peers *peers, bool metered);

/* For the next ten heartbeats, peers_heard_us does not take a path to a member as a sign of life, and
 * peers_probe_idle probes all indirect voters. */
void peers_require_proof(struct peers *peers);

/* As peers_send_brief to all, but the overlay leaves out members that do not vote. */
void peers_send_voters(struct peers *peers, enum peer_channel channel, const void *bytes, size_t len);
/* To the peers that have a connection. */
void peers_send_connected(struct peers *peers, enum peer_channel channel, const void *bytes, size_t len);

#endif

/*
 * Keeps the kinds of a server those that the chain defines. A block that changes a CustomResourceDefinition,
 * and a switch of chains, wake a thread, which reads the definitions that changed and publishes a set.
 *
 * Objects may outlive their definition: its finalizer was taken away, or they were made on the other side of
 * a partition. Hidden kinds stand in for it, so that they still go with their namespaces and owners. They do
 * so for a while after every deletion, too: the garbage collector takes nothing for gone whose kind it does
 * not know.
 */
#ifndef KATENA_CONTEXT_CUSTOM_KINDS_H
#define KATENA_CONTEXT_CUSTOM_KINDS_H

struct api_server;
struct err;

/* Returns when the kinds of the present state are served. Before anybody else subscribes to the ledger: who
 * is told of a definition can await its kinds then. custom_kinds_stop follows a failure, too. */
int custom_kinds_start(struct api_server *server, struct err *err);
/* Ends the ledger's subscriptions. */
void custom_kinds_stop(struct api_server *server);

/* Returns when the kinds of all blocks so far are published: at once, unless a definition has just changed.
 * Who means one resource names it, and never waits for a built-in one; NULL: all. Any thread. */
void custom_kinds_await(struct api_server *server, const char *group, const char *resource);

#endif

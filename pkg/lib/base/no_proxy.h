/*
 * The hosts that are reached without the HTTP proxy of the environment: those of $NO_PROXY, and the node's
 * own and its cluster's, which no proxy can reach. The environment itself stays as the user has set it,
 * because other threads read it, and a reload inherits it. Any thread.
 */
#ifndef KATENA_BASE_NO_PROXY_H
#define KATENA_BASE_NO_PROXY_H

/* Sets the hosts that are added: names, addresses and CIDRs, separated by commas. NULL: none. */
void no_proxy_set(const char *hosts);

/* What the variable "NO_PROXY" or "no_proxy" should be, for the caller to free. It is unchanged, or NULL if
 * it is not set, while there is no proxy or nothing to add. */
char *no_proxy_value(const char *variable);

/* A copy of a NULL-terminated environment, with those values. It borrows the other entries. The caller frees
 * only the array. */
char **no_proxy_environment(char *const *env);

#endif

/*
 * Hostnames of listeners and routes. Pure. "" stands for all hosts, and "*.example.com" for those with one or
 * more labels before "example.com".
 */
#ifndef KATENA_INGRESS_GATEWAY_HOSTNAME_H
#define KATENA_INGRESS_GATEWAY_HOSTNAME_H

#include <stdbool.h>

#define HOSTNAME_MAX 253

/* The definitions check this too, but they can be replaced. */
bool hostname_is_valid(const char *hostname);

/* Whether `wide` stands for all hosts that `narrow` does. */
bool hostname_covers(const char *wide, const char *narrow);

/* Changes a valid hostname to the next wider one. False: it is "". */
bool hostname_widen(char hostname[HOSTNAME_MAX + 1]);

/* Of two hostnames that cover a host, the one with the larger number has precedence. */
int hostname_precedence(const char *hostname);

#endif

/*
 * Reads the entry points that the values for Traefik declare besides "web" and "websecure". Pure.
 *
 * They are an object by name. Each has "port", at which clients reach the nodes, or "refused",
 * which continues the sentence "the entry point NAME". It may have "asDefault", and "proxyProtocol".
 */
#ifndef KATENA_INGRESS_TRAEFIK_ENTRY_POINTS_H
#define KATENA_INGRESS_TRAEFIK_ENTRY_POINTS_H

#include <jansson.h>
#include <stdbool.h>

/* Whether the chart gives clients a way to an entry of its value `ports`. on_host: it has hostNetwork. */
bool traefik_port_is_exposed(const json_t *port, bool on_host);

/* A new object, from the chart's values. Those after the first INGRESS_ENTRY_POINTS_MAX are left out. */
json_t *traefik_entry_points_read(const json_t *values);

/* Applies one of Traefik's own options, given as what follows "entrypoints.": NAME, a separator and the
 * option. is_on: what the value means as a flag. */
void traefik_entry_points_set(json_t *entry_points, const char *option, const char *value, bool is_on);

/* Borrowed; NULL: there is none of that name, in any case. */
json_t *traefik_entry_point_find(const json_t *entry_points, const char *name);

#endif

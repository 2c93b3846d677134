/*
 * The settings of this process that endanger data, as a Node condition and a problem. A new node refuses
 * them; one that has run before starts with them (docs/install/configuration.md#settings-that-endanger-data).
 * They are set before any thread starts, and then read on any.
 */
#ifndef KATENA_HEALTH_UNSAFE_SETTINGS_H
#define KATENA_HEALTH_UNSAFE_SETTINGS_H

#include <jansson.h>
#include <stdint.h>

#define UNSAFE_SETTINGS_CONDITION "UnsafeSetting"

/* Takes an array of {"message": the fault, "action": its remedy}, as whole sentences. NULL: there are none.
 */
void unsafe_settings_set(json_t *settings);
const json_t *unsafe_settings(void);

/* The condition that the Node has to be patched with, the caller's; NULL: it is up to date. */
json_t *unsafe_settings_condition(const json_t *node, int64_t now_us);

/* Adds the problem unless the Node has shown it: a server without pods has no Node. */
void unsafe_settings_judge_self(json_t *problems, const char *node_name);

#endif

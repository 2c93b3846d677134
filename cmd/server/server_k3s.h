/*
 * The options, variables and commands of k3s. An option that is also a row of server_options.c works as that
 * row says. Any other is translated, accepted without effect, or refused, depending on its value.
 */
#ifndef KATENA_CMD_SERVER_K3S_H
#define KATENA_CMD_SERVER_K3S_H

#include <jansson.h>
#include <stdbool.h>

#define K3S_CONFIG_FILE "/etc/rancher/k3s/config.yaml"

/* Whether k3s has this option; *is_flag: it takes no argument. */
bool k3s_has_option(const char *name, bool *is_flag);
/* The options by index, some of them repeatedly; NULL after the last. */
const char *k3s_option_at(size_t index);
/* The option for which a letter stands; NULL: none. */
const char *k3s_option_of_letter(char letter);

/* Sets the options for which a $K3S_* variable is not empty. */
void k3s_read_variables(json_t *settings);
/* New settings in katena's terms. Accepted values are left out, and refused ones stay under their names. */
json_t *k3s_translate(json_t *settings);
/* What to use instead of a value that has stayed; NULL: k3s has no such option. */
const char *k3s_refusal(const char *name, const char *text);

/* What to use instead of a command of k3s; NULL: it has no such command. */
const char *k3s_command_advice(const char *name);

/* Prints a line for each rule: option, values, variable, verdict and note, separated by tabs. */
void k3s_print_rules(void);

#endif

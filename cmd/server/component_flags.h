/*
 * The flags of Kubernetes' components, which k3s passes on from --kube-apiserver-arg, --kubelet-arg and the
 * like, and the fields of a KubeletConfiguration. Main thread only.
 *
 *     component_flag_table.c    what becomes of each
 *     component_flags.c         applies the table, and prints it for docs/reference/component-flags.md
 *     component_flag_parsers.c  those that are implemented
 *     kubelet_config.c          reads the files of a KubeletConfiguration
 */
#ifndef KATENA_CMD_COMPONENT_FLAGS_H
#define KATENA_CMD_COMPONENT_FLAGS_H

#include "server_options.h"

enum component {
    COMPONENT_API = 1 << 0,
    COMPONENT_KUBELET = 1 << 1,
    COMPONENT_CONTROLLERS = 1 << 2,
    COMPONENT_SCHEDULER = 1 << 3,
    COMPONENT_PROXY = 1 << 4,
};

enum flag_verdict {
    FLAG_IMPLEMENTED,
    FLAG_ALREADY_TRUE,
    FLAG_IGNORED, /* with a warning */
    FLAG_REFUSED, /* ignoring it would weaken security or lose data */
};

/* The first row that matches counts. */
struct component_flag {
    unsigned components; /* of enum component */
    enum flag_verdict verdict;
    const char *names;  /* FLAG, FLAG/FIELD or /FIELD, between spaces; patterns of fnmatch */
    const char *values; /* such patterns between '|', in any case; NULL: all */
    const char *note;
    const char *option;  /* katena's, which gets the value */
    option_parser parse; /* or this, with the flag's name */
    size_t offset;       /* of option_value.field */
    bool yields;         /* to that option, wherever it is given */
};
/* Ends with a row without names. */
extern const struct component_flag component_flags[];

/* Whether an option, such as "kubelet-arg", takes the flags of a component. */
bool component_flags_are_in(const char *option);
/* Applies all values of such an option, and appends its mistakes. Returns how many of those are files that
 * cannot be read. */
size_t component_flags_parse(struct server_arguments *arguments, const char *option, json_t *mistakes);
/* For a parser that ignores one item of a list. */
void component_flag_ignore(const struct option_value *value, const char *item, const char *why);
/* A line for each name: component, flag, field, values, verdict and note, separated by tabs. */
void component_flags_print(void);

/* ---- component_flag_parsers.c ---- */

int flag_parse_once(const struct option_value *value, struct err *err);
int flag_parse_adding(const struct option_value *value, struct err *err); /* with commas */
int flag_parse_kubelet_setting(const struct option_value *value, struct err *err);
int flag_parse_reserved(const struct option_value *value, struct err *err);
int flag_parse_ended_pods(const struct option_value *value, struct err *err);
int flag_parse_plugins(const struct option_value *value, struct err *err);
int flag_parse_admission_file(const struct option_value *value, struct err *err);
int flag_parse_cipher_suites(const struct option_value *value, struct err *err);
int flag_parse_tls_version(const struct option_value *value, struct err *err);
int flag_parse_token_lifetime(const struct option_value *value, struct err *err);
int flag_parse_token_extension(const struct option_value *value, struct err *err);
int flag_parse_issuer(const struct option_value *value, struct err *err);
int flag_parse_audiences(const struct option_value *value, struct err *err);
int flag_parse_gates(const struct option_value *value, struct err *err);
int flag_parse_apis(const struct option_value *value, struct err *err);

/* ---- kubelet_config.c ---- */

/* Merges a file, or the *.conf files of a directory, into {FIELD: {"value", "where": the file}}. */
int kubelet_config_read(json_t *fields, const char *path, bool is_dir, struct err *err);
/* The value of a field as its flag takes it; the caller's. */
char *kubelet_config_text(const char *field, const json_t *value);

#endif

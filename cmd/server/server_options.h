/*
 * The options of katena server. Each is one row of the table in server_options.c, and has its help in
 * server_help.c. The row applies to the files, the environment and the command line alike. Main thread only.
 */
#ifndef KATENA_CMD_SERVER_OPTIONS_H
#define KATENA_CMD_SERVER_OPTIONS_H

#include "context/profile.h"
#include "node/node.h"
#include "pki/server_token.h"

#include <jansson.h>
#include <netinet/in.h>
#include <stddef.h>

#define TOKEN_TEXT_SIZE (SERVER_TOKEN_MAX + 2) /* one that is too long stays so */
#define TLS_SAN_MAX 32
#define POOLS_MAX 16
#define PEER_ADDRESSES_MAX 8
#define TOKEN_NAMES_MAX 16

#define DEFAULT_BIND_ADDRESS "0.0.0.0"
#define DEFAULT_API_PORT 6443
#define SHARED_KUBECONFIG "/etc/katena/kubeconfig"

struct kubeconfig_copy {
    const char *path; /* NULL: SHARED_KUBECONFIG if it has a mode or a group, else there is no copy */
    mode_t mode;      /* 0: a new file is its owner's alone */
    gid_t group;
    bool has_group;
};

/* What the options are parsed into. */
struct server_arguments {
    int argc;
    char **argv;
    json_t *settings, *texts; /* own the texts of all that follows */
    json_t *warnings;         /* lines about what is ignored */
    bool is_agent;
    struct node_options node;
    struct api_profile profile; /* that of the process, once the options are parsed */
    const char *issuers[TOKEN_NAMES_MAX + 1], *audiences[TOKEN_NAMES_MAX + 1];
    const char *tls_san[TLS_SAN_MAX + 1];
    const char *pools[POOLS_MAX + 1];
    const char *peer_addresses[PEER_ADDRESSES_MAX + 1];
    const char *replaced;
    const char *registries_file;
    json_t *registries; /* its contents; owned */
    bool no_default_endpoint;
    struct kubeconfig_copy kubeconfig;
    const char *interface;
    char interface_ips[2 * INET6_ADDRSTRLEN];
    char token[TOKEN_TEXT_SIZE], agent_token[TOKEN_TEXT_SIZE];
    bool cleanup, cluster_reset;
    bool protect_kernel_defaults;
};

/* One value of an option, as its parser gets it. */
struct option_value {
    struct server_arguments *arguments;
    struct node_options *node; /* of the arguments */
    const char *name;
    const char *text; /* lives as long as the arguments */
    void *field;      /* the member of the arguments that the row names */
};

/* Prints nothing. The error continues a sentence that begins with the option's name: "takes a port". */
typedef int (*option_parser)(const struct option_value *value, struct err *err);

/* How values are split or joined before they are parsed. */
enum option_shape {
    SHAPE_WORD,   /* one value, without white space around it */
    SHAPE_FLAG,   /* true or false; the parser is called only for true */
    SHAPE_PATH,   /* one value, in which ~ is a home directory */
    SHAPE_LIST,   /* items between commas or spaces, parsed as one text with commas; the last option counts */
    SHAPE_ADDING, /* the same, but the items of a repeated option add up */
    SHAPE_PAIR,   /* the same where that makes one of each IP family */
    SHAPE_REPEATED,  /* items between commas or spaces, parsed one at a time */
    SHAPE_RECEIVERS, /* parsed one at a time; a URL may have commas */
    SHAPE_ARGUMENTS, /* NAME=VALUE, parsed one at a time and never split */
};

/* What a value has to look like; for SHAPE_LIST, each item. */
struct option_syntax {
    bool (*fits)(const char *text);
    const char *takes; /* "an IP address" */
};

enum option_trait {
    OPTION_PUBLIC = 1 << 0,       /* never a secret, so a support bundle shows its value */
    OPTION_LASTING = 1 << 1,      /* a reload that changes it is refused */
    OPTION_COMMAND_LINE = 1 << 2, /* cannot be set in a file or in the environment */
};

struct server_option {
    const char *name;
    option_parser parse; /* NULL: the value is read from the settings elsewhere */
    size_t offset;       /* of option_value.field */
    enum option_shape shape;
    const struct option_syntax *syntax; /* checked before the parser is called; may be NULL */
    unsigned traits;
};

/* Ends with a row without a name. */
extern const struct server_option server_options[];
/* NULL: there is no such option. */
const struct server_option *server_option_find(const char *name);

/* Parses text as a value of another option, for which a component's flag stands. */
int server_parse_as(const char *name, const struct option_value *value, const char *text, struct err *err);

/* Takes a text, and returns it for as long as the arguments live. */
const char *server_keep(struct server_arguments *arguments, char *text);

/* server_forms.c */
extern const struct option_syntax syntax_address, syntax_socket_address, syntax_address_pair,
    syntax_pod_networks, syntax_service_networks, syntax_host_and_port, syntax_servers,
    syntax_certificate_name, syntax_sysctl, syntax_path, syntax_name, syntax_kubeconfig_name,
    syntax_socket_path;
/* The settings, the caller's, with lists split or joined, values trimmed, and ~ expanded. */
json_t *server_forms_apply(json_t *written);
int server_form_check(const struct server_option *option, const char *text, struct err *err);

#define NOT_READY_TOLERATION "default-not-ready-toleration-seconds"
#define UNREACHABLE_TOLERATION "default-unreachable-toleration-seconds"

/* server_registration.c */
int server_parse_node_labels(const struct option_value *value, struct err *err);
int server_parse_node_taints(const struct option_value *value, struct err *err);

/* server_registries.c. Reads registries.yaml into the arguments, and appends each of its mistakes. */
void server_take_registries(struct server_arguments *arguments, json_t *mistakes);

/* server_unsafe.c. Appends the settings that endanger data to the mistakes of a new node, or else to the
 * warnings, and makes them harmless in the arguments. */
void server_review_unsafe(struct server_arguments *arguments, json_t *mistakes);

/* server_kubeconfig.c. A failure to copy is logged, and does not stop the node. */
int server_parse_kubeconfig_mode(const struct option_value *value, struct err *err);
int server_parse_kubeconfig_group(const struct option_value *value, struct err *err);
int server_check_kubeconfig_path(const char *path, struct err *err);
void server_copy_kubeconfig(const char *source, const struct kubeconfig_copy *copy);

/* server_interface.c. Takes the node's addresses from arguments->interface, unless they are given. ERR_IO:
 * the interface, or the given address, is not there yet. The second function waits a minute for it. */
int server_take_interface(struct server_arguments *arguments, struct err *err);
int server_await_interface(struct server_arguments *arguments, struct err *err);

/* server_arguments.c. Reads and parses the options from all sources, and prints every mistake. Returns -1 to
 * go on, else the exit status. The arguments have to be freed in both cases. */
int server_arguments_parse(struct server_arguments *arguments, int argc, char **argv);
void server_arguments_warn(const struct server_arguments *arguments); /* logs what is ignored */
void server_arguments_free(struct server_arguments *arguments);
#define server_arguments_auto __attribute__((cleanup(server_arguments_free)))

#endif

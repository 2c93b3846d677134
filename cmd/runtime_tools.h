/* The container runtime of this host's node. */
#ifndef KATENA_CMD_RUNTIME_TOOLS_H
#define KATENA_CMD_RUNTIME_TOOLS_H

/* The path of its socket, by the configuration. data_dir NULL: the configured one. The caller frees it. */
char *runtime_tools_socket(const char *data_dir);

#endif

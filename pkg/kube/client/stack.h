/*
 * The stack size of a thread that writes through a client. In process, admission runs on the caller's thread,
 * and the deepest CEL expression takes about 200 KiB there, or several times that under a sanitizer. Unused
 * stack takes no memory.
 */
#ifndef KATENA_CLIENT_STACK_H
#define KATENA_CLIENT_STACK_H

#include <stddef.h>

#define CLIENT_STACK_SIZE ((size_t)1024 * 1024)

#endif

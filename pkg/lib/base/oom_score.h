/*
 * oom_score_adj, by which the kernel chooses the process to kill when memory runs out. Children inherit it.
 * Any thread.
 */
#ifndef KATENA_BASE_OOM_SCORE_H
#define KATENA_BASE_OOM_SCORE_H

#include <stdbool.h>
#include <sys/types.h>

/* Gives this process the kubelet's -999, which is below that of every pod. False with errno: it takes
 * CAP_SYS_RESOURCE. */
bool oom_score_protect(void);

/* Raises a negative score to 0, for a child that is not to inherit the protection. */
void oom_score_unprotect(pid_t child);
/* The same in the child itself, between fork and exec: it makes system calls only. */
void oom_score_unprotect_self(void);

#endif

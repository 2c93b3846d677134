/*
 * Keeps dashboard sessions and sign-outs across restarts, in <data-dir>/sessions.json. Nothing in that file
 * signs anybody in (session_secret.h). Any thread that may block.
 */
#ifndef KATENA_SESSIONS_SESSION_FILE_H
#define KATENA_SESSIONS_SESSION_FILE_H

#include "sessions/sessions.h"

struct session_file;

/* Restores the sessions, which outlive it. A file that is damaged, or was written under another CA
 * certificate, has none. */
struct session_file *session_file_open(const char *data_dir, const char *ca, struct sessions *sessions,
                                       int64_t now_s);
void session_file_close(struct session_file *file);

/* Writes only after a change. If it cannot, it removes the file, so that no restart undoes a sign-out; it
 * fails only if that is impossible too. */
int session_file_save(struct session_file *file, int64_t now_s, struct err *err);

#endif

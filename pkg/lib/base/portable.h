/*
 * The bundle: commands and files that are installed with katena and used in place of the host's
 * (docs/internals/packaging.md). It is recognized by libexec/katena/containerd, below the prefix of the
 * installed binary (the portable archive) or below lib/katena in it (the Debian package, which shares /usr).
 * The archive's libraries need no code here: each of its binaries names its loader.
 *
 * Any thread, except where noted. The returned strings are never freed.
 */
#ifndef KATENA_BASE_PORTABLE_H
#define KATENA_BASE_PORTABLE_H

/* Sets PATH and SSL_CERT_FILE, so that subprocesses find the bundled commands and CAs. It changes nothing
 * without a bundle, or when it is repeated after an exec. Call it before the first thread is started. */
void portable_set_environment(void);

/* The PATH for a subprocess that does not inherit our environment. */
const char *portable_system_path(void);
/* The directory of the CNI plugins. */
const char *portable_cni_dir(void);
/* The bundled shell, as the interpreter line of a script names it. NULL without a bundle. */
const char *portable_shell(void);
/* The file of trusted CAs: the host's, or the bundled one if the host has none. NULL if no CAs are bundled:
 * the libraries are then the host's, and know the file. */
const char *portable_ca_file(void);

#endif

/*
 * The portable installation (docs/install/portable.md) brings the commands and files that the Debian package
 * takes from the host. It is recognized by a containerd in ../libexec/katena, seen from the installed binary.
 * Its libraries need no code here: each of its binaries names its loader, which searches no other directory.
 *
 * Any thread, except where noted. The returned strings are never freed.
 */
#ifndef KATENA_BASE_PORTABLE_H
#define KATENA_BASE_PORTABLE_H

/* Sets PATH and SSL_CERT_FILE, so that subprocesses find the bundled commands and CAs. It changes nothing in
 * other installations, or when it is repeated after an exec. Call it before the first thread is started. */
void portable_set_environment(void);

/* The PATH for a subprocess that does not inherit our environment. */
const char *portable_system_path(void);
/* The directory of the CNI plugins. */
const char *portable_cni_dir(void);
/* The bundled shell, as the interpreter line of a script names it. NULL in other installations. */
const char *portable_shell(void);
/* The file of trusted CAs: the host's, or the bundled one if the host has none. NULL in other installations,
 * whose libraries were built for the host and know the file. */
const char *portable_ca_file(void);

#endif

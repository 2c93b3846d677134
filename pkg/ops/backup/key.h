/*
 * Backup keys, and which of them may be used after a compromise. The thief of a server has its backup key,
 * and a backup contains the cluster's keys. So the last bytes of a backup key are a MAC of the others under
 * pki/seal.key, which each compromise replaces. Any node can then recognize a new key, without knowing the
 * old ones.
 */
#ifndef KATENA_BACKUP_KEY_H
#define KATENA_BACKUP_KEY_H

#include "backup/backup.h"

/* A random key. It has the MAC if the keys in data_dir can be read, which is returned. */
bool backup_key_make(uint8_t out[BACKUP_KEY_SIZE], const char *data_dir);

/* ERR_FORBIDDEN: a compromise has been declared, and the key is not one from after it. Any thread. */
int backup_key_check(const struct backup_setup *setup, struct err *err);

#endif

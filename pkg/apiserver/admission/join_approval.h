/* Whether a Secret in kube-system lets nodes join. See join_approval.c. */
#ifndef KATENA_ADMISSION_JOIN_APPROVAL_H
#define KATENA_ADMISSION_JOIN_APPROVAL_H

#include "context/shared.h"

#include <jansson.h>

/* Who may let nodes join may "post" here; the path answers nothing. */
#define JOIN_TOKENS_PATH "/katena/v1/tokens"

/* Whether somebody with the right to do so made a token's Secret what it is; tx_id is its newest change. */
bool join_approved(struct api_server *server, const json_t *secret, const uint8_t tx_id[TX_ID_SIZE]);

#endif

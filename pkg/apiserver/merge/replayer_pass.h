/*
 * A replay pass over new rolled-back transactions (orphans): their plan (merge_plan.h), and the progress of
 * each step. replayer_pass.c iterates over the batches, and replayer_round.c commits one to the chain. All of
 * it belongs to the thread of replayer.c.
 */
#ifndef KATENA_MERGE_REPLAYER_PASS_H
#define KATENA_MERGE_REPLAYER_PASS_H

#include "merge/merge_plan.h"
#include "merge/replayer_draft.h"
#include "merge/replayer_thread.h"

enum fate {
    FATE_OPEN,
    FATE_DRAFTED, /* decided in the round at hand */
    FATE_DONE,
    FATE_PUT_OFF /* left to replayer_look_again, one step at a time */
};

struct step_progress {
    enum fate fate;
    uint8_t tries;    /* rounds in which it did not come in */
    uint8_t refusals; /* of itself as it is, or as a copy */
    bool dropped;     /* by its policy, or with its cause */
    bool let_go;      /* its policy is ORPHAN_AS_IS, and it did not hold or lacked its cause */
    bool in_round;    /* while included and later are being found */
    bool included;    /* as of the round at hand, as is the next one */
    uint32_t later;   /* the next step of its object that is included; MERGE_NONE: none */
};

struct pass {
    struct api_orphans *o;
    struct merge_plan plan;
    struct step_progress *steps;
    uint32_t *blockers; /* by object: 1 + the last of its steps that was put off; NULL: none was */
    json_t *followers;  /* the nodes that are known to have followed the abandoned branch, by key in hex */
    struct draft *draft;
    int64_t since_us;
    bool caught_up; /* the producer has answered, so this node has its chain */
};

/* Decides the open steps of a batch, submits them for one block, and concludes those that came in. False: the
 * pass has to end, for a switch or because nothing can be written. */
bool pass_run_round(struct pass *pass, const struct merge_batch *batch);

/* Before the batch of a step. If it creates the running replacement of a pod that has the same name and whose
 * node is still unreachable, this removes that pod (replayer_replacement.c). A failure is only logged. */
void pass_keep_replacement(struct pass *pass, const struct merge_step *step);

/* Whether any node may decide about an orphan that does not hold as it is, and not only its signer. */
bool pass_anyone_decides(const struct pass *pass, const struct tx *tx);
/* Whether its signer may be about to bring it back. */
bool pass_expects_signer(const struct pass *pass, const struct tx *tx);

#endif

/* The rules of the committee's settings and of ballots. docs/internals/chain-format.md numbers them. */
#include "validator/validator_internal.h"

#include "validator/committee.h"
#include "validator/upgrade.h"

#include <string.h>

#define BALLOT_BYTES_MAX 128

/* At this position of the block. */
static int load_settings(struct validator *v, struct committee *out, struct err *err)
{
    struct state_object object;
    *out = (struct committee){0};
    int rc = state_view_get(v->view, &committee_key, &object, err);
    if (!rc)
        committee_parse(out, object.content, object.content_len, NULL);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* A Byzantine validator could otherwise shrink the committee until its accomplices are a third of it. */
static int check_settings(struct validator *v, const struct tx_output *output, struct err *err)
{
    struct committee before, after;
    int rc =
        committee_parse(&after, output->content, output->content_len, err) ?: load_settings(v, &before, err);
    if (rc || !v->chain->byzantine || v->chain->registry_count < 2)
        return rc;
    uint32_t least = before.size ?: COMMITTEE_SIZE_DEFAULT;
    if (after.size < least)
        return err_set(err, ERR_INVALID,
                       "size: must be at least %u, because the committee of a Byzantine fault tolerant "
                       "cluster cannot shrink once a second server has joined",
                       least);
    return 0;
}

static bool is_voter(const struct validator_chain *chain, const char *name)
{
    for (size_t i = 0; i < chain->registry_count; i++)
        if (!strcmp(chain->registry[i].name, name))
            return registry_votes(&chain->registry[i]);
    return false;
}

static int check_ballot(const struct validator_chain *chain, const struct tx *tx,
                        const struct tx_output *output, struct err *err)
{
    if (output->op == TX_OUTPUT_DELETE && !is_voter(chain, output->key.name))
        return 0;
    if (output->content_len > BALLOT_BYTES_MAX)
        return err_set(err, ERR_INVALID, "a ballot has at most %d bytes", BALLOT_BYTES_MAX);
    const struct registry_validator *signer =
        registry_find(chain->registry, chain->registry_count, tx->node_key);
    if (!signer || !registry_votes(signer) || strcmp(signer->name, output->key.name) != 0)
        return err_set(err, ERR_FORBIDDEN, "a ballot must be signed by the voter whose name it has");
    return 0;
}

int validator_check_committee(struct validator *v, const struct tx *tx, const struct tx_output *output,
                              struct err *err)
{
    uint32_t level;
    int rc = upgrade_level_at(v->view, &level, err);
    if (rc)
        return rc;
    if (level < PROGRAM_LEVEL_COMMITTEE)
        return err_set(err, ERR_INVALID, "a committee requires feature level %d", PROGRAM_LEVEL_COMMITTEE);
    bool allowed = output->op == TX_OUTPUT_PUT
                       ? output->encoding == TX_CONTENT_PLAIN
                       : output->op == TX_OUTPUT_DELETE && ballot_is_key(&output->key);
    if (tx->output_count != 1 || !allowed || output->lock_len || output->claim.node || *output->key.namespace)
        return err_set(err, ERR_INVALID, "%s must be plain objects, each the only one in its transaction",
                       output->key.resource);
    if (strcmp(tx->user, REGISTRY_USER) != 0)
        return err_set(err, ERR_FORBIDDEN, "only %s may change %s", REGISTRY_USER, output->key.resource);
    return ballot_is_key(&output->key) ? check_ballot(v->chain, tx, output, err)
                                       : check_settings(v, output, err);
}

int validator_check_first_seat(struct validator *v, const struct registry_validator *joining, struct err *err)
{
    struct committee committee;
    int rc = load_settings(v, &committee, err);
    if (rc)
        return rc;
    enum registry_seat seat = committee_first_seat(&committee, v->chain->registry, v->chain->registry_count);
    /* A join that is replayed after a merge has the seat that its own side expected. The draw corrects it. */
    bool plausible = joining->seat == SEAT_VOTER || (joining->seat == SEAT_STANDBY && committee.size);
    if (joining->seat != seat && (v->chain->byzantine || !plausible))
        return err_set(err, ERR_CONFLICT, "the next validator joins with the seat %s",
                       registry_seat_name(seat));
    return 0;
}

int validator_check_ballots(struct validator *v, const struct registry_validator *subject, struct err *err)
{
    const struct validator_chain *chain = v->chain;
    const struct motion motion = committee_motion(chain->registry, chain->registry_count, subject);
    size_t voters = 0, ballots = 0;
    for (size_t i = 0; i < chain->registry_count; i++) {
        if (!registry_votes(&chain->registry[i]))
            continue;
        const struct resource_key key = ballot_key(chain->registry[i].name);
        struct state_object ballot;
        int rc = state_view_get(v->view, &key, &ballot, err);
        if (rc && rc != ERR_NOT_FOUND)
            return rc;
        voters++;
        ballots += !rc && ballot_supports(&ballot, &motion);
    }
    if (ballots < ballots_needed(voters))
        return err_set(err, ERR_FORBIDDEN, "only %zu of %zu voters support a change of the seat of \"%s\"",
                       ballots, voters, subject->name);
    return 0;
}

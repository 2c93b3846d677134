/*
 * The rules of the validator set. See registry.h; docs/internals/chain-format.md numbers them. Everything is
 * checked against the registry at the parent block, since a block contains at most one change of it.
 */
#include "validator/validator_internal.h"

#include "chain/vote_aggregate.h"
#include "validator/committee.h"

#include <string.h>

/* As finality.h has it, for the rules stand below the voting. */
static size_t quorum(size_t n, bool byzantine)
{
    return byzantine ? n * 2 / 3 + 1 : n / 2 + 1;
}

static bool acts(const struct registry_validator *validator)
{
    return registry_votes(validator);
}

static size_t acting_count(const struct validator_chain *chain)
{
    size_t count = 0;
    for (size_t i = 0; i < chain->registry_count; i++)
        count += acts(&chain->registry[i]);
    return count;
}

static int check_voters_rest(const struct validator_chain *chain, struct err *err)
{
    for (size_t i = 0; i < chain->registry_count; i++)
        if (registry_changes_voters(&chain->registry[i]))
            return err_set(
                err, ERR_CONFLICT,
                "validator \"%s\" is gaining or losing its vote: only one such change at a time is allowed",
                chain->registry[i].name);
    return 0;
}

/* Before a validator with this seat joins or leaves. */
static int check_no_change(const struct validator_chain *chain, enum registry_seat seat, struct err *err)
{
    for (size_t i = 0; i < chain->registry_count; i++)
        if (chain->registry[i].phase != REGISTRY_ACTING)
            return err_set(err, ERR_CONFLICT,
                           "validator \"%s\" is %s: only one membership change at a time is allowed",
                           chain->registry[i].name,
                           chain->registry[i].phase == REGISTRY_JOINING ? "joining" : "leaving");
    return seat == SEAT_STANDBY ? 0 : check_voters_rest(chain, err);
}

/* Votes from the source to the round after it make the source final. */
static int check_statement(const struct validator_chain *chain, const struct vote *vote,
                           const struct registry_validator *changed, struct err *err)
{
    uint64_t height;
    int64_t time_us;
    if (vote->kind != VOTE_CHECKPOINT || memcmp(vote->chain, chain->id, HASH_SIZE) != 0 ||
        vote->round != vote->number + 1)
        return err_set(err, ERR_INVALID, "the certificate is not about a final block of this chain");
    if (!chain->find_block || !chain->find_block(chain->arg, vote->source, &height, &time_us) ||
        height + VALIDATOR_CERTIFICATE_DEPTH < chain->height)
        return err_set(err, ERR_INVALID, "the certificate's block is not on this chain, or too old");
    if (time_us < block_time_of_rv(changed->rv))
        return err_set(err, ERR_INVALID, "the certificate's block is older than the change");
    return 0;
}

static int check_votes(const struct validator_chain *chain, const struct vote *statement, size_t votes,
                       const struct registry_validator *changed, struct err *err)
{
    int rc = check_statement(chain, statement, changed, err);
    if (!rc && votes < quorum(acting_count(chain), chain->byzantine))
        rc = err_set(err, ERR_INVALID, "the certificate has too few signatures");
    return rc;
}

static int check_list(const struct validator_chain *chain, const struct buf *bytes,
                      const struct registry_validator *changed, struct err *err)
{
    struct vote_certificate certificate;
    struct err detail;
    if (vote_certificate_decode(&certificate, (const uint8_t *)bytes->data, bytes->len, &detail) != 0)
        return err_set(err, ERR_INVALID, "certificate: %s", detail.message);
    size_t votes = 0;
    for (size_t i = 0; i < certificate.count; i++) {
        const struct registry_validator *signer =
            registry_find(chain->registry, chain->registry_count, certificate.votes[i].validator);
        votes += signer && acts(signer);
    }
    int rc = check_votes(chain, &certificate.votes[0], votes, changed, err);
    vote_certificate_free(&certificate);
    return rc;
}

/* The signature comes last: it is what costs. */
static int check_aggregate(const struct validator_chain *chain, const struct buf *bytes,
                           const struct registry_validator *changed, struct err *err)
{
    struct vote_aggregate aggregate;
    struct err detail;
    if (vote_aggregate_decode(&aggregate, (const uint8_t *)bytes->data, bytes->len, &detail) != 0)
        return err_set(err, ERR_INVALID, "certificate: %s", detail.message);
    const uint8_t *keys[REGISTRY_MAX];
    size_t acting = 0;
    for (size_t i = 0; i < chain->registry_count; i++)
        if (acts(&chain->registry[i]))
            keys[acting++] = chain->registry[i].bls.key;
    if (aggregate.set_size != acting)
        return err_set(err, ERR_INVALID, "the certificate is for %zu validators, but %zu are voting",
                       aggregate.set_size, acting);
    int rc = check_votes(chain, &aggregate.statement, vote_aggregate_count(&aggregate), changed, err);
    if (!rc && !vote_aggregate_verify(&aggregate, keys))
        rc = err_set(err, ERR_INVALID, "the signature of the certificate is not valid");
    return rc;
}

bool validator_wants_aggregate(const struct validator_chain *chain)
{
    return chain->aggregates && acting_count(chain) > VOTE_LIST_MAX;
}

/* The change of a validator is over when the block that holds it is final. */
static int check_certificate(const struct validator_chain *chain, const struct tx *tx,
                             const struct registry_validator *changed, struct err *err)
{
    buf_auto struct buf bytes = BUF_INIT;
    if (!registry_certificate(tx, &bytes))
        return err_set(err, ERR_INVALID, "a certificate that proves the change final is missing");
    return validator_wants_aggregate(chain) ? check_aggregate(chain, &bytes, changed, err)
                                            : check_list(chain, &bytes, changed, err);
}

/* Where votes are added up, each validator has the key for that, and proves that it is its own. */
static int check_bls(const struct validator_chain *chain, const struct registry_validator *validator,
                     struct err *err)
{
    if (!chain->aggregates)
        return 0;
    if (!validator->has_bls)
        return err_set(err, ERR_INVALID,
                       "the validators of this cluster have BLS keys: build the new node's binary with "
                       "`./hack/build bls`");
    if (!bls_identity_check(&validator->bls, validator->key))
        return err_set(err, ERR_INVALID, "the BLS key of \"%s\" is not valid", validator->name);
    return 0;
}

static int check_new(const struct validator_chain *chain, const struct tx *tx,
                     const struct registry_validator *validator, struct err *err)
{
    if (chain->registry_count == 0) {
        if (memcmp(validator->key, chain->producer, TX_KEY_SIZE) != 0 ||
            memcmp(tx->node_key, chain->producer, TX_KEY_SIZE) != 0 || validator->phase != REGISTRY_ACTING)
            return err_set(err, ERR_INVALID,
                           "the first validator must be the producer of the genesis block, in phase Acting");
        return check_bls(chain, validator, err);
    }
    if (validator->phase != REGISTRY_JOINING)
        return err_set(err, ERR_INVALID, "a new validator begins as Joining");
    if (chain->registry_count >= REGISTRY_MAX)
        return err_set(err, ERR_CONFLICT, "there are already %d validators", REGISTRY_MAX);
    if (chain->registry_count >= REGISTRY_VOTERS_MAX && validator->seat == SEAT_VOTER)
        return err_set(err, ERR_CONFLICT,
                       "there are already %d validators, and more need a committee (katena committee enable)",
                       REGISTRY_VOTERS_MAX);
    if (registry_find(chain->registry, chain->registry_count, validator->key))
        return err_set(err, ERR_CONFLICT, "another validator has this key");
    int rc = check_no_change(chain, validator->seat, err);
    return rc ? rc : check_bls(chain, validator, err);
}

/* To the set of voters, a demotion is a departure, and the departure of a standby validator is nothing. */
static enum registry_phase voting_phase(const struct registry_validator *validator)
{
    if (validator->seat == SEAT_STANDBY)
        return REGISTRY_ACTING;
    return validator->seat == SEAT_DEMOTING && acts(validator) ? REGISTRY_LEAVING : validator->phase;
}

/* Whether another one than this is in a phase, or in a later one. */
static int check_none_from(const struct validator_chain *chain, const struct registry_validator *this,
                           enum registry_phase phase, struct err *err)
{
    for (size_t i = 0; i < chain->registry_count; i++)
        if (&chain->registry[i] != this && voting_phase(&chain->registry[i]) >= phase)
            return err_set(err, ERR_CONFLICT,
                           "validator \"%s\" is leaving: only one membership change at a time is allowed",
                           chain->registry[i].name);
    return 0;
}

/* It acts without a certificate, so a liar could make each of two branches final. */
static int check_lost(const struct validator_chain *chain, const struct registry_validator *old,
                      struct err *err)
{
    if (chain->byzantine)
        return err_set(err, ERR_INVALID,
                       "in a Byzantine fault tolerant cluster, only a quorum can remove a node");
    if (acting_count(chain) < 2)
        return err_set(err, ERR_INVALID, "the last validator cannot leave");
    return check_none_from(chain, old, REGISTRY_LEAVING, err);
}

static int check_phase(const struct validator_chain *chain, const struct tx *tx,
                       const struct registry_validator *validator, const struct registry_validator *old,
                       struct err *err)
{
    if (memcmp(validator->key, old->key, TX_KEY_SIZE) != 0)
        return err_set(err, ERR_INVALID, "the key of a validator cannot be changed");
    if (chain->aggregates &&
        (!validator->has_bls || memcmp(&validator->bls, &old->bls, sizeof(old->bls)) != 0))
        return err_set(err, ERR_INVALID, "the BLS key of a validator cannot be changed");
    if (validator->phase == old->phase)
        return 0;
    if (old->phase == REGISTRY_JOINING && validator->phase == REGISTRY_ACTING)
        return check_none_from(chain, old, REGISTRY_LOST, err) ?: check_certificate(chain, tx, old, err);
    if (acts(old) && validator->phase == REGISTRY_LOST)
        return check_lost(chain, old, err);
    if (old->phase == REGISTRY_ACTING && validator->phase == REGISTRY_LEAVING) {
        if (acts(old) && acting_count(chain) < 2)
            return err_set(err, ERR_INVALID, "the last validator cannot leave");
        return check_no_change(chain, old->seat, err);
    }
    return err_set(err, ERR_INVALID, "a validator is Joining, then Acting, then Leaving or Lost");
}

static int check_seat(struct validator *v, const struct tx *tx, const struct registry_validator *validator,
                      const struct registry_validator *old, struct err *err)
{
    static const enum registry_seat next[] = {[SEAT_STANDBY] = SEAT_PROMOTING,
                                              [SEAT_PROMOTING] = SEAT_VOTER,
                                              [SEAT_VOTER] = SEAT_DEMOTING,
                                              [SEAT_DEMOTING] = SEAT_STANDBY};
    const struct validator_chain *chain = v->chain;
    if (validator->seat == old->seat)
        return 0;
    if (old->phase != REGISTRY_ACTING || validator->phase != REGISTRY_ACTING ||
        validator->seat != next[old->seat])
        return err_set(err, ERR_INVALID, "the seat %s is followed by %s, and only in the phase Acting",
                       registry_seat_name(old->seat), registry_seat_name(next[old->seat]));
    if (registry_changes_voters(old))
        return check_none_from(chain, old, REGISTRY_LOST, err) ?: check_certificate(chain, tx, old, err);
    if (acts(old) ? acting_count(chain) <= 2 : acting_count(chain) >= REGISTRY_VOTERS_MAX)
        return err_set(err, ERR_INVALID, "a committee keeps between 2 and %d voters", REGISTRY_VOTERS_MAX);
    return check_voters_rest(chain, err) ?: validator_check_ballots(v, old, err);
}

static int check_removal(const struct validator_chain *chain, const struct tx *tx,
                         const struct registry_validator *old, struct err *err)
{
    if (old->phase == REGISTRY_ACTING)
        return err_set(err, ERR_INVALID, "a validator must be Leaving before it is removed");
    return check_certificate(chain, tx, old, err);
}

static const struct registry_validator *find_name(const struct validator_chain *chain, const char *name)
{
    for (size_t i = 0; i < chain->registry_count; i++)
        if (strcmp(chain->registry[i].name, name) == 0)
            return &chain->registry[i];
    return NULL;
}

static int check_validator(struct validator *v, const struct tx *tx, const struct tx_output *output,
                           struct err *err)
{
    const struct registry_validator *old = find_name(v->chain, output->key.name);
    if (v->registry_changed)
        return err_set(err, ERR_CONFLICT, "a block may contain only one membership change");
    if (output->op == TX_OUTPUT_DELETE)
        return old ? check_removal(v->chain, tx, old, err)
                   : err_set(err, ERR_NOT_FOUND, "there is no validator \"%s\"", output->key.name);
    struct registry_validator validator;
    if (output->encoding != TX_CONTENT_PLAIN || *output->key.namespace)
        return err_set(err, ERR_INVALID, "validators are plain objects without a namespace");
    int rc = registry_parse(&validator, output->key.name, output->content, output->content_len, err);
    if (rc)
        return rc;
    if (old)
        return check_phase(v->chain, tx, &validator, old, err) ?: check_seat(v, tx, &validator, old, err);
    return check_new(v->chain, tx, &validator, err) ?: validator_check_first_seat(v, &validator, err);
}

int validator_check_registry(struct validator *v, const struct tx *tx, struct err *err)
{
    const struct tx_output *output = NULL;
    for (size_t i = 0; i < tx->output_count; i++)
        if (registry_is_ruled(&tx->outputs[i].key) || committee_is_key(&tx->outputs[i].key))
            output = &tx->outputs[i];
    if (!output)
        return 0;
    if (committee_is_key(&output->key) || ballot_is_key(&output->key))
        return validator_check_committee(v, tx, output, err);
    if (!registry_is_key(&output->key))
        return validator_check_seed(v, tx, output, err);
    if (tx->output_count != 1 || output->lock_len || output->claim.node)
        return err_set(err, ERR_INVALID, "a change of a validator must be the only one in its transaction");
    if (strcmp(tx->user, REGISTRY_USER) != 0)
        return err_set(err, ERR_FORBIDDEN, "only %s may change validators", REGISTRY_USER);
    return check_validator(v, tx, output, err);
}

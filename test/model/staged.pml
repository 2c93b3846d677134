/*
 * A staged block S around a partition (docs/internals/consensus.md#staged-blocks), for Spin. Of four validators, 0 and 1
 * become the majority by the witness. Any validator may have produced S, and any message may be lost.
 *
 * Validator 0 builds the block that claims the majority, with or without S. That branch has S if validator 2, which stands
 * for the other side, ever sees S justified. So S never outranks the majority's writes, and is not abandoned once shown.
 *
 * Spin finds a violation with -DNO_ADOPTION (the majority ignores staged blocks), and with -DNOT_SHARED (its validators
 * do not send them to each other).
 */
#define VALIDATORS 4
#define QUORUM 3
#define REACHES(a, b) (!partitioned || (a < 2) == (b < 2))
#define JUSTIFIED (vote[0] + vote[1] + vote[2] + vote[3] >= QUORUM)

bool stored[VALIDATORS];
bool vote[VALIDATORS]; /* has reached validator 2 */
bool partitioned, claimed, claim_has_block;

inline claim()
{
#ifndef NOT_SHARED
    stored[0] = stored[0] || stored[1];
#endif
#ifndef NO_ADOPTION
    claim_has_block = stored[0];
#endif
    claimed = true
}

active proctype network()
{
    byte from, to;
    select(from : 0 .. VALIDATORS - 1);
    stored[from] = true;
    do
    :: atomic {
            select(from : 0 .. VALIDATORS - 1);
            select(to : 0 .. VALIDATORS - 1);
            if
            :: stored[from] && REACHES(from, to) -> stored[to] = true
            :: stored[from] && REACHES(from, 2) -> vote[from] = true
            :: true
            fi;
            assert(!(claimed && JUSTIFIED) || claim_has_block);
            from = 0;
            to = 0
        }
    :: partitioned = true
    :: atomic { partitioned && !claimed -> claim() }
    od
}
